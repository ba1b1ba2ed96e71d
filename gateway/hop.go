package gateway

import (
	"net/http"
	"net/textproto"
	"strings"
)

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
