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
	"meridian/gateway/disposition"
	"meridian/gateway/fairshare"
	"meridian/gateway/sampling"
	"meridian/gateway/wire/proxyheader"
)

// Options configures a Proxy. Its functions are called concurrently.
type Options struct {
	// Dial connects to a backend or pool. It is required.
	Dial func(ctx context.Context, target string, client backend.Client) (*backend.Conn, error)

	// Route decides where a connection is served. It is called once per connection and must
	// not block. serverName is empty if the client sent no SNI or the listener does not
	// read it. If Route is nil, all connections are served by this node.
	Route func(listener, serverName string, client netip.Addr) Decision
	// RouteRelayed is like Route, for a connection that a peer has relayed. It may be nil.
	RouteRelayed func(listener, serverName string) Decision

	// Alternatives returns the nodes that can serve a connection, best first. It may be nil.
	Alternatives func(listener, target string, client backend.Client, why disposition.Reason) []string
	// Usable reports whether a target has a usable backend for a client. If it is nil, all have.
	Usable func(target string, client backend.Client) bool

	// Relay connects to a listener on another node, where Proxy.Relayed serves the
	// connection. The result must implement CloseWrite. If Relay is nil, connections cannot
	// be relayed.
	Relay func(ctx context.Context, node, listener string, client backend.Client, serverName string) (net.Conn, error)

	// Shares divides the descriptors between listeners and HTTP services. It may be nil.
	Shares *fairshare.Ledger

	Certificates func(*tls.ClientHelloInfo) (*tls.Certificate, error) // for listeners with TLSTerminate; if nil, their handshakes fail
	Trusted      []netip.Prefix                                       // proxies whose PROXY protocol header is accepted
	Senders      *proxyheader.Senders                                 // may be nil
	Done         func(Connection)                                     // optional; called when a connection or session has ended, and must not block
	Samples      sampling.Sink                                        // receives the round-trip times of TCP clients; if nil, nothing is measured

	Limits     Limits
	Logger     *slog.Logger          // nil disables logging
	Registerer prometheus.Registerer // nil disables metrics
}

// Limits holds the limits and timeouts for clients. A zero value selects the default.
type Limits struct {
	Connections int           // open connections or UDP sessions per listener; default 16384
	Hello       time.Duration // timeout for the PROXY protocol header and the TLS handshake; default 10 s
	Peer        time.Duration // how long a peer may fail to acknowledge data; default 30 s
	Sweep       time.Duration // interval between checks for idle connections; default 1 s
	Retry       time.Duration // interval between attempts to bind an address that is in use; default 3 s
	Spread      time.Duration // period over which drained connections are closed; default 5 s
}

// Protocol is the transport protocol of a listener.
type Protocol string

// The supported protocols.
const (
	TCP Protocol = "TCP"
	UDP Protocol = "UDP"
)

// TLSMode says how a listener handles TLS.
type TLSMode string

// The TLS modes.
const (
	TLSNone        TLSMode = ""            // forward the data without inspecting it
	TLSPassthrough TLSMode = "passthrough" // forward the data unchanged, but pick the backend by SNI
	TLSTerminate   TLSMode = "terminate"   // decrypt the connection and forward the plaintext
)

// Listener configures a port and the backends for its connections. It must not be
// modified after Apply.
type Listener struct {
	Name        string
	Protocol    Protocol
	Addresses   []netip.AddrPort // port 0 picks a free port
	TLS         TLSMode
	ALPN        []string      // application protocols that TLSTerminate negotiates, in order of preference
	Routes      []Route       // backends by server name
	Target      string        // backend or pool for connections that match no route; if empty, they are refused
	AcceptProxy bool          // require a PROXY protocol header, and accept connections only from Options.Trusted
	Idle        time.Duration // how long a connection or UDP session may transfer nothing before it is ended; 0 means no limit
	Drain       time.Duration // how long connections stay open after the location is disabled
}

// Route sends connections with certain server names to a backend or pool.
type Route struct {
	ServerNames []string // "*.example.com" matches all names below example.com
	Target      string
	ALPN        []string // if not empty, replaces Listener.ALPN
}

