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

	"meridian/gateway/backend/breaker"
	"meridian/internal/random"
)

// Names resolves host names. The host is spelled as in the URL, with the prefix "dns:"
// for a backend whose Resolve is "dns". An implementation must call Backends.Renew
// whenever the addresses of a host change.
//
// Addresses blocks only for the first lookup of a host. After that it returns the known
// addresses, even if they are stale, and it never modifies a slice that it has
// returned. If it returns an error and no addresses, the backend keeps its current
// addresses. The same applies to an empty result without an error if the backend
// has EmptyKeeps set.
//
// Refresh requests an early lookup without blocking. It returns a channel that is
// closed when the running lookup finishes, or nil if no lookup is running.
type Names interface {
	Addresses(ctx context.Context, host string) ([]netip.Addr, error)
	Refresh(host string) <-chan struct{}
}

// Options are the parameters of New.
type Options struct {
	Names      Names                                      // required unless all hosts are IP addresses
	Services   Services                                   // required if a backend has a Service
	Near       func(region string) int                    // proximity rank for PreferRegion, where lower is nearer; if nil, all regions rank equally
	Transport  func(o TransportOptions) http.RoundTripper // the result should implement CloseIdleConnections; the default is package h1 for HTTP/1.1 and NewTransport otherwise
	Allowed    func(a netip.Addr) error                   // returns why an address must not be connected to; if nil, all addresses are allowed
	SessionKey []byte                                     // signs session cookies; must be the same on all nodes of a service
	Logger     *slog.Logger                               // required
	Registerer prometheus.Registerer                      // nil disables metrics
	Changed    func(t Transition)                         // optional; called without locks held, and must not block

	// OutlierChanged is called when a member becomes an outlier or stops being one. It may be nil.
	OutlierChanged func(o *Outlier)

	// ClientOf returns the address of a request's client, for pools that hash it. If it is
	// nil, those pools send requests by round robin.
	ClientOf func(ctx context.Context) netip.Addr

	// Dial connects to a backend address over the network "tcp" or "udp". If it is nil, a
	// net.Dialer is used.
	Dial func(ctx context.Context, network string, a netip.AddrPort) (net.Conn, error)

	Random random.Source // may be nil
}

func (o Options) orDefaults() Options {
	if o.Near == nil {
		o.Near = func(string) int { return 0 }
	}
	if o.ClientOf == nil {
		o.ClientOf = func(context.Context) netip.Addr { return netip.Addr{} }
	}
	if o.Transport == nil {
		o.Transport = defaultTransport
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

// TransportOptions configures an http.RoundTripper for one address of one backend.
type TransportOptions struct {
	// Dial returns a connection that is ready for HTTP, with any proxy tunnel and TLS
	// handshake completed. Its errors are of type *ConnectError, and RoundTrip must return
	// them, wrapped or unchanged.
	Dial    func(ctx context.Context) (net.Conn, error)
	Secure  bool          // Dial returns a *tls.Conn
	HTTP1   bool          // HTTP/1.1 may be used
	HTTP2   bool          // HTTP/2 may be used, through ALPN if Secure is set and with prior knowledge otherwise
	GRPC    bool          // the connections carry gRPC calls, whose servers limit the rate of pings
	Proxy   *url.URL      // if set, requests are sent to this proxy in absolute form
	Connect time.Duration // connect timeout
	Header  time.Duration // timeout from the end of the request to the response headers
	Idle    time.Duration // how long an idle connection stays open
	MaxIdle int           // maximum number of idle connections

	// DialHTTP1 is like Dial, but offers only HTTP/1.1 in the TLS handshake. It is set if
	// the version is negotiated.
	DialHTTP1 func(ctx context.Context) (net.Conn, error)
	// TryHTTP1 is like DialHTTP1, but a failure does not count against the address. It is set if
	// HTTP/1.1 is preferred.
	TryHTTP1 func(ctx context.Context) (net.Conn, error)
}

// Transition is a state change of a backend's circuit breaker.
type Transition struct {
	Backend string
	breaker.Transition
}

// Override is an operator's override for one backend.
type Override struct {
	Disabled      bool           // send no requests to the backend
	DisabledUntil time.Time      // zero means until the override is cleared
	Breaker       breaker.Forced // forced circuit breaker state; works even if the backend has no rule
	BreakerUntil  time.Time      // zero means until the override is cleared
	Reason        string         // why the circuit breaker state is forced

	CloseConnections bool // with Disabled, evict the open connections and tunnels immediately
}
