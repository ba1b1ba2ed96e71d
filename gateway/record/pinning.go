package record

import (
	"net/http"
	"net/netip"
	"strings"
)

// ConnID identifies a client connection in the cluster. The zero value means that the
// connection is unknown.
type ConnID struct {
	Node   string // node that the client is connected to; empty for this node
	Number uint64 // random, and never 0
}

// Client identifies the sender of a request. A pinned backend connection serves only
// requests with the same Client.
type Client struct {
	Conn ConnID
	Addr netip.AddrPort // distinguishes the clients that share a trusted proxy's connection
}

// HasConnectionAuth reports whether the request headers h carry credentials that
// authenticate the whole connection rather than one request (RFC 4559 §6).
func HasConnectionAuth(h http.Header) bool {
	return hasConnectionScheme(h["Authorization"]) || hasConnectionScheme(h["Proxy-Authorization"])
}

// hasConnectionScheme is deliberately lenient, because a false positive only costs a
// connection, whereas a false negative lets one client act as another. It looks at every
// list element, since policies join repeated headers with commas, and it compares only
// prefixes, since some servers do.
func hasConnectionScheme(values []string) bool {
	for _, value := range values {
		for element := range strings.SplitSeq(value, ",") {
			element = strings.TrimLeft(element, " \t\"")
			for _, scheme := range [...]string{"NTLM", "Nego", "Kerberos", "PKU2U", "CredSSP", "GSS"} {
				if len(element) >= len(scheme) && strings.EqualFold(element[:len(scheme)], scheme) {
					return true
				}
			}
		}
	}
	return false
}
