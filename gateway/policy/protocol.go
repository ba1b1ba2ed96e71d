package policy

import (
	"net/http"
	"slices"
	"strings"
)

// Foreign returns the protocol of a request if the API does not accept it, and ""
// otherwise. protocols lists the accepted protocols (http, https, ws, wss); an empty
// list accepts all. scheme is the scheme that the client used.
func Foreign(protocols []string, scheme string, h http.Header) string {
	if len(protocols) == 0 {
		return ""
	}
	if over := protocolOf(scheme, h); !slices.Contains(protocols, over) {
		return over
	}
	return ""
}

// protocolOf returns the protocol of a request. A WebSocket begins as an HTTP
// request (RFC 6455 §4.1) and counts as ws or wss from then on.
func protocolOf(scheme string, h http.Header) string {
	secure := strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "wss")
	opens := strings.HasPrefix(strings.ToLower(scheme), "ws") || strings.Contains(strings.ToLower(strings.Join(h["Upgrade"], ",")), "websocket")
	switch {
	case opens && secure:
		return "wss"
	case opens:
		return "ws"
	case secure:
		return "https"
	}
	return "http"
}

// ForeignText returns the message for a request over a protocol that its API
// does not accept.
func ForeignText(protocols []string, over string) string {
	return "the API accepts " + strings.Join(protocols, ", ") + ", not " + over
}
