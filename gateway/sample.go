package gateway

import (
	"net/http"
	"strings"
	"time"

	"meridian/gateway/sampling"
)

// sampleRTT measures the client's round-trip time on the first request of a connection,
// and again whenever a sample is due.
func (x *exchange) sampleRTT() bool {
	c, sink := x.conn, x.g.opts.Samples
	if !c.schedule.Due(sink, x.start.Sub(c.opened)) {
		return false
	}
	reason, skip := x.skipReason()
	c.sampled.Store(!skip)
	if skip {
		sink.Skip(reason)
	} else {
		sampling.Take(sink, c.client.Addr(), c.Conn)
	}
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
func (x *exchange) proxied() bool {
	marked := x.present.Via || x.present.Forwarding || x.in.Header["Cdn-Loop"] != nil
	return marked || x.conn.trusted || x.conn.behindBalancer()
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

// resample measures the round-trip time of a connection that is active without new
// requests, such as a WebSocket or a gRPC stream.
func (c *conn) resample(age time.Duration) {
	if c.sampled.Load() && c.schedule.Due(c.listener.samples, age) {
		sampling.Take(c.listener.samples, c.client.Addr(), c.Conn)
	}
}
