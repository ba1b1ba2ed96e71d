package l4

import (
	"crypto/tls"
	"strings"
)

// listener is the compiled form of a Listener in one plan, along with its flow table.
type listener struct {
	Listener
	*flowTable
	exact     map[string]*Route // by exact server name
	wildcards map[string]*Route // by the part of a wildcard name after "*."
	serverTLS *tls.Config       // set for TLSTerminate
}

func newListener(l Listener, a *flowTable, certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error)) *listener {
	out := &listener{Listener: l, flowTable: a, exact: map[string]*Route{}, wildcards: map[string]*Route{}}
	for i := range l.Routes {
		r := &l.Routes[i]
		for _, name := range r.ServerNames {
			name = strings.ToLower(name)
			if rest, wild := strings.CutPrefix(name, "*."); wild {
				out.wildcards[rest] = r
			} else {
				out.exact[name] = r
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
		t.tlsConfig = &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: certificates, GetConfigForClient: configWithALPN}
	}
	return t.tlsConfig
}

// configWithALPN returns the TLS configuration with the application protocols for the
// client's server name, or nil if there are none. The session ticket keys remain those of
// the listener's configuration.
// A client that offers only other protocols is refused, except that crypto/tls accepts an http/1.1
// client without a protocol if h2 is listed. A client that offers none is always accepted.
func configWithALPN(h *tls.ClientHelloInfo) (*tls.Config, error) {
	c, ok := h.Conn.(*bufferedConn)
	if !ok {
		return nil, nil
	}
	protocols := c.listener.ALPN
	if r := c.listener.route(strings.ToLower(h.ServerName)); r != nil && len(r.ALPN) > 0 {
		protocols = r.ALPN
	}
	if len(protocols) == 0 {
		return nil, nil
	}
	config := c.listener.serverTLS.Clone()
	config.NextProtos = protocols
	return config, nil
}

// needsHello reports whether the proxy must read the TLS ClientHello before it can
// route a connection.
func (l *listener) needsHello() bool {
	return l.TLS == TLSTerminate || l.TLS == TLSPassthrough && len(l.Routes) > 0
}

// target returns the backend or pool for a server name. It returns "" if no route
// matches and the listener has no default.
func (l *listener) target(serverName string) string {
	if r := l.route(serverName); r != nil {
		return r.Target
	}
	return l.Target
}

// route returns the route for a server name, or nil. It prefers an exact match, and then
// the longest matching wildcard.
func (l *listener) route(serverName string) *Route {
	if r, ok := l.exact[serverName]; ok {
		return r
	}
	for rest := serverName; ; {
		_, above, found := strings.Cut(rest, ".")
		if !found {
			return nil
		}
		if r, ok := l.wildcards[above]; ok {
			return r
		}
		rest = above
	}
}
