package configs

import (
	"cmp"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"meridian/configs/netparse"
	"meridian/configs/yamldoc"
	"meridian/healthprobe"
)

// checkCompiler validates and converts the health checks of profiles, endpoints and backends.
type checkCompiler struct {
	*compiler
	secrets *secretCompiler

	monitorSpec *yamldoc.Spec // of MonitorDocument
}

// checkMonitorConfigs validates the health checks of a profile and its endpoints.
func (c *checkCompiler) checkMonitorConfigs(d *ProfileDocument, gateway bool, p *yamldoc.Path) {
	at := p.Key("monitorConfig")
	if m := d.MonitorConfig; m != nil {
		c.checkMonitorConfig(m, gateway, !d.probesTargets(), at)
		if m.Host != "" {
			c.r.Fail(at.Key("host"), "%s would give all endpoints the same health; set host in the monitorConfig of an endpoint, or send a Host header with customHeaders", yamldoc.Quote(m.Host))
		}
	}
	for i := range d.Endpoints {
		e := &d.Endpoints[i]
		if e.MonitorConfig == nil || c.r.HasErrorWithin(at) {
			continue
		}
		own := p.Key("endpoints").Item(i).Key("monitorConfig")
		c.checkMonitorConfig(new(d.monitorOf(e)), gateway, e.AnswersGateways(), own)
		given := c.r.Has(own.Key("additionalChecks"))
		if given && len(e.MonitorConfig.AdditionalChecks) == 0 && len(d.monitorOf(e).AdditionalChecks) > 0 {
			c.r.Warn(own.Key("additionalChecks"), "an empty list does not remove the profile's additional checks; "+
				"list them on the endpoints that need them instead")
		}
		if host := e.MonitorConfig.Host; host != "" {
			yamldoc.Parsed(c.r, host, own.Key("host"), netparse.Target)
		}
	}
}

// checkMonitorConfig validates the monitorConfig of a profile or an endpoint. gateway is set
// in the gateway profile, and ofGateways if the protocol defaults to that of the gateways.
func (c *checkCompiler) checkMonitorConfig(m *MonitorDocument, gateway, ofGateways bool, p *yamldoc.Path) {
	c.checkProbeTiming(m, kindOfTargets(gateway), p)
	c.checkRequest(m, p)
	c.r.CheckDuration(time.Duration(yamldoc.Or(m.HoldDown, 0)), 0, time.Hour, p.Key("holdDown"))
	protocol := m.Protocol
	needsTLS := m.TLS.CAFile+m.TLS.ClientCertificate != "" || m.TLS.AllowLegacy != nil
	if !gateway && !ofGateways && needsTLS { // released documents may have the other keys without a protocol
		protocol = protocolOf(m).String()
	}
	c.checkTLS(&m.TLS, protocol, p.Key("tls"))
	for check, at := range m.additional(p) {
		c.checkRequest(check, at)
		c.checkTLS(&check.TLS, check.Protocol, at.Key("tls"))
	}
}

// maxImpliedInterval is how far, in seconds, the times of a check may extend an interval that it does not set.
const maxImpliedInterval = 30

// checkProbeTiming checks that the times of a check fit into its interval.
func (c *checkCompiler) checkProbeTiming(m *MonitorDocument, kind checkKind, p *yamldoc.Path) {
	complete := c.inheritTiming(m, kind)
	interval := cmp.Or(m.IntervalInSeconds, max(complete.IntervalInSeconds, maxImpliedInterval))
	if m.TimeoutInSeconds > interval {
		c.r.Fail(p.Key("timeoutInSeconds"), "%d is longer than the probe interval of %d seconds; must be between 1 and %d",
			m.TimeoutInSeconds, interval, interval)
	}
	at := p.Key("fastInterval")
	if m.FastInterval > 0 {
		c.r.CheckDuration(time.Duration(m.FastInterval), healthprobe.MinFastInterval, time.Duration(interval)*time.Second, at)
	} else if c.r.Has(at) && complete.FastInterval > 0 && !c.r.HasError(at) {
		c.r.Warn(at, "0 selects the default; to send no fast probes, write off")
	}
}

// checkRequest validates the path, headers and expected response of a probe.
func (c *checkCompiler) checkRequest(m *MonitorDocument, p *yamldoc.Path) {
	c.rejectUnusedProbeKeys(m, p)
	c.checkExpectedBody(m.ExpectedBody, p.Key("expectedBody"))
	if m.ExpectedBody != nil && (m.Method == http.MethodHead || yamldoc.Or(m.StatusOnly, false)) {
		c.r.Fail(p.Key("expectedBody"), "cannot be combined with method HEAD or statusOnly, because they read no body")
	}
	if protocolOf(m).Takes(healthprobe.SettingDialog) {
		c.checkDialog(&m.ProbeRequestDocument, p)
	}
	if protocolOf(m).Takes(healthprobe.SettingDNS) {
		c.checkDNSProbe(m.DNS, p.Key("dns"))
	}
	c.checkAdditionalPorts(m, p)
	if m.Path != "" && !validPath(m.Path) {
		c.r.Fail(p.Key("path"), "%s must be a path that starts with a single slash and has no spaces or fragment", yamldoc.Quote(m.Path))
	}
	for i, r := range m.ExpectedStatusCodeRanges {
		if r.Min > r.Max && r.Max != 0 {
			c.r.Fail(p.Key("expectedStatusCodeRanges").Item(i), "min %d is greater than max %d", r.Min, r.Max)
		}
	}
	c.headers(m.CustomHeaders, p.Key("customHeaders"))
}

