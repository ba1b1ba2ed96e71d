package gateway

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/textproto"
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

// hopByHop reports whether a field belongs to one connection only (RFC 9110
// §7.6.1 and older standards) or must not reach a backend: Proxy would become a
// CGI program's HTTP_PROXY. name is in canonical form.
func hopByHop(name string) bool {
	switch name {
	case "Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy", "Proxy-Authorization", "Proxy-Connection",
		"Te", "Trailer", "Transfer-Encoding", "Upgrade", "Http2-Settings":
		return true
	}
	return false
}

// endToEnd reports whether a field is kept even if Connection names it: fields
// about the client and the framing of the body are for all recipients.
func endToEnd(name string) bool {
	switch name {
	case "Content-Length", "Host", "Forwarded", "Via", headerRequestID, headerTraceParent, headerTraceState:
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-") || isOurs(name)
}

// stripHops removes the fields of a request that are for this hop only.
func stripHops(h http.Header) {
	trailers := namesToken(h["Te"], "trailers")
	dropNamed(h, h["Connection"])
	for name := range h {
		if hopByHop(name) {
			delete(h, name)
		}
	}
	delete(h, "Host") // HTTP/2 allows one besides :authority
	if trailers {
		h["Te"] = []string{"trailers"}
	}
}

// copyEndToEnd copies the fields of a response that are for the client. The
// values are shared.
func copyEndToEnd(to, from http.Header) {
	for name, values := range from {
		if !hopByHop(name) {
			to[name] = values
		}
	}
	dropNamed(to, from["Connection"])
}

// dropNamed removes the fields that Connection names.
func dropNamed(h http.Header, connection []string) {
	for _, list := range connection {
		for name := range strings.SplitSeq(list, ",") {
			if name = textproto.CanonicalMIMEHeaderKey(textproto.TrimString(name)); !endToEnd(name) {
				delete(h, name)
			}
		}
	}
}

// namesToken reports whether a list field holds a token, ignoring case.
func namesToken(lists []string, token string) bool {
	for _, list := range lists {
		for element := range strings.SplitSeq(list, ",") {
			element, _, _ = strings.Cut(element, ";")
			if strings.EqualFold(textproto.TrimString(element), token) {
				return true
			}
		}
	}
	return false
}

// trailing reports whether a field is allowed in a trailer: not if it concerns
// framing or routing (RFC 9110 §6.5.1), or if it is one of ours.
func trailing(name string) bool {
	switch name {
	case "Authorization", "Cache-Control", "Content-Encoding", "Content-Range", "Content-Type", "Expect", "Max-Forwards", "Pragma", "Range", "Set-Cookie":
		return false
	}
	return !hopByHop(name) && !endToEnd(name)
}

// announce lists the trailers that are declared before the body, and returns
// their number.
func announce(h, trailer http.Header) int {
	if len(trailer) == 0 {
		return 0
	}
	names := make([]string, 0, len(trailer))
	for name := range trailer {
		if trailing(name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		h["Trailer"] = []string{strings.Join(names, ", ")}
	}
	return len(trailer)
}

// copyTrailer adds trailers to a header after the body has been written.
// Undeclared ones need net/http's prefix.
func copyTrailer(h, trailer http.Header, announced int) {
	prefix := ""
	if len(trailer) != announced {
		prefix = http.TrailerPrefix
	}
	for name, values := range trailer {
		if trailing(name) {
			h[prefix+name] = values
		}
	}
}

// maxPasses is how often a request may pass this gateway. An API that calls
// another one of the same gateway is not a loop.
const maxPasses = 3

// maxHops limits the gateways and proxies that a request may have passed.
const maxHops = 64

// via writes and reads Via (RFC 9110 §7.6.3). Our pseudonym is constant and
// does not reveal the name of the node.
type via struct {
	name string
	ours map[string][]string // by protocol, for messages without a Via so far; shared, so its capacity leaves no room to append
}

func newVia(node, location string) via {
	sum := sha256.Sum256([]byte(location + "/" + node))
	if node == "" {
		_, _ = rand.Read(sum[:]) // never fails
	}
	v := via{name: "meridian-" + hex.EncodeToString(sum[:6]), ours: map[string][]string{}}
	for _, protocol := range []string{"1.0", "1.1", "2.0"} {
		v.ours[protocol] = []string{protocol + " " + v.name}
	}
	return v
}

// after returns the Via of a message with this gateway appended.
func (v *via) after(prior []string, protocol string) []string {
	ours := v.ours[protocol]
	if len(prior) == 0 {
		return ours
	}
	return append(append(make([]string, 0, len(prior)+1), prior...), ours[0])
}

// loops reports whether a request has passed this gateway or others too often.
func (v *via) loops(h http.Header) bool {
	passes, hops := 0, 0
	for _, list := range h["Via"] {
		passes += strings.Count(list, v.name)
		hops += 1 + strings.Count(list, ",")
	}
	return passes >= maxPasses || hops > maxHops
}

// loop refuses a request that is in a loop.
func (x *exchange) loop() bool { return x.g.via.loops(x.r.Header) && x.refuse(ReasonLoop) }
