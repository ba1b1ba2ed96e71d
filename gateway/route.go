package gateway

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"meridian/gateway/disposition"
	"meridian/gateway/record"
	"meridian/routing"
)

// Router decides where a request is served, based on the current snapshot. It is called
// concurrently, once per request, and must not block.
type Router interface {
	// Arrive returns the route for a request. host is lower case, without port or trailing
	// dot.
	Arrive(host string, client netip.Addr) Route
}

// Peers provides connections to the nodes whose gateways accept relayed
// requests.
type Peers interface {
	// RelayTransport returns the transport to a node's relay listener, or nil if the node
	// is unknown. Its connections must be mutually authenticated. RelayTransport is called
	// for each request, and should return the same transport until the node's address
	// changes. See peerlink.NewTransport.
	RelayTransport(node string) http.RoundTripper
}

// Route is the decision for a request, with the details that are needed to execute it.
type Route struct {
	disposition.Decision
	// Location and Nodes are where DNS would send a late client. The nodes are tried in order, after
	// those of Options.Alternatives, and must not be modified.
	Location routing.LocationName
	Nodes    []string
	OffSince time.Time     // for a late request, when the location was disabled; zero if unknown
	TTL      time.Duration // TTL of the DNS answers for the host
	// Maintenance is set if the service of the host is in maintenance.
	Maintenance *Maintenance
	// Activity is set by Gateway.WithActivity if only one location is active. Location and Nodes then
	// are the other gateways that serve the host.
	Activity Activity
}

// Refusal returns the reason that the client gets if the request is refused.
func (r *Route) Refusal() Reason {
	switch {
	case r.Action == disposition.Refuse:
		return Reason(r.Reason.Code())
	case r.Action == disposition.Hold, r.Reason.FollowsActive():
		return ReasonNoActive
	}
	return ReasonUnavailable
}

// WithNodes appends those of r.Nodes that peers does not have yet.
func (r *Route) WithNodes(peers []Peer) []Peer {
	for _, node := range r.Nodes {
		if p := (Peer{node, r.Location}); !slices.Contains(peers, p) {
			peers = append(peers, p)
		}
	}
	return peers
}

// RouteRelayed returns the route of a request or connection that a peer has relayed.
func (g *Gateway) RouteRelayed() Route {
	_, stale := g.notReady()
	return Route{Decision: disposition.Decide(disposition.Relayed|disposition.Stale.If(stale), nil)}
}

// Reason says why a request was refused or its response was cut short. It is sent in the
// Meridian-Reason header and written to the access log.
type Reason string

// The reasons for refusing a request. Some are also the codes of rules in package disposition.
const (
	ReasonNoMatch       Reason = "no_match"           // a strict or residency profile has no location for the client
	ReasonDrillLoss     Reason = "drill_loss"         // a drill simulates the loss of a region
	ReasonDirectDenied  Reason = "direct_denied"      // the host is a direct name, and the client is not in an allowed network
	ReasonDirectStandby Reason = "direct_standby"     // the host is a direct name of a standby, and the request may change data
	ReasonMaintenance   Reason = "maintenance"        // the service is in maintenance
	ReasonUnavailable   Reason = "relay_unavailable"  // no node accepted a connection
	ReasonNotReady      Reason = "node_not_ready"     // the plan or the records of this node are out of date
	ReasonNoActive      Reason = "no_active_location" // only one location may be active, and no gateway of it could be reached
	ReasonOverload      Reason = "relay_overload"     // Limits.Relays was exceeded
	ReasonOverShare     Reason = "overload"           // the service holds more than its share of a limit
	ReasonRelayFailed   Reason = "relay_failed"       // a node received at least part of the request but did not respond
	ReasonRelayTimeout  Reason = "relay_timeout"      // a node received the request but did not respond in time
	ReasonLocalFailed   Reason = "local_failed"       // the request could not be served on this node
	ReasonBadRelay      Reason = "bad_relay_field"    // a relayed request has no valid Meridian-Relay header
	ReasonNoListener    Reason = "no_listener"        // a peer relayed a connection for a listener that this node does not have
	ReasonConnect       Reason = record.ReasonConnect
	ReasonTrace         Reason = record.ReasonTrace
	ReasonSlowBody      Reason = "slow_body"         // the client sent the request body too slowly
	ReasonSlowClient    Reason = "slow_client"       // the client stopped reading the response
	ReasonBackendBroken Reason = "backend_broken"    // the backend's response was cut short
	ReasonDeadline      Reason = "deadline_exceeded" // the grpc-timeout of a gRPC call expired
	ReasonBadRequest    Reason = "bad_request"       // the target or Host is malformed, or the request is an incomplete HTTP/2 preface
	ReasonBadBody       Reason = "bad_body"          // the framing of the body is not valid HTTP
	ReasonLargeBody     Reason = record.ReasonLargeBody
	ReasonProxyHeader   Reason = "proxy_header"               // the listener expects a PROXY protocol header, and the connection had none
	ReasonExhausted     Reason = "gateway_exhausted"          // this machine has run out of ports, file descriptors or buffers
	ReasonLoop          Reason = "loop"                       // the request has passed through this gateway too often
	ReasonMisdirected   Reason = "misdirected"                // another certificate's host, or another location's direct name
	ReasonNoClientCert  Reason = "client_certificate_missing" // the host requires a client certificate, and the client presented none
	ReasonBadClientCert Reason = "client_certificate_invalid" // the client's certificate is expired, revoked or not trusted
	ReasonCRLExpired    Reason = "crl_expired"                // the client's certificate cannot be checked
	ReasonRevoked       Reason = "access_revoked"             // the subscription key of an open stream is no longer valid
	ReasonPools         Reason = "pool_share"                 // on status paths, too few backends are healthy
	ReasonPanic         Reason = "internal"                   // a bug; see the log
)

// Status returns the HTTP status code for a request that is refused for this reason.
func (r Reason) Status() int {
	switch r {
	case ReasonDirectDenied, ReasonDirectStandby, ReasonNoClientCert, ReasonBadClientCert:
		return http.StatusForbidden
	case ReasonRelayFailed, ReasonLocalFailed, ReasonBackendBroken:
		return http.StatusBadGateway
	case ReasonRelayTimeout, ReasonDeadline:
		return http.StatusGatewayTimeout
	case ReasonBadRelay, ReasonBadRequest, ReasonBadBody, ReasonProxyHeader:
		return http.StatusBadRequest
	case ReasonConnect, ReasonTrace:
		return http.StatusNotImplemented
	case ReasonRevoked:
		return http.StatusUnauthorized
	case ReasonLargeBody:
		return http.StatusRequestEntityTooLarge
	case ReasonSlowBody:
		return http.StatusRequestTimeout
	case ReasonLoop:
		return http.StatusLoopDetected
	case ReasonMisdirected:
		return http.StatusMisdirectedRequest
	case ReasonPanic:
		return http.StatusInternalServerError
	}
	return http.StatusServiceUnavailable
}

// retryAfter returns how long a client should wait before it retries, or 0 if retrying
// would not help.
func (r Reason) retryAfter() time.Duration {
	switch r {
	case ReasonExhausted:
		return time.Second
	case ReasonDrillLoss, ReasonUnavailable, ReasonOverload, ReasonOverShare, ReasonNotReady, ReasonNoActive:
		return 5 * time.Second
	}
	return 0
}
