package headers

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// IsTarget reports whether u is a request target in origin form, or in absolute form
// with an HTTP scheme (RFC 9112 §3.2). CONNECT targets are not checked.
func IsTarget(method string, u *url.URL) bool {
	switch {
	case method == http.MethodConnect:
		return true
	case u.Scheme == "":
		return strings.HasPrefix(u.Path, "/")
	}
	web := u.Scheme == "http" || u.Scheme == "https"
	return web && u.Host != "" && u.User == nil && u.Opaque == "" && (u.Path == "" || u.Path[0] == '/')
}

// IsAuthority reports whether text is a host name or IP address with an optional port
// (RFC 9110 §4.2.1). It rejects characters that are invalid in names or that separate
// lists. It accepts the empty string, because some clients send no Host.
func IsAuthority(text string) bool {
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

// HostOf normalizes a Host header to the form that a Router expects: lower case,
// without port, brackets or trailing dots. It must remove as much as the pipeline does to select an API,
// or a request could reach that API without the client certificate that its host requires.
func HostOf(host string) string {
	if strings.IndexByte(host, ':') >= 0 {
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h
		}
	}
	host = strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")
	return strings.ToLower(strings.TrimRight(host, "."))
}
