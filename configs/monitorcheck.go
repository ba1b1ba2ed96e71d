package configs

import (
	"cmp"
	"net/http"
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
		_, given := c.r.root.find(own.key("additionalChecks"))
		if given && len(e.MonitorConfig.AdditionalChecks) == 0 && len(d.monitorOf(e).AdditionalChecks) > 0 {
			c.r.warn(own.key("additionalChecks"), "an empty list does not remove the profile's additional checks; "+
				"list them on the endpoints that need them instead")
		}
		if host := e.MonitorConfig.Host; host != "" {
			parsed(c.r, host, own.key("host"), parseTarget)
		}
	}
}

// checkMonitorConfig validates the monitorConfig of a profile or an endpoint. gateway is set
// in the gateway profile, and ofGateways if the protocol defaults to that of the gateways.
func (c *compiler) checkMonitorConfig(m *MonitorDocument, gateway, ofGateways bool, p *path) {
	c.checkProbeTiming(m, kindOfTargets(gateway), p)
	c.checkProbeRequest(m, p)
	c.r.checkDuration(time.Duration(orDefault(m.HoldDown, 0)), 0, time.Hour, p.key("holdDown"))
	protocol := m.Protocol
	needsTLS := m.TLS.CAFile+m.TLS.ClientCertificate != "" || m.TLS.AllowLegacy != nil
	if !gateway && !ofGateways && needsTLS { // released documents may have the other keys without a protocol
		protocol = protocolOf(m).String()
	}
	c.checkProbeTLS(&m.TLS, protocol, p.key("tls"))
	for check, at := range m.additional(p) {
		c.checkProbeRequest(check, at)
		c.checkProbeTLS(&check.TLS, check.Protocol, at.key("tls"))
	}
}

// checkProbeTiming checks that the times of a check fit into its interval. A shorter default than that of
// edition 1 makes no check invalid, because checkOf extends it.
func (c *compiler) checkProbeTiming(m *MonitorDocument, kind checkKind, p *path) {
	complete := c.inheritTiming(m, kind)
	interval := cmp.Or(m.IntervalInSeconds, max(complete.IntervalInSeconds, defaultsOf(1).checks[kind].IntervalInSeconds))
	if m.TimeoutInSeconds > interval {
		c.r.fail(p.key("timeoutInSeconds"), "%d is longer than the probe interval of %d seconds; must be between 1 and %d",
			m.TimeoutInSeconds, interval, interval)
	}
	at := p.key("fastInterval")
	if m.FastInterval > 0 {
		c.r.checkDuration(time.Duration(m.FastInterval), healthprobe.MinFastInterval, time.Duration(interval)*time.Second, at)
	} else if _, given := c.r.root.find(at); given && complete.FastInterval > 0 && !c.r.hasError(at) {
		c.r.warn(at, "0 selects the default; to send no fast probes, write off")
	}
}

// checkProbeRequest validates the path, headers and expected response of a probe.
func (c *compiler) checkProbeRequest(m *MonitorDocument, p *path) {
	c.rejectUnusedProbeKeys(m, p)
	c.checkExpectedBody(m.ExpectedBody, p.key("expectedBody"))
	if m.ExpectedBody != nil && (m.Method == http.MethodHead || orDefault(m.StatusOnly, false)) {
		c.r.fail(p.key("expectedBody"), "cannot be combined with method HEAD or statusOnly, because they read no body")
	}
	if protocolOf(m).Takes(healthprobe.SettingDialog) {
		c.checkDialog(&m.ProbeRequestDocument, p)
	}
	if protocolOf(m).Takes(healthprobe.SettingDNS) {
		c.checkDNSProbe(m.DNS, p.key("dns"))
	}
	c.checkAdditionalPorts(m, p)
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
	if c.r.hasError(p.key("protocol")) {
		return
	}
	protocol := protocolOf(m)
	for _, key := range []struct {
		name  string
		group healthprobe.Setting
		set   bool
	}{
		{"port", healthprobe.SettingPort, m.Port != 0},
		{"path", healthprobe.SettingHTTP, m.Path != ""},
		{"method", healthprobe.SettingHTTP, m.Method != ""},
		{"statusOnly", healthprobe.SettingHTTP, m.StatusOnly != nil},
		{"expectedStatusCodeRanges", healthprobe.SettingHTTP, len(m.ExpectedStatusCodeRanges) > 0},
		{"expectedBody", healthprobe.SettingHTTP, m.ExpectedBody != nil},
		{"customHeaders", healthprobe.SettingHeaders, len(m.CustomHeaders) > 0},
		{"grpcService", healthprobe.SettingGRPC, m.GRPCService != ""},
		{"greeting", healthprobe.SettingDialog, m.Greeting != nil},
		{"send", healthprobe.SettingDialog, m.Send != ""},
		{"sendHex", healthprobe.SettingDialog, m.SendHex != ""},
		{"expect", healthprobe.SettingDialog, m.Expect != nil},
		{"dns", healthprobe.SettingDNS, m.DNS != nil},
	} {
		if key.set && !protocol.Takes(key.group) {
			c.r.fail(p.key(key.name), "cannot be used with protocol %s; it requires %s", protocol, healthprobe.ProtocolsWith(key.group))
		}
	}
}

// checkDialog validates what a TCP or TLS probe sends and expects.
func (c *compiler) checkDialog(d *ProbeRequestDocument, p *path) {
	switch sends := d.Send+d.SendHex != ""; {
	case d.Send != "" && d.SendHex != "":
		c.r.fail(p.key("sendHex"), "cannot be combined with send")
	case sends && d.Expect == nil && d.Greeting == nil:
		c.r.fail(p.key("expect"), "is required, because sending succeeds even if the server does not work")
	case !sends && d.Greeting != nil:
		c.r.fail(p.key("greeting"), "requires send or sendHex; to check only the greeting, use expect")
	case strings.HasSuffix(d.Send, `\n`):
		c.r.warn(p.key("send"), `ends with a backslash and an n; in YAML, \n is a line break only in double quotes`)
	}
	_, unknown := c.valuesIn(d.Send)
	for _, name := range unknown {
		c.r.fail(p.key("send"), "unknown named value %s; define it under namedValues", quote(name))
	}
	parsed(c.r, d.SendHex, p.key("sendHex"), parseHex)
	c.checkExpect(d.Greeting, p.key("greeting"))
	c.checkExpect(d.Expect, p.key("expect"))
}

// checkExpect validates the conditions for a greeting or a reply. d may be nil.
func (c *compiler) checkExpect(d *ExpectDocument, p *path) {
	if d == nil {
		return
	}
	if d.Hex != "" && d.Contains != "" {
		c.r.fail(p.key("hex"), "cannot be combined with contains")
	}
	parsed(c.r, d.Hex, p.key("hex"), parseHex)
	c.checkExpectedBody(new(ExpectedBodyDocument(d.match())), p)
}

func (c *compiler) checkDNSProbe(d *DNSProbeDocument, p *path) {
	switch {
	case c.r.hasErrorWithin(p):
	case d == nil:
		c.r.fail(p, "is required with protocol DNS, as in dns: {name: example.com}")
	default:
		c.r.check(p.key("name"), healthprobe.ValidateQueryName(d.Name))
		c.checkExpectedBody(d.Expect, p.key("expect"))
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
		c.checkHeaderValues(h.Value, at.key("value"))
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
