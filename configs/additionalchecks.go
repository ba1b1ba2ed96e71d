package configs

import (
	"iter"

	"meridian/healthprobe"
)

// additional yields the additional checks of the health check at p, with their paths.
func (m *MonitorDocument) additional(p *path) iter.Seq2[*MonitorDocument, *path] {
	return func(yield func(*MonitorDocument, *path) bool) {
		for i := range m.AdditionalChecks {
			if !yield(m.AdditionalChecks[i].monitor(), p.key("additionalChecks").item(i)) {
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
func (c *compiler) checkAdditionalPorts(m *MonitorDocument, p *path) {
	for check, at := range m.additional(p) {
		if check.DNS != nil && check.Port == 0 {
			c.r.fail(at.key("port"), "is required for an additional DNS check; the usual port is 53")
		}
	}
}
