package configs

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/configs/yamldoc"
	"meridian/gateway/backend"
	"meridian/healthprobe"
)

// backendProbe compiles the health check of a backend. The probe resolves the host the
// same way as requests do; see backend.Names.
func (c *backendCompiler) backendProbe(d *BackendDocument, b *backend.Backend, p *yamldoc.Path) healthprobe.Target {
	m := d.Probe.monitor()
	out := c.backendCheck(*m, &d.TLS, b, p)
	for additional, at := range m.additional(p) {
		out.Additional = append(out.Additional, c.backendCheck(*additional, &d.TLS, b, at))
	}
	check := &out.Check
	check.Interval = c.r.DurationOr(d.Probe.Interval, 5*time.Second, healthprobe.MinInterval, healthprobe.MaxInterval, p.Key("interval"))
	check.Timeout = c.r.DurationOr(d.Probe.Timeout, min(3*time.Second, check.Interval), healthprobe.MinTimeout, check.Interval, p.Key("timeout"))
	check.Tolerated, check.Rise = cmp.Or(d.Probe.Failures, 3)-1, cmp.Or(d.Probe.Successes, 2)
	check.HoldDown.Off, check.FastInterval = true, 0
	if d.Probe.Interval == 0 && d.Probe.Timeout == 0 && d.Probe.Failures == 0 {
		check.FastInterval = 500 * time.Millisecond
	}
	out.ID, out.Host, out.EachAddress = healthprobe.TargetID(b.Name), b.URL.Hostname(), true
	if b.Resolve != "" {
		out.Host = b.Resolve + ":" + out.Host
	}
	// Earlier releases accept such a probe, so an error would keep their stored plans from loading.
	if err := out.Validate(); err != nil && !c.r.HasErrorWithin(p) {
		c.r.Warn(p, "is invalid, so the backend is used without probes: %v", err)
	}
	return out
}

// monitor returns the probe as a monitorConfig, without its timing.
func (d *BackendProbeDocument) monitor() *MonitorDocument {
	return &MonitorDocument{
		Protocol: d.Protocol, Port: d.Port, Path: d.Path, CustomHeaders: d.CustomHeaders, TLS: d.TLS,
		ExpectedStatusCodeRanges: d.ExpectedStatusCodeRanges, ExpectedBody: d.ExpectedBody, GRPCService: d.GRPCService,
		ProbeRequestDocument: d.ProbeRequestDocument, AdditionalChecks: d.AdditionalChecks,
	}
}

// backendCheck compiles the request and the certificates of one check of a backend.
func (c *backendCompiler) backendCheck(d MonitorDocument, tls *BackendTLSDocument, b *backend.Backend, p *yamldoc.Path) healthprobe.Target {
	m := d
	m.Protocol, m.TLS = probeProtocol(&d, b), inheritTLS(d.TLS, tls)
	c.checks.checkRequest(&m, p)
	c.checks.checkTLS(&d.TLS, m.Protocol, p.Key("tls"))
	m.Port = c.probePort(&m, b, p)
	check := c.checks.checkOf(completeTiming(m, targetCheck, builtInTiming(targetCheck)), nil)
	if check.Protocol.Takes(healthprobe.SettingHeaders) && !b.HostHeader.KeepsClients(b.URL) { // see hostHeaders
		host := b.URL.Host
		if d.Port != 0 {
			host = net.JoinHostPort(b.URL.Hostname(), strconv.Itoa(d.Port))
		}
		check.Host = cmp.Or(check.Host, host)
	}
	if check.Protocol.UsesTLS() {
		check.ServerName = cmp.Or(check.ServerName, b.URL.Hostname())
	}
	out := healthprobe.Target{Check: check}
	own := c.checks.probeCertificates(&d.TLS, p.Key("tls"))
	probeCertificates{roots: cmp.Or(own.roots, string(b.TLS.Roots)), client: cmp.Or(own.client, b.TLS.ClientCertificate)}.addTo(&out)
	if check.Protocol.UsesTLS() && usesTLS(b) && m.Port == urlPort(b) {
		c.compareProbeTLS(&out, b, p.Key("tls"))
	}
	return out
}

// compareProbeTLS reports a probe of the backend's own port that accepts servers which requests reject.
// Keys that earlier releases accept get only a warning.
func (c *backendCompiler) compareProbeTLS(t *healthprobe.Target, b *backend.Backend, p *yamldoc.Path) {
	const advice = "the probe could pass although requests cannot connect; set this in the backend's tls, which probes inherit"
	switch {
	case t.Check.AllowLegacy && !b.TLS.AllowLegacy:
		c.r.Fail(p.Key("allowLegacy"), advice)
	case b.TLS.SkipChain:
	case t.Check.Verify == healthprobe.VerifyNone:
		c.r.Warn(p.Key("validateCertificateChain"), advice)
	case t.Roots != string(b.TLS.Roots):
		c.r.Warn(p.Key("caFile"), advice)
	case b.TLS.SkipName:
	case t.Check.Verify == healthprobe.VerifyChain:
		c.r.Warn(p.Key("validateCertificateName"), advice)
	case !strings.EqualFold(t.Check.ServerName, cmp.Or(b.TLS.ServerName, b.URL.Hostname())):
		c.r.Warn(p.Key("serverName"), advice)
	}
}

