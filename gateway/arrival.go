package gateway

import (
	"context"
	"net/http"
	"net/netip"
	"net/textproto"
	"strings"
	"time"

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

// Header names in canonical form. All headers that start with internalPrefix are
// removed from client requests.
const (
	internalPrefix  = "Meridian-"
	headerRelay     = "Meridian-Relay"    // describes the client of a relayed request; see encodeRelayHeader
	headerReason    = "Meridian-Reason"   // why the request was refused
	headerProbe     = "Meridian-Probe"    // marks a health check; any client can set it, so it must not grant anything
	headerGateway   = "Meridian-Gateway"  // on status paths, why the gateway is not in service
	headerBalancer  = "Meridian-Balancer" // on status paths, "serving" if other gateways keep the load balancer in service
	headerBackup    = "Meridian-Backup"   // the location that responds to a probe of another gateway's address
	headerRequestID = "X-Request-Id"
)

// maxID is the maximum length of a request ID that a client may supply.
const maxID = 64

// identify determines the client address and the request ID, and removes the headers
// that only a peer or a trusted proxy may set.
func (x *exchange) identify() bool {
	if x.conn.trusted {
		x.applyProxyHeaders()
	}
	if x.present.Internal || x.present.Forwarding {
		stripSpoofable(x.r.Header, x.conn.trusted)
	}
	if x.r.Trailer != nil {
		stripSpoofable(x.r.Trailer, false)
	}
	x.assignIDs()
	return false
}

// assignIDs gives the request a trace ID and a request ID. It keeps those that the
// request already has if they are valid.
func (x *exchange) assignIDs() {
	var h http.Header
	if x.present.IDs {
		h = x.r.Header
	}
	trace := sanitizeTrace(h)
	if trace == "" {
		x.traceParent = newTraceParent()
		trace = x.traceParent[3:35]
	}
	x.traceID = trace
	if x.arrival.ID != "" {
		return // the relaying peer assigned it
	}
	given := h[headerRequestID]
	switch {
	case len(given) == 1 && validRequestID(given[0]):
		x.arrival.ID = given[0]
	case x.traceParent != "":
		x.arrival.ID = trace
	default:
		x.arrival.ID = newTraceParent()[3:35]
	}
}

// stripSpoofable removes the headers with which a client could misrepresent itself.
// Internal and forwarding headers are always removed, and identity headers are removed
// unless the sender is a trusted proxy.
func stripSpoofable(h http.Header, trusted bool) {
	for name := range h {
		if isInternalHeader(name) || isForwardingHeader(name) || !trusted && isIdentityHeader(name) {
			delete(h, name)
		}
	}
}

func stripInternal(h http.Header) {
	for name := range h {
		if isInternalHeader(name) {
			delete(h, name)
		}
	}
}

func isInternalHeader(name string) bool {
	const n = len(internalPrefix)
	return len(name) >= n && (name[0] == 'M' || name[0] == 'm') && strings.EqualFold(name[:n-1], internalPrefix[:n-1]) && (name[n-1] == '-' || name[n-1] == '_')
}

// validRequestID reports whether id is short and contains only safe characters.
func validRequestID(id string) bool {
	return len(id) > 0 && len(id) <= maxID && strings.IndexFunc(id, invalidIDRune) < 0
}

func invalidIDRune(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
		return false
	}
	return true
}

// isIdentityHeader reports whether name is one of the non-standard headers in which
// proxies pass on the client's address, certificate or original URL. Backends tend to
// trust these headers. It also matches spellings with underscores, which some backends
// treat as equivalent.
func isIdentityHeader(name string) bool {
	if strings.IndexByte(name, '_') >= 0 {
		name = textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name, "_", "-"))
	}
	switch name {
	case "X-Real-Ip", "X-Client-Ip", "Client-Ip", "True-Client-Ip", "X-Cluster-Client-Ip", "X-Remote-Ip", "X-Remote-Addr", "X-Originating-Ip",
		"X-Original-Forwarded-For", "X-Proxyuser-Ip", "X-Envoy-External-Address", "X-Appengine-User-Ip", "Fastly-Client-Ip", "Fly-Client-Ip",
		"Cf-Connecting-Ip", "Cf-Connecting-Ipv6", "Cf-Pseudo-Ipv4", "X-Azure-Clientip", "X-Azure-Socketip":
		return true
	case "X-Original-Host", "X-Original-Url", "X-Rewrite-Url":
		return true
	case "Client-Cert", "Client-Cert-Chain", "X-Arr-Clientcert", "X-Client-Cert", "X-Ssl-Client-Cert", "X-Ssl-Client-Verify", "X-Ssl-Client-Dn", "X-Ssl-Client-S-Dn":
		return true
	}
	return false
}

// presentHeaders says which kinds of header a request has. Most requests have none of them, so one
// pass over the names replaces many lookups.
type presentHeaders struct {
	Internal   bool // Meridian-*
	Forwarding bool // headers in which proxies describe the client
	HopByHop   bool // headers that stripHopByHop removes
	IDs        bool // a request ID or trace context
	Via        bool
}

// scanHeaders returns the kinds of header in h.
func scanHeaders(h http.Header) (p presentHeaders) {
	for name := range h {
		switch {
		case name == "Via":
			p.Via = true
		case name == headerRequestID, name == headerTraceParent, name == headerTraceState:
			p.IDs = true
		case hopByHop(name), name == "Host":
			p.HopByHop = true
		case isInternalHeader(name):
			p.Internal = true
		case isForwardingHeader(name), isIdentityHeader(name):
			p.Forwarding = true
		}
	}
	return p
}
