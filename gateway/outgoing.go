package gateway

import (
	"net/http"

	"meridian/gateway/headers"
)

// Indexes into exchange.headerValues, one for each header that the gateway sets on
// outgoing requests.
const (
	slotForwardedFor = iota
	slotForwardedProto
	slotForwardedHost
	slotForwarded
	slotRequestID
	slotUserAgent
	slotRelay
	slotUpgrade
	slotConnection
	numHeaderSlots
)

// setHeader sets a header to a single value without allocating, by storing the value in
// the given slot of the exchange. name must be in canonical form.
func (x *exchange) setHeader(h http.Header, slot int, name, value string) {
	x.headerValues[slot] = value
	h[name] = x.headerValues[slot : slot+1 : slot+1]
}

// prepareOutgoing sets the URL and rewrites the headers of the outgoing request, in
// place.
func (x *exchange) prepareOutgoing(scheme, host string) {
	h := x.r.Header
	upgrade := ""
	if x.present.HopByHop {
		upgrade = headers.UpgradeProtocol(x.r)
		headers.StripHopByHop(h)
	}
	if upgrade != "" {
		x.setHeader(h, slotConnection, "Connection", "Upgrade")
		x.setHeader(h, slotUpgrade, "Upgrade", upgrade)
	}
	if _, present := h["User-Agent"]; !present {
		x.setHeader(h, slotUserAgent, "User-Agent", "") // stops transports from adding their default
	}
	x.r.URL.Scheme, x.r.URL.Host = scheme, host
	x.setForwardedHeaders(h)
	keepFraming(x.r)
	if !x.arrival.Relayed { // every loop includes a gateway that receives the request as a client's
		x.g.loops.Mark(h)
	}
	if x.foreignID == "" {
		x.setHeader(h, slotRequestID, headers.RequestID, x.arrival.ID)
	}
}

// keepFraming makes an HTTP/1.1 transport send what it would otherwise drop: the trailers of an HTTP/2
// request with a length, and the Content-Length and Expect headers of an empty request, which may be signed.
func keepFraming(r *http.Request) {
	switch {
	case len(r.Trailer) > 0:
		r.TransferEncoding = []string{"chunked"}
	case r.Body == http.NoBody && (r.Header["Content-Length"] != nil || r.Header["Expect"] != nil):
		r.TransferEncoding = []string{"identity"}
	}
}

// setForwardedHeaders sets the forwarding headers of the outgoing request. A relayed
// request keeps those that the relaying peer has set.
func (x *exchange) setForwardedHeaders(h http.Header) {
	if x.arrival.Relayed && len(h["X-Forwarded-For"]) > 0 {
		return
	}
	o, host := x.proxies, x.r.Host
	var address, element string
	switch {
	case o != nil:
		host = o.Host
		address, element = o.Format()
	case x.arrival.Relayed:
		address = x.arrival.Client.Addr().String()
		element = headers.ForwardedElement(x.arrival.Client.Addr(), host, x.arrival.Scheme)
	default:
		address, element = x.conn.Address, x.conn.ForwardedElement(host, x.arrival.Scheme)
	}
	x.setHeader(h, slotForwardedFor, "X-Forwarded-For", address)
	x.setHeader(h, slotForwardedProto, "X-Forwarded-Proto", x.arrival.Scheme)
	x.setHeader(h, slotForwardedHost, "X-Forwarded-Host", host)
	x.setHeader(h, slotForwarded, "Forwarded", element)
}
