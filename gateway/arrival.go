package gateway

import (
	"cmp"
	"context"
	"net/http"
	"net/netip"
	"time"

	"meridian/gateway/accesslog"
	"meridian/gateway/headers"
	"meridian/gateway/record"
)

// Arrival describes how a request reached Meridian. For a relayed request, it describes
// the arrival at the gateway that the client is connected to.
type Arrival struct {
	ID      string         // request ID, which is the same in the logs of all nodes
	Client  netip.AddrPort // IPv4 addresses are unmapped
	Scheme  string         // "http" or "https", as used by the client
	Host    string         // lower case, without port or trailing dot
	Relayed bool           // a peer relayed the request to this node
	From    string         // if Relayed, the node that relayed it
	Via     string         // if Relayed, the location of that node
	TTL     time.Duration  // if Relayed, the TTL of the DNS answers for the host
}

// ArrivalOf returns the Arrival of a request that was passed to Options.Local, given
// the request's context.
func ArrivalOf(ctx context.Context) (Arrival, bool) {
	x, ok := record.HolderOf(ctx).(*exchange)
	if !ok {
		return Arrival{}, false
	}
	return x.arrival, true
}

// Header names in canonical form. They are removed from client requests.
const (
	headerRelay    = "Meridian-Relay"    // describes the client of a relayed request; see encodeRelayHeader
	headerReason   = "Meridian-Reason"   // why the request was refused
	headerProbe    = "Meridian-Probe"    // marks a health check; see exchange.probe
	headerGateway  = "Meridian-Gateway"  // on status paths, why the gateway is not in service
	headerBalancer = "Meridian-Balancer" // on status paths, "serving" if other gateways keep the load balancer in service
	headerBackup   = "Meridian-Backup"   // the location that responds to a probe of another gateway's address
)

// identify determines the client address and the request ID, and removes the headers
// that only a peer or a trusted proxy may set.
func (x *exchange) identify() bool {
	if x.conn.Trusted {
		x.applyProxyHeaders()
	}
	listed := x.g.opts.TrustedHeaders
	if x.present.Internal || x.present.Forwarding || len(listed) > 0 {
		headers.StripSpoofable(x.r.Header, listed, x.vouched)
	}
	if x.r.Trailer != nil {
		headers.StripSpoofable(x.r.Trailer, listed, nil)
	}
	x.assignIDs()
	return false
}

// assignIDs reads the trace ID of a request, gives it a request ID unless it has a valid one, and starts its span.
func (x *exchange) assignIDs() {
	var h http.Header
	if x.present.IDs {
		h = x.r.Header
	}
	x.traceID = headers.TraceID(h.Get(headers.TraceParent))
	given := h[headers.RequestID]
	valid := len(given) == 1 && headers.ValidRequestID(given[0])
	if !valid {
		x.foreignID = h.Get(headers.RequestID)
	}
	switch {
	case x.arrival.ID != "": // the relaying peer assigned it
	case valid:
		x.arrival.ID = given[0]
	default:
		x.arrival.ID = headers.NewRequestID()
	}
	x.startSpan()
}

// requestID returns the ID of the request in the access log, in its span and in error responses.
func (x *exchange) requestID() string {
	return cmp.Or(x.foreignID[:min(len(x.foreignID), accesslog.MaxText)], x.arrival.ID)
}

// addRequestID marks an error that this gateway has generated, so that it can be found in the access log.
func (x *exchange) addRequestID(h http.Header) { h.Set(headers.RequestID, x.requestID()) }

// applyProxyHeaders adopts the client address, scheme and host that a trusted proxy
// reports.
func (x *exchange) applyProxyHeaders() {
	from := x.conn.Client.Addr()
	x.vouched = x.g.opts.TrustedHeaders
	x.proxies = headers.ParseProxyChain(x.r, from, x.arrival.Scheme, x.g.opts.Trusted, x.vouched)
	x.arrival.Scheme = x.proxies.Scheme
	if x.record.Direct {
		x.proxies.Host = withHostname(x.proxies.Host, headers.HostOf(x.r.Host))
	}
	if x.proxies.Client != from {
		x.arrival.Client = netip.AddrPortFrom(x.proxies.Client, 0)
	}
}
