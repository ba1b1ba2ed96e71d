package healthprobe

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// defaultAgent is the User-Agent of probes.
const defaultAgent = "Meridian"

// Request holds the parts of an HTTP or gRPC probe by which a gateway recognizes it. It leaves out
// the sender's address and most headers, which NAT and load balancers change.
type Request struct {
	Method, Host, URI string

	agent       string // the User-Agent, if it lacks headerProbe
	marked      bool   // has headerProbe
	credentials string // the names of the headers that may identify a user
}

// RequestOf describes a request that a gateway has received. ok is false if it cannot be a probe.
func RequestOf(r *http.Request) (_ Request, ok bool) {
	if r.ContentLength != 0 && r.Method != http.MethodPost || r.Header["Upgrade"] != nil {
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
			h := c.header()
			h.Set("User-Agent", cmp.Or(h.Get("User-Agent"), defaultAgent))
			out = append(out, describeRequest(method, part.hostHeader(), u, h))
		}
	}
	return out
}

func describeRequest(method, host string, u *url.URL, h http.Header) Request {
	out := Request{Method: method, Host: strings.ToLower(hostOnly(host)), URI: u.RequestURI(), marked: h[headerProbe] != nil}
	if !out.marked {
		out.agent = h.Get("User-Agent")
	}
	var names []string
	for name := range h {
		isKey := strings.HasSuffix(name, "Subscription-Key") || strings.HasSuffix(name, "Api-Key")
		if isKey || name == "Cookie" || name == "Authorization" { // load balancers add other secrets
			names = append(names, name)
		}
	}
	slices.Sort(names)
	out.credentials = strings.Join(names, " ")
	return out
}
