package configs

import (
	"cmp"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"meridian/configs/yamldoc"
	"meridian/gateway/mtls"
	"meridian/healthprobe"
)

// setRequest converts the keys that describe the request of a probe and its expected response.
func (m *MonitorDocument) setRequest(out *healthprobe.Check, endpoint []HeaderDocument) {
	protocol := out.Protocol
	if protocol.Takes(healthprobe.SettingPort) {
		out.Port = cmp.Or(uint16(m.Port), protocol.DefaultPort())
	}
	if protocol.UsesTLS() {
		out.Verify, out.ServerName = verify(&m.TLS), m.TLS.ServerName
		out.AllowLegacy = yamldoc.Or(m.TLS.AllowLegacy, false)
	}
	if protocol.Takes(healthprobe.SettingHeaders) {
		out.Host, out.Headers = mergeHeaders(m.CustomHeaders, endpoint)
	}
	if protocol.IsHTTP() {
		out.Path, out.Body = cmp.Or(m.Path, "/"), m.ExpectedBody.match()
		out.Head, out.StatusOnly = m.Method == http.MethodHead, yamldoc.Or(m.StatusOnly, false)
		for _, r := range m.ExpectedStatusCodeRanges {
			out.Ranges = append(out.Ranges, healthprobe.StatusRange(r))
		}
	}
	binary, _ := parseHex(m.SendHex) // checkDialog reports errors
	out.Dialog = healthprobe.Dialog{Greeting: m.Greeting.match(), Send: m.Send + binary, Expect: m.Expect.match()}
	if d := m.DNS; d != nil {
		out.DNS = healthprobe.DNSQuery{
			Name: d.Name, Type: cmp.Or(d.Type, "A"), TCP: d.Transport == "TCP", Rcodes: append([]string(nil), d.ExpectedRcodes...),
			Expect: d.Expect.match(),
		}
	}
}

// hasDialog reports whether a TCP or TLS probe does more than connect.
func (d *ProbeRequestDocument) hasDialog() bool {
	return d.Greeting != nil || d.Expect != nil || d.Send+d.SendHex != ""
}

// match converts d, which may be nil.
func (d *ExpectDocument) match() healthprobe.BodyMatch {
	if d == nil {
		return healthprobe.BodyMatch{}
	}
	binary, _ := parseHex(d.Hex) // checkExpect reports errors
	return healthprobe.BodyMatch{Contains: d.Contains + binary, Regex: d.Regex}
}

func (d *ExpectedBodyDocument) match() healthprobe.BodyMatch {
	if d == nil {
		return healthprobe.BodyMatch{}
	}
	return healthprobe.BodyMatch{Contains: d.Contains, Regex: d.Regex}
}

func parseHex(text string) (string, error) {
	data, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil || len(data) == 0 && text != "" {
		return "", fmt.Errorf("%s must be pairs of hexadecimal digits, such as \"0d 0a\"", yamldoc.Quote(text))
	}
	return string(data), nil
}

func verify(d *ProbeTLSDocument) healthprobe.Verify {
	chain := yamldoc.Or(d.ValidateCertificateChain, true)
	switch {
	case !chain:
		return healthprobe.VerifyNone
	case !yamldoc.Or(d.ValidateCertificateName, true):
		return healthprobe.VerifyChain
	}
	return healthprobe.VerifyFull
}

// mergeHeaders merges the probe headers of a profile and an endpoint, and returns the
// Host header separately.
func mergeHeaders(profile, endpoint []HeaderDocument) (host string, out []healthprobe.Header) {
	replaced := func(h HeaderDocument) bool {
		return slices.ContainsFunc(endpoint, func(e HeaderDocument) bool { return lower(e.Name) == lower(h.Name) })
	}
	for _, h := range append(slices.DeleteFunc(slices.Clone(profile), replaced), endpoint...) {
		if lower(h.Name) == "host" {
			host = h.Value
			continue
		}
		out = append(out, healthprobe.Header(h))
	}
	return host, out
}

