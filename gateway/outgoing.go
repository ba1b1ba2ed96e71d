package gateway

import (
	"net/http"
	"strings"
)

// Indexes into exchange.headerValues, one for each header that the gateway sets on
// outgoing requests.
const (
	slotForwardedFor = iota
	slotForwardedProto
	slotForwardedHost
	slotForwarded
	slotRequestID
	slotTraceParent
	slotUserAgent
	slotRelay
	slotUpgrade
	slotConnection
	numHeaderSlots
)

// setHeader sets a header to a single value without allocating, by storing the value in
// the given slot of the exchange. name must be in canonical form.
func (x *exchange) setHeader(h http.Header, slot int, name, value string) {
	x.headerValues[slot] = value
	h[name] = x.headerValues[slot : slot+1 : slot+1]
}

// prepareOutgoing sets the URL and rewrites the headers of the outgoing request, in
// place.
func (x *exchange) prepareOutgoing(scheme, host string) {
	h := x.r.Header
	upgrade := ""
	if x.present.HopByHop {
		upgrade = x.upgradeProtocol()
		stripHopByHop(h)
	}
	if upgrade != "" {
		x.setHeader(h, slotConnection, "Connection", "Upgrade")
		x.setHeader(h, slotUpgrade, "Upgrade", upgrade)
	}
	if _, present := h["User-Agent"]; !present {
		x.setHeader(h, slotUserAgent, "User-Agent", "") // stops transports from adding their default
	}
	x.r.URL.Scheme, x.r.URL.Host = scheme, host
	x.setForwardedHeaders(h)
	x.g.via.add(h, x.in.ProtoMajor, x.in.ProtoMinor)
	x.setHeader(h, slotRequestID, headerRequestID, x.arrival.ID)
	if x.traceParent != "" {
		x.setHeader(h, slotTraceParent, headerTraceParent, x.traceParent)
	}
}

// upgradeProtocol returns the protocol that the request asks to upgrade to (RFC 9110
// §7.8), or "" if there is none or the upgrade is not allowed. A request cannot
// upgrade if it offers several protocols or has a body.
func (x *exchange) upgradeProtocol() string {
	h := x.r.Header
	offered := h["Upgrade"]
	if len(offered) != 1 || !upgradeAllowed(offered[0]) || !containsToken(h["Connection"], "upgrade") || x.r.ContentLength != 0 || x.r.ProtoMajor != 1 {
		return ""
	}
	if !strings.EqualFold(offered[0], protocolWebSocket) {
		return offered[0]
	}
	if x.r.Method != http.MethodGet { // RFC 6455 §4.1
		return ""
	}
	return protocolWebSocket
}

const protocolWebSocket = "websocket"

// upgradeAllowed reports whether a tunnel may use the protocol. Protocols that carry
// HTTP are not allowed, because their requests would bypass all policies.
func upgradeAllowed(protocol string) bool {
	name, _, _ := strings.Cut(strings.ToLower(protocol), "/")
	switch name {
	case "", "h2c", "h2", "h3", "http", "https", "tls":
		return false
	}
	return !strings.ContainsAny(name, ", \t")
}
