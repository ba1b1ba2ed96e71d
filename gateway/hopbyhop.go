package gateway

import (
	"net/http"
	"net/textproto"
	"strings"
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
	case "Content-Length", "Host", "Forwarded", "Via", headerRequestID, headerTraceParent, headerTraceState:
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-") || isInternalHeader(name)
}

// stripHopByHop removes the hop-by-hop headers of a request.
func stripHopByHop(h http.Header) {
	trailers := containsToken(h["Te"], "trailers")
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

// copyEndToEnd copies the headers of a response, except for hop-by-hop ones. Both maps
// then share the value slices.
func copyEndToEnd(to, from http.Header) {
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

// containsToken reports whether a comma-separated header contains token, ignoring case.
func containsToken(lists []string, token string) bool {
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

// allowedInTrailer reports whether a header may be forwarded as a trailer. Headers that
// affect framing or routing (RFC 9110 §6.5.1) and internal headers may not.
func allowedInTrailer(name string) bool {
	switch name {
	case "Authorization", "Cache-Control", "Content-Encoding", "Content-Range", "Content-Type", "Expect", "Max-Forwards", "Pragma", "Range", "Set-Cookie":
		return false
	}
	return !hopByHop(name) && !endToEnd(name)
}

// declareTrailers sets the Trailer header in h, and returns the number of entries in
// trailer for copyTrailer.
func declareTrailers(h, trailer http.Header) int {
	if len(trailer) == 0 {
		return 0
	}
	names := make([]string, 0, len(trailer))
	for name := range trailer {
		if allowedInTrailer(name) {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		h["Trailer"] = []string{strings.Join(names, ", ")}
	}
	return len(trailer)
}

// copyTrailer adds the trailers to h after the body has been written. If some were not
// declared, net/http requires them to have http.TrailerPrefix.
func copyTrailer(h, trailer http.Header, announced int) {
	prefix := ""
	if len(trailer) != announced {
		prefix = http.TrailerPrefix
	}
	for name, values := range trailer {
		if allowedInTrailer(name) {
			h[prefix+name] = values
		}
	}
}
