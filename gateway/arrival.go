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

// Arrival has the data of a request that is not part of it, as seen by the
// gateway that the client is connected to, even if a peer relayed it.
type Arrival struct {
	ID      string         // of the request, in the logs of all nodes
	Client  netip.AddrPort // IPv4 addresses are unmapped
	Scheme  string         // "http" or "https", as used by the client
	Host    string         // no port, lower case, no trailing dot
	Relayed bool           // it came over the relay listener
	From    string         // Relayed: the node that relayed it
	Via     string         // Relayed: that node's location
	TTL     time.Duration  // Relayed: TTL of the name's DNS answers
}

// ArrivalOf returns the Arrival of the request that Options.Local serves in
// ctx.
func ArrivalOf(ctx context.Context) (Arrival, bool) {
	x, ok := record.HolderOf(ctx).(*exchange)
	if !ok {
		return Arrival{}, false
	}
	return x.arrival, true
}

// Header fields of our own, in canonical form. Fields with our prefix are
// removed from clients' requests.
const (
	ourPrefix       = "Meridian-"
	headerRelay     = "Meridian-Relay"   // data about the client from a peer: see relayField
	headerReason    = "Meridian-Reason"  // reason of a refusal
	headerGateway   = "Meridian-Gateway" // on status paths: disabled, leaving
	headerRequestID = "X-Request-Id"
)

// maxID is the longest request id that is accepted from a client.
const maxID = 64

// identify determines the client and the id of the request, and removes fields
// that only a peer or a trusted proxy may set.
func (x *exchange) identify() bool {
	if x.conn.trusted {
		x.fronted()
	}
	stripClaims(x.r.Header, x.conn.trusted)
	stripClaims(x.r.Trailer, false)
	x.named()
	return false
}

// named gives the request its id and its trace; valid ones that it has are
// kept.
func (x *exchange) named() {
	h := x.r.Header
	trace := carryTrace(h)
	if trace == "" {
		x.trace = newTraceParent()
		trace = x.trace[3:35]
	}
	x.traceID = trace
	if x.arrival.ID != "" {
		return // from the peer
	}
	given := h[headerRequestID]
	switch {
	case len(given) == 1 && harmlessID(given[0]):
		x.arrival.ID = given[0]
	case x.trace != "":
		x.arrival.ID = trace
	default:
		x.arrival.ID = newTraceParent()[3:35]
	}
}

// stripClaims removes fields in which clients describe themselves. Other fields
// of a trusted proxy are kept.
func stripClaims(h http.Header, trusted bool) {
	for name := range h {
		if isOurs(name) || forwarding(name) || !trusted && identifying(name) {
			delete(h, name)
		}
	}
}

func stripOurs(h http.Header) {
	for name := range h {
		if isOurs(name) {
			delete(h, name)
		}
	}
}

func isOurs(name string) bool {
	const n = len(ourPrefix)
	return len(name) >= n && (name[0] == 'M' || name[0] == 'm') && strings.EqualFold(name[:n-1], ourPrefix[:n-1]) && (name[n-1] == '-' || name[n-1] == '_')
}

// harmlessID reports whether a request id may be accepted.
func harmlessID(id string) bool {
	return len(id) > 0 && len(id) <= maxID && strings.IndexFunc(id, notInID) < 0
}

func notInID(r rune) bool {
	switch {
	case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '-', r == '_', r == '.':
		return false
	}
	return true
}

// identifying reports whether a field has the client's address or the requested
// URL, in one of the forms that proxies use: backends trust such fields. They
// are removed unless a trusted proxy sent them, in any spelling that a backend
// may accept.
func identifying(name string) bool {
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
