package gateway

import "meridian/gateway/headers"

// validateTarget refuses a request whose target or host is malformed. net/http accepts
// any scheme and almost any characters in Host, and a backend might parse such a
// request as being for a different host.
func (x *exchange) validateTarget() bool {
	x.closeConn = x.mayBeAmbiguous()
	return !(headers.IsAuthority(x.in.Host) && headers.IsTarget(x.r.Method, x.r.URL)) && x.refuse(ReasonBadRequest)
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
	return x.conn.Trusted || r.Header["Via"] != nil || r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil
}

// requireProxyHeader refuses a request whose connection should have begun with a PROXY
// protocol header. It runs after serveStatus, because the health probes of other nodes
// and of orchestrators connect directly.
func (x *exchange) requireProxyHeader() bool {
	if !x.conn.StatusOnly {
		return false
	}
	x.closeConn = true
	return x.refuse(ReasonProxyHeader)
}

// checkMisdirected refuses a request whose host has a different certificate than the
// one that the connection was opened with. An HTTP/2 client then retries it on a new
// connection (RFC 9110 §7.4).
func (x *exchange) checkMisdirected() bool {
	return x.r.TLS != nil && x.g.certs.Misdirected(x.r.TLS.ServerName, x.arrival.Host) && x.refuse(ReasonMisdirected)
}

// checkLoop refuses a request that is caught in a forwarding loop.
func (x *exchange) checkLoop() bool {
	return x.present.Via && x.g.loops.IsLoop(x.r.Header) && x.refuse(ReasonLoop)
}