// Decision says where a connection is served. The zero value serves it on this node.
type Decision struct {
	disposition.Decision
	Nodes   []string // nodes to relay to after those of Options.Alternatives; must not be modified
	Refusal Reason   // set if the connection must not be served on this node

	// Again is set if only one location is active. It waits until that may have changed, and decides
	// again. It returns false once the connection has waited for long enough.
	Again func() (Decision, bool)
}

// ErrInactive is returned by Options.Dial if only one location is active, and it is not this one.
var ErrInactive = errors.New("only one location is active, and it is not this one")

// State says whether the proxy's location is disabled.
type State struct {
	Off   bool
	Since time.Time // if Off, when it was disabled, which also identifies the period
}

// Outcome is how a connection was handled.
type Outcome string

// Each connection is counted under exactly one of these outcomes.
const (
	OutcomeHere      Outcome = "here"       // served by this node for a client
	OutcomeRelayedIn Outcome = "relayed_in" // served by this node for a peer that relayed it
	OutcomeRelayed   Outcome = "relayed"    // relayed to another location
	OutcomeRefused   Outcome = "refused"    // rejected with a Reason before it reached a backend
	OutcomeCheck     Outcome = "check"      // a load balancer checked whether the port is open
)

// Reason says why a connection was refused or aborted. It is one of the constants below,
// or a result of backend.Conn.Evicted.
type Reason string

// The reasons for refusing or aborting a connection.
const (
	ReasonOverload     Reason = "overload"            // Limits.Connections or the listener's share was exceeded
	ReasonProxyHeader  Reason = "proxy_header"        // the PROXY protocol header is missing, invalid or from an untrusted address
	ReasonHandshake    Reason = "handshake"           // the TLS handshake failed, or the ClientHello is invalid
	ReasonNoRoute      Reason = "no_route"            // the listener has no backend for this server name
	ReasonBackend      Reason = "backend_unreachable" // no backend accepted a connection
	ReasonRelay        Reason = "relay_unavailable"   // no node in another location accepted a connection
	ReasonClientReset  Reason = "client_reset"        // the client reset the connection or vanished
	ReasonBackendReset Reason = "backend_reset"       // the backend reset the connection or vanished
	ReasonIdle         Reason = "idle"
	ReasonDrained      Reason = "drained" // the location was disabled
	ReasonShutdown     Reason = "shutdown"
)

// Connection describes a finished TCP connection or UDP session.
type Connection struct {
	Listener    string
	Protocol    Protocol
	Client      netip.AddrPort
	ServerName  string // SNI that the client sent
	Outcome     Outcome
	Reason      Reason         // why it was refused or aborted; empty after a normal close and for an idle UDP session
	Backend     string         // backend that served it, if any
	Address     netip.AddrPort // address of the backend
	Node        string         // node that it was relayed to, if any
	RelayReason string         // why it was relayed
	Duration    time.Duration
	Received    int64 // bytes from the client
	Sent        int64 // bytes to the client
	Err         error // error that caused Reason; may be nil
}

func (o Options) validate() error {
	if o.Dial == nil {
		return errors.New("l4: Dial is required")
	}
	if l := o.Limits; l.Connections < 0 || min(l.Hello, l.Peer, l.Sweep, l.Retry, l.Spread) < 0 {
		return errors.New("l4: limits must be positive, or 0 for the default")
	}
	return nil
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Route == nil {
		o.Route = func(string, string, netip.Addr) Decision { return Decision{} }
	}
	if o.Alternatives == nil {
		o.Alternatives = func(string, string, backend.Client, disposition.Reason) []string { return nil }
	}
	if o.Usable == nil {
		o.Usable = func(string, backend.Client) bool { return true }
	}
	if o.Relay == nil {
		o.Relay = func(context.Context, string, string, backend.Client, string) (net.Conn, error) {
			return nil, errors.New("relaying to other nodes is not configured")
		}
	}
	if o.Certificates == nil {
		o.Certificates = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return nil, errors.New("no TLS certificate is configured")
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
