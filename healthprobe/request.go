package healthprobe

import (
	"net/http"
	"net/url"
)

// defaultAgent is the User-Agent of probes.
const defaultAgent = "Meridian"

// Request holds the parts of an HTTP or gRPC probe by which a gateway recognizes it. It leaves out
// the sender's address and most headers, which NAT and load balancers change.
type Request struct {
	Method, Host, URI string

	marked                bool // has headerProbe
	cookie, authorization bool
}

// RequestOf describes a request that a gateway has received. ok is false if it cannot be a probe.
func RequestOf(r *http.Request) (_ Request, ok bool) {
	fromProber := r.Header[headerProbe] != nil || r.UserAgent() == defaultAgent
	hasBody := r.ContentLength != 0 && r.Method != http.MethodPost
	if !fromProber || hasBody || r.Header["Upgrade"] != nil {
		return Request{}, false
	}
	return describeRequest(r.Method, r.Host, r.URL, r.Header), true
}

// Requests describes the HTTP and gRPC requests of a probe.
func (t Target) Requests() (out []Request) {
	for _, part := range t.Parts() {
		c := &part.Check
		method, path := http.MethodGet, c.Path
		if c.Protocol.Takes(SettingGRPC) {
			method, path = http.MethodPost, grpcHealthPath
		} else if c.Head {
			method = http.MethodHead
		}
		if u, err := url.ParseRequestURI(path); err == nil { // other protocols have no path
			out = append(out, describeRequest(method, part.hostHeader(), u, c.header()))
		}
	}
	return out
}

func describeRequest(method, host string, u *url.URL, h http.Header) Request {
	return Request{
		Method: method, Host: hostOnly(host), URI: u.RequestURI(),
		marked: h[headerProbe] != nil, cookie: h["Cookie"] != nil, authorization: h["Authorization"] != nil,
	}
}
