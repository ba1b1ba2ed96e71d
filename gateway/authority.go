package gateway

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// validateTarget refuses a request whose target or host is malformed. net/http accepts
// any scheme and almost any characters in Host, and a backend might parse such a
// request as being for a different host.
func (x *exchange) validateTarget() bool {
	x.closeConn = x.mayBeAmbiguous()
	return !(isAuthority(x.r.Host) && isTarget(x.r.Method, x.r.URL)) && x.refuse(ReasonBadRequest)
}

// isTarget reports whether u is a request target in origin form, or in absolute form
// with an HTTP scheme (RFC 9112 §3.2). CONNECT targets are not checked.
func isTarget(method string, u *url.URL) bool {
	switch {
	case method == http.MethodConnect:
		return true
	case u.Scheme == "":
		return strings.HasPrefix(u.Path, "/")
	}
	web := u.Scheme == "http" || u.Scheme == "https"
	return web && u.Host != "" && u.User == nil && u.Opaque == "" && (u.Path == "" || u.Path[0] == '/')
}

// isAuthority reports whether text is a host name or IP address with an optional port
// (RFC 9110 §4.2.1). It rejects characters that are invalid in names or that separate
// lists. It accepts the empty string, because some clients send no Host.
func isAuthority(text string) bool {
	if strings.HasPrefix(text, "[") {
		return isIPv6Literal(text[1:])
	}
	for i := range len(text) {
		switch c := text[i]; {
		case isHostChar(c):
		case c == ':' && i > 0:
			return isPort(text[i+1:])
		default:
			return false
		}
	}
	return true
}

// isIPv6Literal reports whether text, which follows an opening bracket, is an IPv6
// address, a closing bracket and an optional port.
func isIPv6Literal(text string) bool {
	inside, rest, closed := strings.Cut(text, "]")
	a, err := netip.ParseAddr(inside)
	return closed && err == nil && a.Is6() && a.Zone() == "" && (rest == "" || rest[0] == ':' && isPort(rest[1:]))
}

func isHostChar(c byte) bool {
	return 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || 'A' <= c && c <= 'Z' || c == '.' || c == '-' || c == '_'
}

// isPort reports whether text is a valid port. An empty port is valid and means the
// scheme's default.
func isPort(text string) bool {
	if text == "" {
		return true
	}
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0 && len(text) <= 5 && text[0] != '+'
}

// mayBeAmbiguous reports whether a proxy in front of the gateway could disagree about
// where the request ends, which would allow request smuggling.
//
// The connection must be closed after a request that has both Content-Length and
// Transfer-Encoding, and after an HTTP/1.0 request with Transfer-Encoding (RFC 9112
// §6.1 and §6.3). net/http hides whether a request had these headers, so every
// proxied request that could have had them is treated as ambiguous.
func (x *exchange) mayBeAmbiguous() bool {
	r := x.in
	if r.ProtoMajor != 1 || r.ProtoMinor > 0 && len(r.TransferEncoding) == 0 || x.arrival.Relayed {
		return false
	}
	return x.conn.trusted || r.Header["Via"] != nil || r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
}

// HostOf normalizes a Host header to the form that a Router expects: lower case,
// without port, brackets or trailing dot.
func HostOf(host string) string {
	if strings.IndexByte(host, ':') >= 0 {
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	return strings.ToLower(strings.TrimSuffix(host, "."))
}
