package backend

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/breaker"
)

// Names returns the addresses of hosts. Addresses blocks only for the first
// answer of a name and later returns the known addresses, stale or not; the
// slice is not changed afterwards. After an error without addresses a backend
// keeps its addresses; after an empty answer without an error too, unless it
// has EmptyDrains. Refresh requests an early lookup and does not block; it
// returns a channel that is closed when the lookup in progress is done, nil:
// there is none. The implementation calls Backends.Renew when an answer has
// changed. host is spelled as in the URL; for a backend with Resolve "dns" it
// has the prefix "dns:".
type Names interface {
	Addresses(ctx context.Context, host string) ([]netip.Addr, error)
	Refresh(host string) <-chan struct{}
}

// Options are the parameters of New.
type Options struct {
	Names      Names                                      // required, except for URLs with addresses
	Near       func(region string) int                    // rank for PreferRegion, lower is nearer; nil: all equal
	Transport  func(o TransportOptions) http.RoundTripper // nil: package h1 for HTTP/1.1, else NewTransport. It has CloseIdleConnections()
	Allowed    func(a netip.Addr) error                   // nil: all; the error is why an address is not allowed
	SessionKey []byte                                     // signs session cookies; the same at all nodes of a service
	Logger     *slog.Logger                               // required
	Registerer prometheus.Registerer                      // nil: no metrics
	Changed    func(t Transition)                         // may be nil; called without a lock, must not block

	// Dial connects to an address of a backend; network is tcp or udp. nil: a
	// net.Dialer does.
	Dial func(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error)
}

func (o Options) orDefaults() Options {
	if o.Near == nil {
		o.Near = func(string) int { return 0 }
	}
	if o.Transport == nil {
		o.Transport = newClient
	}
	if o.Allowed == nil {
		o.Allowed = func(netip.Addr) error { return nil }
	}
	if o.Dial == nil {
		o.Dial = func(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error) {
			return (&net.Dialer{KeepAlive: -1}).DialContext(ctx, network, a.String())
		}
	}
	return o
}

// TransportOptions are the parameters of one http.RoundTripper, which serves
// one address of one backend.
type TransportOptions struct {
	// Dial returns a connection that is ready for HTTP: the proxy's tunnel is
	// open, the TLS handshake is done and it is a *tls.Conn. Its errors are
	// *ConnectError, and RoundTrip returns them unchanged or wrapped.
	Dial    func(ctx context.Context) (net.Conn, error)
	Secure  bool          // the connections are *tls.Conn
	HTTP1   bool          // HTTP/1.1 may be used
	HTTP2   bool          // HTTP/2 may be used: by ALPN if Secure, else with prior knowledge
	Proxy   *url.URL      // requests are sent in absolute form, to this proxy; nil: they are not
	Connect time.Duration // greatest time to connect
	Header  time.Duration // from the end of the request to the header of the answer
	Idle    time.Duration // of a kept connection
	MaxIdle int           // kept connections
}

// Transition is a change of a breaker.
type Transition struct {
	Backend string
	breaker.Transition
}

// Order is an operator's order for a backend.
type Order struct {
	Disabled      bool           // no requests at all
	DisabledUntil time.Time      // zero: until it is cleared
	Breaker       breaker.Forced // state of its breaker, even if it has no rule
	BreakerUntil  time.Time      // zero: until it is cleared
	Reason        string         // of the order for the breaker
}
