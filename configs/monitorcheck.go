package configs

import (
	"net/url"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/healthprobe"
)

// checkMonitorConfigs validates the health checks of a profile and its endpoints.
func (c *compiler) checkMonitorConfigs(d *ProfileDocument, gateway bool, p *path) {
	at := p.key("monitorConfig")
	if m := d.MonitorConfig; m != nil {
		c.checkMonitorConfig(m, gateway, !d.probesTargets(), at)
		if m.Host != "" {
			c.r.fail(at.key("host"), "%s would give all endpoints the same health; set host in the monitorConfig of an endpoint, or send a Host header with customHeaders", quote(m.Host))
		}
	}
	for i := range d.Endpoints {
		e, own := &d.Endpoints[i], p.key("endpoints").item(i).key("monitorConfig")
		if e.MonitorConfig == nil || c.r.hasErrorWithin(at) {
			continue
		}
		c.checkMonitorConfig(new(d.monitorOf(e)), gateway, e.answersGateways(), own)
		if host := e.MonitorConfig.Host; host != "" {
			parsed(c.r, host, own.key("host"), parseTarget)
		}
	}
}

// checkMonitorConfig validates the monitorConfig of a profile or an endpoint. gateway is set
// in the gateway profile, and ofGateways if the protocol defaults to that of the gateways.
func (c *compiler) checkMonitorConfig(m *MonitorDocument, gateway, ofGateways bool, p *path) {
	if interval := intervalOf(m, gateway); m.TimeoutInSeconds > interval {
		c.r.fail(p.key("timeoutInSeconds"), "%d is longer than the probe interval of %d seconds; must be between 1 and %d", m.TimeoutInSeconds, interval, interval)
	}
	if m.FastInterval != 0 {
		c.r.checkDuration(time.Duration(m.FastInterval), healthprobe.MinFastInterval, time.Duration(intervalOf(m, gateway))*time.Second, p.key("fastInterval"))
	}
	c.checkProbeRequest(m, p)
	c.r.checkDuration(time.Duration(orDefault(m.HoldDown, 0)), 0, time.Hour, p.key("holdDown"))
	protocol := m.Protocol
	if !gateway && !ofGateways && m.TLS.CAFile+m.TLS.ClientCertificate != "" { // released documents may have the other keys without a protocol
		protocol = protocolOf(m).String()
	}
	c.checkProbeTLS(&m.TLS, protocol, p.key("tls"))
}

// checkProbeRequest validates the path, headers and expected response of a probe.
func (c *compiler) checkProbeRequest(m *MonitorDocument, p *path) {
	c.rejectUnusedProbeKeys(m, p)
	c.checkExpectedBody(m.ExpectedBody, p.key("expectedBody"))
	if m.Path != "" && !validPath(m.Path) {
		c.r.fail(p.key("path"), "%s must be a path that starts with a single slash and has no spaces or fragment", quote(m.Path))
	}
	for i, r := range m.ExpectedStatusCodeRanges {
		if r.Min > r.Max && r.Max != 0 {
			c.r.fail(p.key("expectedStatusCodeRanges").item(i), "min %d is greater than max %d", r.Min, r.Max)
		}
	}
	c.headers(m.CustomHeaders, p.key("customHeaders"))
}

// rejectUnusedProbeKeys reports keys that the protocol of a probe does not use.
func (c *compiler) rejectUnusedProbeKeys(m *MonitorDocument, p *path) {
	protocol := protocolOf(m)
	if m.GRPCService != "" && !protocol.IsGRPC() && !c.r.hasError(p.key("protocol")) {
		c.r.fail(p.key("grpcService"), "%s requires protocol GRPC or GRPCS", quote(m.GRPCService))
	}
	if protocol.IsHTTP() {
		return
	}
	if m.Path != "" {
		c.r.fail(p.key("path"), "%s cannot be used with protocol %s; a path requires HTTP or HTTPS", quote(m.Path), protocol)
	}
	if len(m.ExpectedStatusCodeRanges) > 0 {
		c.r.fail(p.key("expectedStatusCodeRanges"), "cannot be used with protocol %s; status codes require HTTP or HTTPS", protocol)
	}
	if m.ExpectedBody != nil {
		c.r.fail(p.key("expectedBody"), "cannot be used with protocol %s; matching the body requires HTTP or HTTPS", protocol)
	}
	if len(m.CustomHeaders) > 0 && protocol == healthprobe.TCP {
		c.r.fail(p.key("customHeaders"), "cannot be used with protocol TCP; headers require HTTP, HTTPS, GRPC or GRPCS")
	}
}

// checkExpectedBody validates the conditions for a probe's response body. d may be nil.
func (c *compiler) checkExpectedBody(d *ExpectedBodyDocument, p *path) {
	if d == nil || c.r.hasErrorWithin(p) {
		return
	}
	if *d == (ExpectedBodyDocument{}) {
		c.r.fail(p, "contains, regex or both must be set")
	}
	if err := healthprobe.ValidateRegex(d.Regex); err != nil {
		c.r.fail(p.key("regex"), "%s %v", quote(d.Regex), err)
	}
}

func validPath(s string) bool {
	if !strings.HasPrefix(s, "/") || strings.HasPrefix(s, "//") || strings.ContainsAny(s, " #") {
		return false
	}
	_, err := url.ParseRequestURI(s)
	return err == nil
}

// headers checks request headers of probes.
func (c *compiler) headers(docs []HeaderDocument, p *path) {
	taken := map[string]int{}
	for i, h := range docs {
		at := p.item(i)
		c.r.unique(taken, lower(h.Name), i, at.key("name"), "%s is already listed as customHeaders[%d]", quote(h.Name))
		c.headerName(h.Name, at.key("name"))
		if lower(h.Name) == "host" && (!httpguts.ValidHostHeader(h.Value) || strings.ContainsAny(h.Value, "*/ ") || len(h.Value) > 260) {
			c.r.fail(at.key("value"), "%s must be a host name with an optional port, and cannot contain a wildcard", quote(h.Value))
		}
		if !httpguts.ValidHeaderFieldValue(h.Value) {
			c.r.fail(at.key("value"), "%s is not a valid header value; it must not contain line breaks or control characters", quote(h.Value))
		}
	}
}

func (c *compiler) headerName(name string, p *path) {
	switch lower(name) {
	case "connection", "content-length", "transfer-encoding", "upgrade", "te", "trailer":
		c.r.fail(p, "the %s header cannot be set because it controls the connection or the message framing", quote(name))
	}
	if !httpguts.ValidHeaderFieldName(name) {
		c.r.fail(p, "%s is not a valid header name; use letters, digits and hyphens", quote(name))
	}
}