// rejectUnusedProbeKeys reports keys that the protocol of a probe does not use.
func (c *checkCompiler) rejectUnusedProbeKeys(m *MonitorDocument, p *yamldoc.Path) {
	if c.r.HasError(p.Key("protocol")) {
		return
	}
	protocol, fields := protocolOf(m), reflect.ValueOf(m).Elem()
	for key, group := range protocol.UnusedKeys {
		if isSet(fields.FieldByIndex(c.monitorSpec.Field(key).Index)) {
			c.r.Fail(p.Key(key), "cannot be used with protocol %s; it requires %s", protocol, healthprobe.ProtocolsWith(group))
		}
	}
}

// checkDialog validates what a TCP or TLS probe sends and expects.
func (c *checkCompiler) checkDialog(d *ProbeRequestDocument, p *yamldoc.Path) {
	switch sends := d.Send+d.SendHex != ""; {
	case d.Send != "" && d.SendHex != "":
		c.r.Fail(p.Key("sendHex"), "cannot be combined with send")
	case sends && d.Expect == nil && d.Greeting == nil:
		c.r.Fail(p.Key("expect"), "is required, because sending succeeds even if the server does not work")
	case !sends && d.Greeting != nil:
		c.r.Fail(p.Key("greeting"), "requires send or sendHex; to check only the greeting, use expect")
	case strings.HasSuffix(d.Send, `\n`):
		c.r.Warn(p.Key("send"), `ends with a backslash and an n; in YAML, \n is a line break only in double quotes`)
	}
	_, unknown := c.secrets.valuesIn(d.Send)
	for _, name := range unknown {
		c.r.Fail(p.Key("send"), "unknown named value %s; define it under namedValues", yamldoc.Quote(name))
	}
	yamldoc.Parsed(c.r, d.SendHex, p.Key("sendHex"), parseHex)
	c.checkExpect(d.Greeting, p.Key("greeting"))
	c.checkExpect(d.Expect, p.Key("expect"))
}

// checkExpect validates the conditions for a greeting or a reply. d may be nil.
func (c *checkCompiler) checkExpect(d *ExpectDocument, p *yamldoc.Path) {
	if d == nil {
		return
	}
	if d.Hex != "" && d.Contains != "" {
		c.r.Fail(p.Key("hex"), "cannot be combined with contains")
	}
	yamldoc.Parsed(c.r, d.Hex, p.Key("hex"), parseHex)
	match := d.match()
	c.checkExpectedBody(&ExpectedBodyDocument{Contains: match.Contains, Regex: match.Regex}, p)
}

func (c *checkCompiler) checkDNSProbe(d *DNSProbeDocument, p *yamldoc.Path) {
	switch {
	case c.r.HasErrorWithin(p):
	case d == nil:
		c.r.Fail(p, "is required with protocol DNS, as in dns: {name: example.com}")
	default:
		c.r.Check(p.Key("name"), healthprobe.ValidateQueryName(d.Name))
		c.checkExpectedBody(d.Expect, p.Key("expect"))
	}
}

// checkExpectedBody validates the conditions for a probe's response body. d may be nil.
func (c *checkCompiler) checkExpectedBody(d *ExpectedBodyDocument, p *yamldoc.Path) {
	if d == nil || c.r.HasErrorWithin(p) {
		return
	}
	if *d == (ExpectedBodyDocument{}) {
		c.r.Fail(p, "contains, regex or both must be set")
	}
	if err := healthprobe.ValidateRegex(d.Regex); err != nil {
		c.r.Fail(p.Key("regex"), "%s %v", yamldoc.Quote(d.Regex), err)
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
func (c *checkCompiler) headers(docs []HeaderDocument, p *yamldoc.Path) {
	taken := map[string]int{}
	for i, h := range docs {
		at := p.Item(i)
		c.r.Unique(taken, lower(h.Name), i, at.Key("name"), "%s is already listed as customHeaders[%d]",
			yamldoc.Quote(h.Name))
		c.headerName(h.Name, at.Key("name"))
		c.secrets.checkHeaderValues(h.Value, at.Key("value"))
		if lower(h.Name) == "host" && (!httpguts.ValidHostHeader(h.Value) || strings.ContainsAny(h.Value, "*/ ") || len(h.Value) > 260) {
			c.r.Fail(at.Key("value"), "%s must be a host name with an optional port, and cannot contain a wildcard", yamldoc.Quote(h.Value))
		}
		if !httpguts.ValidHeaderFieldValue(h.Value) {
			c.r.Fail(at.Key("value"), "%s is not a valid header value; it must not contain line breaks or control characters", yamldoc.Quote(h.Value))
		}
	}
}

func (c *compiler) headerName(name string, p *yamldoc.Path) {
	switch lower(name) {
	case "connection", "content-length", "transfer-encoding", "upgrade", "te", "trailer":
		c.r.Fail(p, "the %s header cannot be set because it controls the connection or the message framing",
			yamldoc.Quote(name))
	}
	if !httpguts.ValidHeaderFieldName(name) {
		c.r.Fail(p, "%s is not a valid header name; use letters, digits and hyphens", yamldoc.Quote(name))
	}
}