// addressCheck returns the health check for a gateway, with the gateway defaults
// applied. Probes send the service's name as the host, because the gateway's
// certificate is for the name that clients use, not for its address or its load
// balancer.
func (c *checkCompiler) addressCheck(doc MonitorDocument, g *Gateway, host string, kind checkKind) healthprobe.Check {
	path := statusPath
	if !g.Registered && !g.Balancer { // one of the user's own servers
		kind, path = serverCheck, ""
	}
	if doc.Protocol == "" {
		doc.Protocol = "HTTP"
		if g.TLS {
			doc.Protocol = "HTTPS"
		}
	}
	doc.Port = cmp.Or(doc.Port, int(g.Port))
	if protocolOf(&doc).IsHTTP() {
		doc.Path = cmp.Or(doc.Path, path)
	}
	check := c.checkOf(c.inheritTiming(&doc, kind), nil)
	check.Gateway = true
	if check.Protocol.Takes(healthprobe.SettingHeaders) {
		check.Host = cmp.Or(check.Host, host)
	} else if check.Protocol.UsesTLS() {
		check.ServerName = cmp.Or(check.ServerName, host)
	}
	return check
}

// checkOf converts a monitorConfig whose timing is complete. The endpoint's headers override the profile's.
func (c *checkCompiler) checkOf(m *MonitorDocument, endpoint []HeaderDocument) healthprobe.Check {
	out := healthprobe.Check{
		Protocol:  protocolOf(m),
		Timeout:   time.Duration(m.TimeoutInSeconds) * time.Second,
		Tolerated: *m.ToleratedNumberOfFailures,
		Rise:      m.Rise,
		Service:   m.GRPCService,

		FastInterval: max(0, time.Duration(m.FastInterval)),
	}
	// An inherited interval can be shorter than the check's own times.
	out.Interval = max(time.Duration(m.IntervalInSeconds)*time.Second, out.Timeout, out.FastInterval)
	if most := time.Duration(*m.HoldDown); most == 0 {
		out.HoldDown.Off = true
	} else {
		out.HoldDown = healthprobe.HoldDown{Start: min(30*time.Second, most), Most: most}
	}
	if m.Failback == "manual" {
		out.Failback = healthprobe.FailbackManual
	}
	switch m.Initial {
	case "wait":
		out.Initial = healthprobe.InitialWait
	case "serve":
		out.Initial = healthprobe.InitialServe
	}
	m.setRequest(&out, endpoint)
	if out.Protocol.IsHTTP() && m.Path == "" && len(out.Ranges) == 0 {
		out.Ranges = healthprobe.RootStatuses()
	}
	out.Values = c.secrets.probeValues(m.Send, out.Headers)
	return out
}

// protocolOf returns the protocol of a probe, which is HTTP by default.
func protocolOf(m *MonitorDocument) healthprobe.Protocol {
	protocol, _ := healthprobe.ParseProtocol(cmp.Or(m.Protocol, "HTTP")) // the decoder has already validated the protocol
	return protocol
}

// additional yields the additional checks of the health check at p, with their paths.
func (m *MonitorDocument) additional(p *yamldoc.Path) iter.Seq2[*MonitorDocument, *yamldoc.Path] {
	return func(yield func(*MonitorDocument, *yamldoc.Path) bool) {
		for i := range m.AdditionalChecks {
			if !yield(m.AdditionalChecks[i].monitor(), p.Key("additionalChecks").Item(i)) {
				return
			}
		}
	}
}

// monitor returns the check as a monitorConfig, which is the form in which all checks are compiled.
func (d *AdditionalCheckDocument) monitor() *MonitorDocument {
	return &MonitorDocument{
		Protocol: d.Protocol, Port: d.Port, Path: d.Path, CustomHeaders: d.CustomHeaders, TLS: d.TLS,
		ExpectedStatusCodeRanges: d.ExpectedStatusCodeRanges, ExpectedBody: d.ExpectedBody, GRPCService: d.GRPCService,
		ProbeRequestDocument: d.ProbeRequestDocument,
	}
}

