package gateway

import (
	"net/http"
	"strings"
)

// Fields set on each request; the exchange reuses the memory of their values.
const (
	fieldFor = iota
	fieldProto
	fieldHost
	fieldForwarded
	fieldID
	fieldTrace
	fieldAgent
	fieldRelay
	fieldUpgrade
	fieldConnection
	reusedFields
)

// setField sets a field to one value, in memory of the exchange. name is in
// canonical form.
func (x *exchange) setField(h http.Header, at int, name, value string) {
	x.fieldValues[at] = value
	h[name] = x.fieldValues[at : at+1 : at+1]
}

// prepare turns the incoming request into the outgoing one, in place.
func (x *exchange) prepare(scheme, host string) {
	h := x.r.Header
	upgrade := x.upgrade()
	stripHops(h)
	if upgrade != "" {
		x.setField(h, fieldConnection, "Connection", "Upgrade")
		x.setField(h, fieldUpgrade, "Upgrade", upgrade)
	}
	if _, present := h["User-Agent"]; !present {
		x.setField(h, fieldAgent, "User-Agent", "") // keeps transports from adding their own
	}
	x.r.URL.Scheme, x.r.URL.Host = scheme, host
	x.setOrigin(h)
	h["Via"] = x.g.via.after(h["Via"], protocolOf(x.in.ProtoMajor, x.in.ProtoMinor))
	x.setField(h, fieldID, headerRequestID, x.arrival.ID)
	if x.trace != "" {
		x.setField(h, fieldTrace, headerTraceParent, x.trace)
	}
}

// upgrade returns the protocol that a request asks to upgrade to; "" if there
// is none or it is not allowed (RFC 9110 §7.8). An offer of several protocols
// is removed, and a request with a body cannot upgrade.
func (x *exchange) upgrade() string {
	h := x.r.Header
	asked := h["Upgrade"]
	if len(asked) != 1 || !passes(asked[0]) || !namesToken(h["Connection"], "upgrade") || x.r.ContentLength != 0 || x.r.ProtoMajor != 1 {
		return ""
	}
	if !strings.EqualFold(asked[0], protocolWebSocket) {
		return asked[0]
	}
	if x.r.Method != http.MethodGet { // RFC 6455 §4.1
		return ""
	}
	return protocolWebSocket
}

const protocolWebSocket = "websocket"

// passes reports whether a tunnel of this protocol is allowed. A protocol that
// carries or hides HTTP would bypass everything that inspects requests.
func passes(protocol string) bool {
	name, _, _ := strings.Cut(strings.ToLower(protocol), "/")
	switch name {
	case "", "h2c", "h2", "h3", "http", "https", "tls":
		return false
	}
	return !strings.ContainsAny(name, ", \t")
}

func protocolOf(major, minor int) string {
	switch {
	case major == 2:
		return "2.0"
	case minor == 0:
		return "1.0"
	}
	return "1.1"
}
