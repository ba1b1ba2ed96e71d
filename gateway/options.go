package gateway

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/clientconn"
	"meridian/gateway/clientrules"
	"meridian/gateway/disposition"
	"meridian/gateway/gatewayconfig"
	"meridian/gateway/mtls"
	"meridian/gateway/record"
	"meridian/gateway/sampling"
	"meridian/gateway/servercert"
	"meridian/internal/random"
	"meridian/routing"
)

// Limits and Redirect are declared in gatewayconfig, so that configs does not depend on the server.
type (
	Limits   = gatewayconfig.Limits
	Redirect = gatewayconfig.Redirect
)

// Options configures a Gateway.
type Options struct {
	Listen       []Listener
	Certificates []servercert.Files // for TLS listeners; the first is the default for names that have no certificate
	// Relays accepts connections from authenticated peers and is closed by Shutdown.
	// If it is nil, the node accepts no relayed requests.
	Relays net.Listener

	// Issued returns the certificate that was issued for the service, like
	// tls.Config.certs.Get. It is called in every handshake for a name that no
	// certificate file matches. It may be nil.
	Issued      func(*tls.ClientHelloInfo) (*tls.Certificate, error)
	ServedNames func() []string // a certificate file that loses one is not reloaded; may be nil

	// MutualTLS returns the rules for the certificates of clients in the active plan. It is
	// called for every handshake and request. Both it and its result may be nil.
	MutualTLS func() *mtls.Config

	// ProfileOf returns the profile under which the requests for a host are counted, and whether
	// it has its own override in this location. It may be nil.
	ProfileOf func(host string) (name routing.ProfileName, overridden bool)
	// GateOf returns the Gate for the requests of a host. Both it and its result may be nil.
	GateOf func(host string) Gate

	Local  http.RoundTripper   // serves requests on this node, and can call ArrivalOf for details about them
	Unpin  func(record.ConnID) // closes the backend connections that Local has pinned to a client connection; may be nil
	Router Router
	Peers  Peers // if nil, requests cannot be relayed

	// Relayed is called with a peer's response before the client receives it. It may be nil.
	Relayed func(*http.Request, *http.Response)
	// RulesOf returns the rules for a client's request. Both it and its result may be nil.
	RulesOf func(*http.Request) *clientrules.Rules
	// HasAPI reports whether an API exists. The metrics of other APIs are deleted. It may be nil.
	HasAPI func(name string) bool
	// HasProfile is like HasAPI, for the profiles that ProfileOf returns.
	HasProfile func(name routing.ProfileName) bool

	// IsHealthCheck reports whether a request has the signature of a node's health check. It may be nil.
	IsHealthCheck func(*http.Request) bool

	// Restrict returns the limits on the backends of a request, or nil. via is Arrival.Via.
	// Restrict may be nil.
	Restrict func(host string, client netip.Addr, via string) record.Restriction
	// ActivityOf returns nil unless only one location of a host's profile is active. It may be nil.
	ActivityOf func(host string) Activity

	// Alternatives returns the peers that have a usable backend for a request, best first.
	// canServe is nil unless Local has supplied it. If Alternatives is nil, requests are
	// relayed only to Route.Nodes.
	Alternatives func(r *http.Request, a Arrival, why disposition.Reason, canServe record.CanServe) []Peer

	Node     string                // name of this node, sent with relayed requests
	Location string                // ID of this node's location, sent with relayed requests
	PeerOf   func(net.Conn) string // returns the authenticated name of the peer on a connection from Relays; if nil, the name that the peer sends is used

	// Streams returns the function that serves a layer 4 connection relayed by a peer, or
	// nil if this node does not have the stream's listener. Streams may be nil if the node
	// has no layer 4 listeners.
	Streams func(s Stream) (serve func(net.Conn))

	// Balanced reports whether the gateway is behind a load balancer, and whether another
	// gateway behind it is in service. It may be nil.
	Balanced func() (behind, siblings bool)

	// NotReady reports whether the gateway stands aside for another one, which fails the status
	// paths. If its configuration is stale, it also refuses relayed traffic. It may be nil.
	NotReady func() (aside, stale bool)

	// DirectOf returns the meaning of a host, if it is a direct name. It may be nil.
	DirectOf func(host string) (Direct, bool)
	// DirectNameOf returns the direct name of a host's service in this location, or "". It may be nil.
	DirectNameOf func(host string) string

	Routed Routed // addresses that BGP moves between gateways

	Starting func() bool // reports whether the addresses of backends are still being loaded, which fails the status paths; may be nil

	Deep      func() bool                // reports whether the pools with HealthOfLocation have enough healthy members; nil if there are no such pools
	Stranded  func() bool                // reports whether no request can be served or relayed; may be nil
	Unhealthy func() string              // lists the services with too few healthy backends, or returns "" if they are not checked separately; may be nil
	Claims    func(r *http.Request) bool // reports whether an API handles a request for StatusPathShort; if nil, none does

	Trusted        []netip.Prefix // proxies that may state the client's address
	TrustedHeaders []string       // canonical names of the headers that those proxies set, and that nobody else may send

	AccessLog io.Writer // receives lines of JSON; if it blocks, lines are dropped rather than delaying requests; nil disables the access log

	Tracer Tracer // nil disables tracing

	Redirect Redirect // from HTTP to HTTPS

	Samples sampling.Sink // receives the round-trip times of clients; if nil, nothing is measured
	Beacon  Beacon        // if nil, the beacon's paths are served like any other

	// Bind, if set, wraps the opening of each listener. It may call bind or return a
	// listener from elsewhere.
	//
	// RetryCertificates lets New succeed even if certificate files cannot be read. TLS
	// handshakes then fail until the files become readable.
	Bind              func(address string, bind func() (net.Listener, error)) (net.Listener, error)
	RetryCertificates bool

	Limits     Limits
	OpenFiles  uint64                // the process's limit, or 0 if it has none
	Logger     *slog.Logger          // nil disables logging
	Registerer prometheus.Registerer // nil disables metrics

	Random random.Source // may be nil
}

