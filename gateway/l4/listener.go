package l4

import (
	"crypto/tls"
	"strings"
)

// listener is a Listener of one plan, ready for use, with its account.
type listener struct {
	Listener
	*account
	names  map[string]string // targets by server name
	below  map[string]string // targets by what follows "*."
	secure *tls.Config       // with TLSTerminate
}

func newListener(l Listener, a *account, certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *listener {
	out := &listener{Listener: l, account: a, names: map[string]string{}, below: map[string]string{}}
	for _, r := range l.Routes {
		for _, name := range r.ServerNames {
			name = strings.ToLower(name)
			if rest, wild := strings.CutPrefix(name, "*."); wild {
				out.below[rest] = r.Target
			} else {
				out.names[name] = r.Target
			}
		}
	}
	if l.TLS == TLSTerminate {
		out.secure = a.secured(certificates)
	}
	return out
}

// secured returns the configuration of TLS. It stays the same from plan to
// plan, because it has the keys with which clients resume sessions.
func (a *account) secured(certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	if a.secure == nil {
		a.secure = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: certificates}
	}
	return a.secure
}

// reads reports whether the client's first octets matter.
func (l *listener) reads() bool {
	return l.TLS == TLSTerminate || l.TLS == TLSPassthrough && len(l.Routes) > 0
}

// target returns the backend or pool for a server name: that of the name itself,
// of the longest "*." above it, or the listener's; "": there is none.
func (l *listener) target(serverName string) string {
	if t, ok := l.names[serverName]; ok {
		return t
	}
	for rest := serverName; ; {
		_, above, found := strings.Cut(rest, ".")
		if !found {
			return l.Target
		}
		if t, ok := l.below[above]; ok {
			return t
		}
		rest = above
	}
}
