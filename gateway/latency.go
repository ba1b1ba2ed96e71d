package gateway

import (
	"net/http"
	"net/netip"
	"strings"

	"meridian/gateway/sampling"
	"meridian/gateway/stats"
)

// sampleRTT measures the client's round-trip time if a sample is due. Requests for the status paths never
// get here, so they are neither measured nor counted as skipped.
func (x *exchange) sampleRTT() bool {
	x.conn.Sample(x.start, x.skipReason)
	return false
}

// skipReason reports whether, and why, the connection's round-trip time would not be
// that of a real client.
func (x *exchange) skipReason() (reason sampling.Reason, skip bool) {
	switch {
	case x.arrival.Relayed:
		return sampling.Relay, true
	case isHealthProbe(x.in):
		return sampling.Probe, true
	}
	return sampling.Proxy, x.proxied()
}

// proxied reports whether a request comes from a trusted proxy or through the PROXY
// protocol, or has a header that proxies add.
// A load balancer that passes TCP through and preserves the client's address is not a proxy in this sense,
// and does not affect measuring.
func (x *exchange) proxied() bool {
	marked := x.present.Via || x.present.Forwarding
	return marked || x.conn.Trusted || x.conn.BehindBalancer()
}

// isHealthProbe recognizes Meridian's own health probes, and those of common load
// balancers and orchestrators, on paths other than the status paths.
func isHealthProbe(r *http.Request) bool {
	agent := r.UserAgent()
	for _, prefix := range [...]string{
		"ELB-HealthChecker", "Amazon-Route53-Health-Check", "GoogleHC", "kube-probe", "Envoy/HC", "Consul Health Check",
		"Azure Traffic Manager", "Edge Health Probe", "Load Balancer Agent",
	} {
		if strings.HasPrefix(agent, prefix) {
			return true
		}
	}
	return agent == "Meridian" || r.URL.Path == "/grpc.health.v1.Health/Check"
}

// The beacon's paths. They are reserved on all hosts while the beacon is enabled.
const (
	BeaconScriptPath = "/.meridian/beacon.js" // the script that web pages include
	BeaconPingPath   = "/.meridian/ping"      // the URL that the script fetches from each location
)

// Beacon provides the script that makes browsers connect to every location, so that
// their latency can be measured. Its methods are called concurrently and must not
// block.
type Beacon interface {
	Enabled() bool
	Script(Visitor) []byte
}

// Visitor describes a request for the beacon's script.
type Visitor struct {
	Client netip.Addr
	Direct bool // Client is the socket's peer address, and the request shows no sign of a proxy

	// HasCertificate reports whether this gateway has a certificate for a host name.
	HasCertificate func(host string) bool
}

// ServesBeacon reports whether path belongs to the beacon, in which case the gateway
// responds to it directly.
func (g *Gateway) ServesBeacon(path string) bool {
	return (path == BeaconScriptPath || path == BeaconPingPath) && g.opts.Beacon != nil && g.opts.Beacon.Enabled()
}

// serveBeacon responds to the beacon's paths, even if the location is disabled. The
// connection has already been sampled, so a ping needs no further work. These requests are never relayed,
// and do not count as traffic for safe to stop, drills or autoscaling.
func (x *exchange) serveBeacon() bool {
	if !x.g.ServesBeacon(x.r.URL.Path) {
		return false
	}
	x.outcome = stats.OutcomeBeacon
	h := x.w.Header()
	h.Set("Cache-Control", "private, no-store") // the script is specific to this client
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cross-Origin-Resource-Policy", "cross-origin")
	switch {
	case !x.requireMethod(http.MethodGet, http.MethodHead):
	case x.r.URL.Path == BeaconPingPath:
		x.closeConn = true // a new sample requires the next ping to use a new connection
		x.w.WriteHeader(http.StatusNoContent)
	default:
		x.w.send(http.StatusOK, x.g.opts.Beacon.Script(x.visitor()), "text/javascript; charset=utf-8")
	}
	return true
}

func (x *exchange) visitor() Visitor {
	if x.conn.Trusted {
		x.applyProxyHeaders()
	}
	return Visitor{Client: x.arrival.Client.Addr(), Direct: !x.arrival.Relayed && !x.proxied(), HasCertificate: x.g.certs.Has}
}
