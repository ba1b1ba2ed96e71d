package configs

import (
	"cmp"
	"net"
	"strconv"
	"time"

	"meridian/gateway/backend"
	"meridian/healthprobe"
)

// backendProbe compiles the health check of a backend. The probe resolves the host the
// same way as requests do; see backend.Names.
func (c *compiler) backendProbe(d *BackendDocument, b *backend.Backend, p *path) healthprobe.Target {
	usual := map[string]string{"http": "HTTP", "https": "HTTPS"}[b.URL.Scheme]
	m := &MonitorDocument{
		Protocol: cmp.Or(d.Probe.Protocol, usual, "TCP"), Port: c.probePort(d, b, p), Path: d.Probe.Path,
		ExpectedStatusCodeRanges: d.Probe.ExpectedStatusCodeRanges, CustomHeaders: d.Probe.CustomHeaders,
	}
	c.checkProbeRequest(m, p)
	check := checkOf(m, nil, false)
	check.Interval = c.durationOr(d.Probe.Interval, 5*time.Second, healthprobe.MinInterval, healthprobe.MaxInterval, p.key("interval"))
	check.Timeout = c.durationOr(d.Probe.Timeout, min(3*time.Second, check.Interval), healthprobe.MinTimeout, check.Interval, p.key("timeout"))
	check.Tolerated, check.Rise = cmp.Or(d.Probe.Failures, 3)-1, cmp.Or(d.Probe.Successes, 2)
	check.HoldDown.Off = true
	out := healthprobe.Target{ID: healthprobe.TargetID(b.Name), Host: b.URL.Hostname()}
	if b.Resolve != "" {
		out.Host = b.Resolve + ":" + out.Host
	}
	if check.Protocol != healthprobe.TCP {
		host := b.URL.Host
		if d.Probe.Port != 0 {
			host = net.JoinHostPort(b.URL.Hostname(), strconv.Itoa(d.Probe.Port))
		}
		check.Host = cmp.Or(check.Host, host)
	}
	if check.Protocol == healthprobe.HTTPS {
		check.ServerName, out.Roots = cmp.Or(b.TLS.ServerName, b.URL.Hostname()), string(b.TLS.Roots)
		switch {
		case b.TLS.SkipChain:
			check.Verify = healthprobe.VerifyNone
		case b.TLS.SkipName:
			check.Verify = healthprobe.VerifyChain
		}
	}
	out.Check = check
	return out
}

// probePort returns the port to probe, and reports probe settings that cannot work with
// this backend.
func (c *compiler) probePort(d *BackendDocument, b *backend.Backend, p *path) int {
	own, _ := strconv.Atoi(b.URL.Port()) // the URL was checked
	own = cmp.Or(own, map[string]int{"http": 80, "https": 443}[b.URL.Scheme])
	requests := d.Probe.Protocol == "HTTP" || d.Probe.Protocol == "HTTPS"
	switch {
	case b.Proxy != nil:
		c.r.fail(p, "a backend with a proxy cannot be probed, because probes connect directly; remove either probe or proxy")
	case b.Kind() == backend.Datagrams && d.Probe.Port == 0 && !c.r.hasError(p.key("port")):
		c.r.fail(p, "port is required for a udp backend; set it to a TCP port on which the backend accepts connections")
	case requests && b.ProxyProtocol != 0 && cmp.Or(d.Probe.Port, own) == own:
		c.r.fail(p.key("protocol"), "%s probes cannot use a port that expects the PROXY protocol; use protocol TCP or a different port", d.Probe.Protocol)
	}
	return cmp.Or(d.Probe.Port, own)
}
