package gateway

import (
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/record"
	"meridian/routing"
)

// Router decides from the live snapshot where a request is served. It is called
// once per request, from many goroutines, and must not block.
type Router interface {
	// Arrive returns the route for a host (no port, lower case, no trailing dot)
	// and the address of the client.
	Arrive(host string, client netip.Addr) Route
}

// Peers provides connections to the nodes whose gateways accept relayed
// requests.
type Peers interface {
	// RelayTransport returns the transport to the relay listener of a node, over
	// streams on which both ends are authenticated; nil if the node is unknown. It
	// is called per request and returns the same transport as long as the way to
	// reach the node does not change. See NewTransport.
	RelayTransport(node string) http.RoundTripper
}

// Route determines where a request is served. The first that applies counts:
// Here, Refuse, or a relay to Nodes.
type Route struct {
	Location routing.LocationName // location that serves it; "" when refused without one
	Here     bool                 // served by this node
	Refuse   bool                 // refused with Reason
	Reason   Reason               // of a refusal
	Nodes    []string             // nodes of the location to relay to, in the order to try; must not be modified
	Late     bool                 // it arrived at a disabled location or node
	OffSince time.Time            // Late: since when it is disabled; zero if unknown
	TTL      time.Duration        // TTL of the name's DNS answers
}

// Reason is why a request was refused: the value of Meridian-Reason.
type Reason string

// Reasons of refusals. The first three come from the Router, the others from
// the gateway.
const (
	ReasonNoMatch      Reason = "no_match"          // strict geographic routing without a match: other regions are not used
	ReasonDrillLoss    Reason = "drill_loss"        // a drill simulates the loss of a region
	ReasonDirectDenied Reason = "direct_denied"     // a direct name, and the client is not in an allowed network
	ReasonUnavailable  Reason = "relay_unavailable" // no member could be connected to
	ReasonOverload     Reason = "relay_overload"    // more relays than Limits.Relays
	ReasonRelayFailed  Reason = "relay_failed"      // a member received at least a part of the request and did not respond
	ReasonRelayTimeout Reason = "relay_timeout"     // a member received the request and did not respond in time
	ReasonLocalFailed  Reason = "local_failed"      // the request could not be served on this node
	ReasonBadRelay     Reason = "bad_relay_field"   // a peer's request without a valid Meridian-Relay
	ReasonNoListener   Reason = "no_listener"       // a peer's connection for a listener that is not here
	ReasonConnect      Reason = record.ReasonConnect
	ReasonTrace        Reason = record.ReasonTrace
	ReasonSlowBody     Reason = "slow_body"         // the request's body came too slowly
	ReasonBadRequest   Reason = "bad_request"       // its target or Host is ambiguous, or it is an incomplete HTTP/2 preface
	ReasonBadBody      Reason = "bad_body"          // the framing of the body is not valid HTTP
	ReasonExhausted    Reason = "gateway_exhausted" // this machine has run out of ports, descriptors or buffers
	ReasonLoop         Reason = "loop"              // it has passed this gateway too often
	ReasonMisdirected  Reason = "misdirected"       // TLS: the connection was opened for another name, and this name has its own certificate
	ReasonPools        Reason = "pool_share"        // on status paths: too few backends take requests
	ReasonPanic        Reason = "internal"          // a bug; see the log
)

// Status returns the HTTP status of a refusal.
func (r Reason) Status() int {
	switch r {
	case ReasonDirectDenied:
		return http.StatusForbidden
	case ReasonRelayFailed, ReasonLocalFailed:
		return http.StatusBadGateway
	case ReasonRelayTimeout:
		return http.StatusGatewayTimeout
	case ReasonBadRelay, ReasonBadRequest, ReasonBadBody:
		return http.StatusBadRequest
	case ReasonConnect, ReasonTrace:
		return http.StatusNotImplemented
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

// wait returns how long a client should wait before it repeats the request; 0
// if repeating does not help.
func (r Reason) wait() time.Duration {
	switch r {
	case ReasonExhausted:
		return time.Second
	case ReasonDrillLoss, ReasonUnavailable, ReasonOverload:
		return 5 * time.Second
	}
	return 0
}
