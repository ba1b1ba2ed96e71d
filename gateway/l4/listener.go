package l4

import (
	"crypto/tls"
	"strings"
)

// listener is the compiled form of a Listener in one plan, along with its flow table.
type listener struct {
	Listener
	*flowTable
	exact     map[string]string // targets by exact server name
	wildcards map[string]string // targets by the part of a wildcard name after "*."
	serverTLS *tls.Config       // set for TLSTerminate
}

func newListener(l Listener, a *flowTable, certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *listener {
	out := &listener{Listener: l, flowTable: a, exact: map[string]string{}, wildcards: map[string]string{}}
	for _, r := range l.Routes {
		for _, name := range r.ServerNames {
			name = strings.ToLower(name)
			if rest, wild := strings.CutPrefix(name, "*."); wild {
				out.wildcards[rest] = r.Target
			} else {
				out.exact[name] = r.Target
			}
		}
	}
	if l.TLS == TLSTerminate {
		out.serverTLS = a.tlsConfigFor(certificates)
	}
	return out
}

// tlsConfigFor returns the listener's TLS configuration. It is reused across plans,
// because it holds the session ticket keys that clients need for resumption.
func (t *flowTable) tlsConfigFor(certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *tls.Config {
	if t.tlsConfig == nil {
		t.tlsConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: certificates}
	}
	return t.tlsConfig
}

// needsHello reports whether the proxy must read the TLS ClientHello before it can
// route a connection.
func (l *listener) needsHello() bool {
	return l.TLS == TLSTerminate || l.TLS == TLSPassthrough && len(l.Routes) > 0
}

// target returns the backend or pool for a server name. It prefers an exact match, then
// the longest matching wildcard, and then the listener's default. It returns "" if
// there is none.
func (l *listener) target(serverName string) string {
	if t, ok := l.exact[serverName]; ok {
		return t
	}
	for rest := serverName; ; {
		_, above, found := strings.Cut(rest, ".")
		if !found {
			return l.Target
		}
		if t, ok := l.wildcards[above]; ok {
			return t
		}
		rest = above
	}
}
