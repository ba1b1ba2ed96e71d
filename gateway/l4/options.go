package l4

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/backend"
	"meridian/gateway/sampling"
)

// Options is what a Proxy needs. All functions are called from many goroutines.
type Options struct {
	// Dial connects to a backend or pool. Required.
	Dial func(ctx context.Context, target string, client backend.Client) (*backend.Conn, error)

	// Route decides where a connection is served. It is called once for each and
	// must not block. serverName is empty if the client named none, or if nothing
	// of the listener depends on it. nil: all are served here.
	Route func(serverName string, client netip.Addr) Decision

	// Relay connects to a listener of another node, whose Proxy.Relayed serves the
	// connection. It has CloseWrite. nil: nothing can be relayed.
	Relay func(ctx context.Context, node, listener string, client backend.Client, serverName string) (net.Conn, error)

	Certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error) // for listeners with TLSTerminate; nil: their handshakes fail
	Trusted      []netip.Prefix                                       // front ends whose PROXY header is accepted
	Done         func(Connection)                                     // called when a connection or session has ended; must not block; may be nil
	Samples      sampling.Sink                                        // receives the round-trip times of TCP clients; if nil, nothing is measured

	Limits     Limits
	Logger     *slog.Logger          // nil: no log
	Registerer prometheus.Registerer // nil: none
}

// Limits are limits for clients. A zero field means the default.
type Limits struct {
	Connections int           // open at a time at one listener, UDP sessions too; 16384
	Hello       time.Duration // for all that a client sends before its connection can be routed: PROXY header, TLS handshake; 10 s
	Peer        time.Duration // for which a client may acknowledge nothing that it is sent; 30 s
	Sweep       time.Duration // between looks for idle connections; 1 s
	Retry       time.Duration // between attempts to bind an address that is not free; 3 s
	Spread      time.Duration // over which drained connections are closed; 5 s
}

// Protocol is what a listener accepts.
type Protocol string

// Protocols.
const (
	TCP Protocol = "TCP"
	UDP Protocol = "UDP"
)

// TLSMode is what a listener does with TLS.
type TLSMode string

// Modes of TLS.
const (
	TLSNone        TLSMode = ""            // octets are passed on as they come
	TLSPassthrough TLSMode = "passthrough" // likewise, and the client's server name chooses the backend
	TLSTerminate   TLSMode = "terminate"   // the backend gets what was encrypted
)

// Listener is a port and where its connections go. It is not modified after
// Apply.
type Listener struct {
	Name        string
	Protocol    Protocol
	Addresses   []netip.AddrPort // port 0: any free port
	TLS         TLSMode
	Routes      []Route       // by server name
	Target      string        // backend or pool for all others; "": they are refused
	AcceptProxy bool          // connections begin with a PROXY header; only those of Options.Trusted are accepted
	Idle        time.Duration // without an octet in either direction, after which a connection is reset, and a UDP session over; 0: no limit
	Drain       time.Duration // for which open connections stay after the location was disabled
}

// Route sends the connections for some server names to a backend or pool.
type Route struct {
	ServerNames []string // "*.example.com" for all names below it
	Target      string
}

// Decision is where a connection is served: Here, by the first of Nodes that can
// be reached, or nowhere.
type Decision struct {
	Here   bool
	Nodes  []string // in the order to try; must not be modified
	Reason Reason   // why it is refused, if neither applies
}

// State is the state of the location.
type State struct {
	Off   bool
	Since time.Time // Off: since when; identifies the period
}

// Problem is an address that a listener does not have. Binding it is tried again
// until it succeeds.
type Problem struct {
	Listener string
	Protocol Protocol
	Address  netip.AddrPort
	Err      error
}

// Outcome is how a connection was handled.
type Outcome string

// Outcomes. Each connection has one.
const (
	OutcomeHere      Outcome = "here"       // served here, for a client
	OutcomeRelayedIn Outcome = "relayed_in" // served here, for another location
	OutcomeRelayed   Outcome = "relayed"    // served by another location
	OutcomeRefused   Outcome = "refused"    // with a Reason, before a backend was connected to
	OutcomeCheck     Outcome = "check"      // a load balancer looked whether the port is open
)

// Reason is why a connection was refused or cut off.
type Reason string

// Reasons.
const (
	ReasonOverload     Reason = "overload"            // more connections than Limits.Connections
	ReasonProxyHeader  Reason = "proxy_header"        // a PROXY header is missing, invalid or not from a trusted address
	ReasonHandshake    Reason = "handshake"           // the TLS handshake failed, or its first message is invalid
	ReasonNoRoute      Reason = "no_route"            // the listener has no backend for this server name
	ReasonBackend      Reason = "backend_unreachable" // no backend could be connected to
	ReasonRelay        Reason = "relay_unavailable"   // no node of another location could be connected to
	ReasonClientReset  Reason = "client_reset"        // the client broke the connection off, or vanished
	ReasonBackendReset Reason = "backend_reset"       // the backend did
	ReasonIdle         Reason = "idle"
	ReasonDrained      Reason = "drained" // the location was disabled
	ReasonShutdown     Reason = "shutdown"
)

// Connection is a connection or UDP session that has ended.
type Connection struct {
	Listener   string
	Protocol   Protocol
	Client     netip.AddrPort
	ServerName string // of the TLS handshake
	Outcome    Outcome
	Reason     Reason         // of a refusal, or why it was cut off; "": both sides ended it, or it is a UDP session and was idle
	Backend    string         // that served it; "": none was connected to
	Address    netip.AddrPort // of the backend
	Node       string         // that it was relayed to
	Duration   time.Duration
	Received   int64 // octets from the client
	Sent       int64 // octets to the client
	Err        error // behind Reason; may be nil
}

func (o Options) validate() error {
	if o.Dial == nil {
		return errors.New("l4: Dial is required")
	}
	if l := o.Limits; l.Connections < 0 || min(l.Hello, l.Peer, l.Sweep, l.Retry, l.Spread) < 0 {
		return errors.New("l4: a limit is negative, at least 0 (0: the default) is allowed")
	}
	return nil
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Route == nil {
		o.Route = func(string, netip.Addr) Decision { return Decision{Here: true} }
	}
	if o.Relay == nil {
		o.Relay = func(context.Context, string, string, backend.Client, string) (net.Conn, error) {
			return nil, errors.New("this node has no connection to others")
		}
	}
	if o.Certificates == nil {
		o.Certificates = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New("there are no certificates")
		}
	}
	if o.Done == nil {
		o.Done = func(Connection) {}
	}
	l := &o.Limits
	l.Connections = cmp.Or(l.Connections, 16384)
	l.Hello = cmp.Or(l.Hello, 10*time.Second)
	l.Peer = cmp.Or(l.Peer, 30*time.Second)
	l.Sweep = cmp.Or(l.Sweep, time.Second)
	l.Retry = cmp.Or(l.Retry, 3*time.Second)
	l.Spread = cmp.Or(l.Spread, 5*time.Second)
	return o
}
