package gateway

import (
	"net"
	"net/http"

	"meridian/gateway/disposition"
	"meridian/gateway/headers"
	"meridian/gateway/mtls"
)

// probeDirect is the value of headerProbe with which a health check tests a location that is out of service.
const probeDirect = "direct"

// Direct describes a direct name, which tests one service in one location.
type Direct struct {
	Host   string // the host name that the service's clients use
	Listed bool   // an API serves the direct name itself, so requests keep it
}

// directOf returns the meaning of a host, if it is a direct name.
func (g *Gateway) directOf(host string) (Direct, bool) {
	if g.opts.DirectOf == nil {
		return Direct{}, false
	}
	return g.opts.DirectOf(host)
}

// AsOrdinary returns a request for a direct name as the service's clients would send it, and other
// requests unchanged.
func (g *Gateway) AsOrdinary(r *http.Request) *http.Request {
	d, ok := g.directOf(headers.HostOf(r.Host))
	if !ok || d.Listed {
		return r
	}
	out := new(*r)
	out.Host = withHostname(r.Host, d.Host)
	return out
}

// withHostname replaces the name in a Host header, and keeps its port.
func withHostname(authority, name string) string {
	if _, port, err := net.SplitHostPort(authority); err == nil {
		return net.JoinHostPort(name, port)
	}
	return name
}

// findDirect recognizes a request for a direct name. APIs, policies and backends then see the service's usual
// host. Routing and statistics use x.arrival.Host, so that a test is no evidence about the service.
func (x *exchange) findDirect() bool {
	if _, x.record.Direct = x.g.directOf(x.arrival.Host); x.record.Direct {
		x.r = x.g.AsOrdinary(x.r)
	}
	return false
}

// routeDirectProbe routes a health check like a request for a direct name, if it has asked for that. It keeps its
// Host header, and gateway.direct.allow does not apply to it.
func (x *exchange) routeDirectProbe() bool {
	if !x.probesDirect || x.g.opts.DirectNameOf == nil {
		return false
	}
	name := x.g.opts.DirectNameOf(x.arrival.Host)
	if name == "" {
		return false
	}
	x.arrival.Host, x.record.Direct, x.route.Decision = name, true, disposition.Decide(disposition.Direct, nil)
	return true
}

// ActivityHost returns the host to pass to WithActivity for a request. A direct name lets a request reach a
// standby only if it cannot change any data.
func (g *Gateway) ActivityHost(r *http.Request, host string) string {
	d, ok := g.directOf(host)
	if !ok || isReadOnly(r) {
		return host
	}
	return d.Host
}

func isReadOnly(r *http.Request) bool {
	isSafe := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	return isSafe && r.Header["Upgrade"] == nil
}

// clientCertificateMode returns the mode of a host. A direct name is at least as strict as its service.
func (g *Gateway) clientCertificateMode(config *mtls.Config, host string) mtls.Mode {
	if config == nil {
		return mtls.None
	}
	if d, ok := g.directOf(host); ok {
		return max(config.ModeOf(host), config.ModeOf(d.Host))
	}
	return config.ModeOf(host)
}
