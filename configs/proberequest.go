package configs

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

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
		out.AllowLegacy = orDefault(m.TLS.AllowLegacy, false)
	}
	if protocol.Takes(healthprobe.SettingHeaders) {
		out.Host, out.Headers = mergeHeaders(m.CustomHeaders, endpoint)
	}
	if protocol.IsHTTP() {
		out.Path, out.Body = cmp.Or(m.Path, "/"), healthprobe.BodyMatch(orDefault(m.ExpectedBody, ExpectedBodyDocument{}))
		out.Head, out.StatusOnly = m.Method == http.MethodHead, orDefault(m.StatusOnly, false)
		for _, r := range m.ExpectedStatusCodeRanges {
			out.Ranges = append(out.Ranges, healthprobe.StatusRange(r))
		}
	}
	binary, _ := parseHex(m.SendHex) // checkDialog reports errors
	out.Dialog = healthprobe.Dialog{Greeting: m.Greeting.match(), Send: m.Send + binary, Expect: m.Expect.match()}
	if d := m.DNS; d != nil {
		out.DNS = healthprobe.DNSQuery{
			Name: d.Name, Type: cmp.Or(d.Type, "A"), TCP: d.Transport == "TCP", Rcodes: append([]string(nil), d.ExpectedRcodes...),
			Expect: healthprobe.BodyMatch(orDefault(d.Expect, ExpectedBodyDocument{})),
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

func parseHex(text string) (string, error) {
	data, err := hex.DecodeString(strings.Join(strings.Fields(text), ""))
	if err != nil || len(data) == 0 && text != "" {
		return "", fmt.Errorf("%s must be pairs of hexadecimal digits, such as \"0d 0a\"", quote(text))
	}
	return string(data), nil
}

func verify(d *ProbeTLSDocument) healthprobe.Verify {
	chain := orDefault(d.ValidateCertificateChain, true)
	switch {
	case !chain:
		return healthprobe.VerifyNone
	case !orDefault(d.ValidateCertificateName, true):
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