// Listener is an address on which clients connect.
type Listener struct {
	Address string // host:port, where port 0 picks a free port
	TLS     bool   // serve HTTPS; otherwise HTTP/1.1 and h2c with prior knowledge

	// PreferHTTP1 negotiates HTTP/2 only with clients that do not offer HTTP/1.1. It requires TLS.
	PreferHTTP1 bool
	// AcceptProxy requires a PROXY protocol header from one of Options.Trusted. Connections
	// without a header can use only the status paths.
	AcceptProxy bool
}

// Routed describes the addresses that BGP can move between gateways. A move resets all connections
// to the address, so the gateway closes them first if it can foresee it. The zero value has none.
type Routed struct {
	// Backups holds the addresses of other gateways on which this one listens.
	Backups map[netip.Addr]*clientconn.Backup
	// Covered reports whether another gateway can take over this one's address. It may be nil.
	Covered func() bool
	// Withdraw returns when that address has had time to move. It is required with Covered.
	Withdraw func(context.Context)
}

func (o Options) validate() error {
	if o.Local == nil || o.Router == nil {
		return errors.New("gateway: Local and Router are required")
	}
	if len(o.Listen) == 0 && o.Relays == nil {
		return errors.New("gateway: at least one listen address or a relay listener is required")
	}
	for _, l := range o.Listen {
		if l.TLS && len(o.Certificates) == 0 && o.Issued == nil {
			return fmt.Errorf("gateway: listener %q uses TLS, but no certificate is configured", l.Address)
		}
	}
	return o.Limits.Validate()
}

func (o Options) withDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Peers == nil {
		o.Peers = noPeers{}
	}
	if o.Bind == nil {
		o.Bind = func(_ string, bind func() (net.Listener, error)) (net.Listener, error) { return bind() }
	}
	if o.MutualTLS == nil {
		o.MutualTLS = func() *mtls.Config { return nil }
	}
	if o.IsHealthCheck == nil {
		o.IsHealthCheck = func(*http.Request) bool { return false }
	}
	if o.PeerOf == nil {
		o.PeerOf = func(net.Conn) string { return "" }
	}
	o.Limits = o.Limits.WithDefaults()
	return o
}

// noPeers is the default for Options.Peers. It knows no nodes.
type noPeers struct{}

// RelayTransport implements Peers.
func (noPeers) RelayTransport(string) http.RoundTripper { return nil }