// additionalTargets compiles the additional checks of a monitorConfig. convert applies the defaults.
func additionalTargets(
	m *MonitorDocument, certificates probeCertificates, convert func(*MonitorDocument) healthprobe.Check,
) (out []healthprobe.Target) {
	for i := range m.AdditionalChecks {
		t := healthprobe.Target{Check: convert(m.AdditionalChecks[i].monitor())}
		certificates.additional[i].addTo(&t)
		out = append(out, t)
	}
	return out
}

// checkAdditionalPorts requires a port where neither that of the server nor that of the protocol is a safe default.
func (c *checkCompiler) checkAdditionalPorts(m *MonitorDocument, p *yamldoc.Path) {
	for check, at := range m.additional(p) {
		if check.DNS != nil && check.Port == 0 {
			c.r.Fail(at.Key("port"), "is required for an additional DNS check; the usual port is 53")
		}
	}
}

// probeCertificates holds the certificates that a probe trusts and presents.
type probeCertificates struct {
	roots  string            // PEM; empty if only the system's roots are trusted
	client *mtls.Certificate // may be nil

	additional []probeCertificates // parallel to additionalChecks
}

// probeCertificates loads the certificates that the TLS settings of a probe refer to.
func (c *checkCompiler) probeCertificates(d *ProbeTLSDocument, p *yamldoc.Path) probeCertificates {
	return probeCertificates{
		roots: c.secrets.caFile(d.CAFile, p.Key("caFile")).text, client: c.secrets.clientCertificate(d.ClientCertificate, p.Key("clientCertificate")),
	}
}

// additionalCertificates loads the certificates of the additional checks of the monitorConfig at p.
func (c *checkCompiler) additionalCertificates(m *MonitorDocument, p *yamldoc.Path) (out []probeCertificates) {
	for check, at := range m.additional(p) {
		out = append(out, c.probeCertificates(&check.TLS, at.Key("tls")))
	}
	return out
}

// addTo sets the certificates of t, if its probes use TLS.
func (pc probeCertificates) addTo(t *healthprobe.Target) {
	if !t.Check.Protocol.UsesTLS() {
		return
	}
	t.Roots = pc.roots
	if pc.client != nil {
		t.Certificate = cmp.Or(pc.client.TLS, &tls.Certificate{}) // without the secret, probes are inconclusive
	}
}

// checkTLS validates the TLS settings of a probe. protocol is empty if it depends on
// the gateway that is probed.
func (c *checkCompiler) checkTLS(d *ProbeTLSDocument, protocol string, p *yamldoc.Path) {
	if *d == (ProbeTLSDocument{}) {
		return
	}
	if known, err := healthprobe.ParseProtocol(protocol); err == nil && !known.UsesTLS() {
		c.r.Fail(p, "cannot be used with protocol %s; it requires %s", protocol, healthprobe.ProtocolsWith(healthprobe.SettingTLS))
	}
	c.certificateChecks(d.ValidateCertificateChain, d.ValidateCertificateName, d.ServerName, p)
}

// EachCAFile calls f with the caFile of every check of the profile at p.
func (d *ProfileDocument) eachCAFile(p *yamldoc.Path, f func(string, *yamldoc.Path)) {
	d.MonitorConfig.eachCAFile(p.Key("monitorConfig"), f)
	for i := range d.Endpoints {
		if m := d.Endpoints[i].MonitorConfig; m != nil {
			m.eachCAFile(p.Key("endpoints").Item(i).Key("monitorConfig"), f)
		}
		if check := d.Endpoints[i].PrimaryCheck; check != nil {
			f(check.TLS.CAFile, p.Key("endpoints").Item(i).Key("primaryCheck").Key("tls").Key("caFile"))
		}
	}
}

// EachCAFile calls f with the caFile of every check of m, which may be nil.
func (m *MonitorDocument) eachCAFile(p *yamldoc.Path, f func(string, *yamldoc.Path)) {
	if m == nil {
		return
	}
	f(m.TLS.CAFile, p.Key("tls").Key("caFile"))
	for check, at := range m.additional(p) {
		check.eachCAFile(at, f)
	}
}
