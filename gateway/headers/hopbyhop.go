package headers

import (
	"net/http"
	"net/textproto"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// hopByHop reports whether a header must not be forwarded. These are the
// connection-specific headers of RFC 9110 §7.6.1 and older standards, and Proxy, which
// would become HTTP_PROXY in a CGI program. name must be in canonical form.
func hopByHop(name string) bool {
	switch name {
	case "Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy", "Proxy-Authorization", "Proxy-Connection",
		"Te", "Trailer", "Transfer-Encoding", "Upgrade", "Http2-Settings":
		return true
	}
	return false
}

// endToEnd reports whether a header is forwarded even if Connection lists it. Otherwise
// a client could have headers removed that identify it or that frame the body.
func endToEnd(name string) bool {
	switch name {
	case "Content-Length", "Host", "Forwarded", "Via", cdnLoop, RequestID, TraceParent, TraceState:
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-") || isInternalHeader(name)
}

// StripHopByHop removes the hop-by-hop headers of a request.
func StripHopByHop(h http.Header) {
	trailers := ContainsToken(h["Te"], "trailers")
	dropConnectionHeaders(h, h["Connection"])
	for name := range h {
		if hopByHop(name) {
			delete(h, name)
		}
	}
	delete(h, "Host") // HTTP/2 allows a Host header in addition to :authority
	if trailers {
		h["Te"] = []string{"trailers"}
	}
}

// CopyEndToEnd copies the headers of a response, except for hop-by-hop ones. Both maps
// then share the value slices.
func CopyEndToEnd(to, from http.Header) {
	var connection []string
	for name, values := range from {
		if !hopByHop(name) {
			to[name] = values
		} else if name == "Connection" {
			connection = values
		}
	}
	dropConnectionHeaders(to, connection)
}

// dropConnectionHeaders removes the headers that the Connection header lists.
func dropConnectionHeaders(h http.Header, connection []string) {
	for _, list := range connection {
		if list == "keep-alive" { // the usual value names a header that is dropped anyway
			continue
		}
		for name := range strings.SplitSeq(list, ",") {
			if name = textproto.CanonicalMIMEHeaderKey(textproto.TrimString(name)); !endToEnd(name) {
				delete(h, name)
			}
		}
	}
}

// ContainsToken reports whether a comma-separated header contains token, ignoring case.
func ContainsToken(lists []string, token string) bool {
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

// AllowedInTrailer reports whether a header may be forwarded as a trailer. Headers that
// affect framing or routing (RFC 9110 §6.5.1) and internal headers may not.
func AllowedInTrailer(name string) bool {
	switch name {
	case "Authorization", "Cache-Control", "Content-Encoding", "Content-Range", "Content-Type", "Expect", "Max-Forwards", "Pragma", "Range", "Set-Cookie":
		return false
	}
	return !hopByHop(name) && !endToEnd(name)
}

// DeclareTrailers sets the Trailer header in h, and returns the number of entries in
// trailer for CopyTrailer.
func DeclareTrailers(h, trailer http.Header) int {
	if len(trailer) == 0 {
		return 0
	}
	names := make([]string, 0, len(trailer))
	for name := range trailer {
		if AllowedInTrailer(name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		h["Trailer"] = []string{strings.Join(names, ", ")}
	}
	return len(trailer)
}

// CopyTrailer adds the trailers to h after the body has been written. If some were not
// declared, net/http requires them to have http.TrailerPrefix.
func CopyTrailer(h, trailer http.Header, announced int) {
	prefix := ""
	if len(trailer) != announced {
		prefix = http.TrailerPrefix
	}
	for name, values := range trailer {
		if AllowedInTrailer(name) {
			h[prefix+name] = values
		}
	}
}

// UpgradeProtocol returns the protocol that the request asks to upgrade to (RFC 9110
// §7.8), or "" if there is none or the upgrade is not allowed. A request cannot
// upgrade if it offers several protocols or has a body.
func UpgradeProtocol(r *http.Request) string {
	h := r.Header
	offered := h["Upgrade"]
	asks := len(offered) == 1 && ContainsToken(h["Connection"], "upgrade")
	if !asks || !upgradeAllowed(offered[0]) || r.ContentLength != 0 || r.ProtoMajor != 1 {
		return ""
	}
	if !strings.EqualFold(offered[0], WebSocket) {
		return offered[0]
	}
	if r.Method != http.MethodGet { // RFC 6455 §4.1
		return ""
	}
	return WebSocket
}

// WebSocket is the result of UpgradeProtocol for a WebSocket.
const WebSocket = "websocket"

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

// CopyTrailingMetadata adds the trailers of a gRPC response to h. It allows more names than
// CopyTrailer does, such as X-Request-Id, because gRPC clients never merge trailers into
// the headers.
func CopyTrailingMetadata(h, trailer http.Header) {
	for name, values := range trailer {
		if !hopByHop(name) && httpguts.ValidTrailerHeader(name) { // net/http does not send the others
			h[http.TrailerPrefix+name] = values
		}
	}
}
