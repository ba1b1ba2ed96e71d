package headers

import (
	"net/http"
	"net/textproto"
	"slices"
	"strings"
)

// internalPrefix begins the headers that only gateways may set.
const internalPrefix = "Meridian-"

// Present says which kinds of header a request has. Most requests have none of them, so one
// pass over the names replaces many lookups.
type Present struct {
	Internal   bool // Meridian-*
	Forwarding bool // headers in which proxies describe the client
	HopByHop   bool // headers that StripHopByHop removes
	IDs        bool // a request ID or trace context
	Via        bool // Via or CDN-Loop
}

// Scan returns the kinds of header in h.
func Scan(h http.Header) (p Present) {
	for name := range h {
		switch {
		case name == "Via", name == cdnLoop:
			p.Via = true
		case name == RequestID, name == TraceParent:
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

// StripSpoofable removes the headers with which a client could misrepresent itself.
// listed holds the headers that the operator's proxies set. Those in vouched are kept, because
// such a proxy has sent them.
func StripSpoofable(h http.Header, listed, vouched []string) {
	StripListed(h, listed, vouched)
	for name := range h {
		describesClient := isForwardingHeader(name) || isIdentityHeader(name)
		if isInternalHeader(name) || describesClient && !slices.Contains(vouched, name) {
			delete(h, name)
		}
	}
}

// StripListed removes all spellings of the listed headers, except for those in vouched. It keeps
// forwarding headers, because those of a relayed request were set or checked by the first gateway.
func StripListed(h http.Header, listed, vouched []string) {
	if len(listed) == 0 {
		return
	}
	for name := range h {
		if slices.Contains(listed, withHyphens(name)) && !slices.Contains(vouched, name) && !isForwardingHeader(name) {
			delete(h, name)
		}
	}
}

// withHyphens replaces the underscores in a canonical name, which some backends treat as hyphens.
func withHyphens(name string) string {
	if strings.IndexByte(name, '_') < 0 {
		return name
	}
	return textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name, "_", "-"))
}

// StripInternal removes the headers that only gateways may set.
func StripInternal(h http.Header) {
	for name := range h {
		if isInternalHeader(name) {
			delete(h, name)
		}
	}
}

func isInternalHeader(name string) bool {
	const n = len(internalPrefix)
	return len(name) >= n && (name[0] == 'M' || name[0] == 'm') && strings.EqualFold(name[:n-1], internalPrefix[:n-1]) &&
		(name[n-1] == '-' || name[n-1] == '_')
}

// isIdentityHeader reports whether name is one of the non-standard headers in which
// proxies pass on the client's address, certificate or original URL. Backends tend to
// trust these headers. It also matches spellings with underscores.
func isIdentityHeader(name string) bool {
	switch withHyphens(name) {
	case "X-Real-Ip", "X-Client-Ip", "Client-Ip", "True-Client-Ip", "X-Cluster-Client-Ip", "X-Remote-Ip", "X-Remote-Addr",
		"X-Originating-Ip",
		"X-Original-Forwarded-For", "X-Proxyuser-Ip", "X-Envoy-External-Address", "X-Appengine-User-Ip", "Fastly-Client-Ip",
		"Fly-Client-Ip",
		"Cf-Connecting-Ip", "Cf-Connecting-Ipv6", "Cf-Pseudo-Ipv4", "X-Azure-Clientip", "X-Azure-Socketip":
		return true
	case "X-Original-Host", "X-Original-Url", "X-Rewrite-Url":
		return true
	case "Client-Cert", "Client-Cert-Chain", "X-Arr-Clientcert", "X-Client-Cert", "X-Ssl-Client-Cert", "X-Ssl-Client-Verify",
		"X-Ssl-Client-Dn", "X-Ssl-Client-S-Dn":
		return true
	}
	return false
}

// isForwardingHeader reports whether name is Forwarded or X-Forwarded-*, including
// spellings with underscores, which some backends treat as equivalent.
func isForwardingHeader(name string) bool {
	const prefix = "X-Forwarded-"
	if len(name) < len("Forwarded") || name[0] != 'X' && name[0] != 'F' {
		return false
	}
	if name[0] == 'F' {
		return name == "Forwarded"
	}
	if len(name) < len(prefix) || name[1] != '-' && name[1] != '_' || name[11] != '-' && name[11] != '_' {
		return false
	}
	return strings.EqualFold(name[2:11], "Forwarded")
}