func usesTLS(b *backend.Backend) bool { return b.URL.Scheme == "https" || b.URL.Scheme == "tls" }

// probeProtocol returns the protocol of a backend's probe. On a port that the URL says has TLS, gRPC
// uses TLS, and so do send and expect by default.
func probeProtocol(d *MonitorDocument, b *backend.Backend) string {
	switch secure := usesTLS(b) && (d.Port == 0 || d.Port == urlPort(b)); {
	case secure && d.Protocol == "GRPC":
		return "GRPCS"
	case secure && d.Protocol == "" && d.hasDialog():
		return "TLS"
	}
	return cmp.Or(d.Protocol, map[string]string{"http": "HTTP", "https": "HTTPS"}[b.URL.Scheme], "TCP")
}

// inheritTLS completes the verification settings of a probe with those of its backend.
func inheritTLS(probe ProbeTLSDocument, b *BackendTLSDocument) ProbeTLSDocument {
	if probe.ValidateCertificateChain == nil && !yamldoc.Or(probe.ValidateCertificateName, false) { // verifying the name requires the chain
		probe.ValidateCertificateChain = b.ValidateCertificateChain
	}
	probe.ValidateCertificateName = cmp.Or(probe.ValidateCertificateName, b.ValidateCertificateName)
	probe.ServerName = cmp.Or(probe.ServerName, b.ServerName)
	probe.AllowLegacy = cmp.Or(probe.AllowLegacy, &b.AllowLegacy)
	return probe
}

// urlPort returns the port of a backend's URL.
func urlPort(b *backend.Backend) int {
	port, _ := strconv.Atoi(b.URL.Port()) // the URL was checked
	return cmp.Or(port, map[string]int{"http": 80, "https": 443}[b.URL.Scheme])
}

// probePort returns the port to probe, and reports probe settings that cannot work with
// this backend.
func (c *backendCompiler) probePort(m *MonitorDocument, b *backend.Backend, p *yamldoc.Path) int {
	own, protocol := urlPort(b), protocolOf(m)
	requests := protocol != healthprobe.TCP || m.hasDialog()
	switch {
	case b.Proxy != nil:
		c.r.Fail(p, "a backend with a proxy cannot be probed, because probes connect directly; remove either probe or proxy")
	case !protocol.Takes(healthprobe.SettingPort):
	case b.Kind() == backend.Datagrams && protocol != healthprobe.DNS && m.Port == 0 && !c.r.HasError(p.Key("port")):
		c.r.Fail(p, "port is required for a udp backend; set it to a TCP port on which the backend accepts connections")
	case requests && b.Kind() != backend.Requests && b.ProxyProtocol != 0 && cmp.Or(m.Port, own) == own:
		c.r.Fail(p.Key("protocol"), "%s probes cannot use a port that expects the PROXY protocol; "+
			"use protocol TCP without send and expect, or a different port", protocol)
	}
	return cmp.Or(m.Port, own)
}

// BackendCheck returns a backend's probe, which may be nil, together with a handshake. The result is zero if the
// backend can have neither.
func BackendCheck(b *backend.Backend, probe *healthprobe.Target) (out healthprobe.Target) {
	if probe != nil {
		out = *probe
	}
	if b.Proxy != nil || b.Kind() == backend.Datagrams {
		return out
	}
	t := healthprobe.Target{ID: healthprobe.TargetID(b.Name), Host: b.URL.Hostname()}
	t.Check = healthprobe.Check{Protocol: healthprobe.TCP, Port: uint16(urlPort(b)), Timeout: 3 * time.Second}
	if c := &t.Check; usesTLS(b) && b.ProxyProtocol == 0 {
		c.Protocol, c.ServerName, c.AllowLegacy = healthprobe.TLS, cmp.Or(b.TLS.ServerName, t.Host), b.TLS.AllowLegacy
		if b.TLS.SkipChain {
			c.Verify = healthprobe.VerifyNone
		} else if b.TLS.SkipName {
			c.Verify = healthprobe.VerifyChain
		}
		probeCertificates{roots: string(b.TLS.Roots), client: b.TLS.ClientCertificate}.addTo(&t)
	}
	if probe == nil {
		return t
	}
	out.Additional = append(slices.Clip(out.Additional), t)
	return out
}

// BackendProbes returns the probe of each backend, or nil for one that has none.
func (s *Service) BackendProbes() []*healthprobe.Target {
	out, probes := make([]*healthprobe.Target, len(s.Backends)), s.Probes
	for i := range s.Backends {
		if len(probes) > 0 && string(probes[0].ID) == s.Backends[i].Name {
			out[i], probes = &probes[0], probes[1:]
		}
	}
	return out
}
