package configs_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"meridian/configs"
	"meridian/healthprobe"
)

func TestBackendProbes(t *testing.T) {
	s := compileBare(t, head+`
backends:
  - {name: none, url: "http://10.0.0.5"}
  - {name: Web, url: "https://shop.example.net/api", resolve: dns, tls: {validateCertificateName: false}, probe: {}}
  - {name: sql, url: "tcp://10.0.0.5:5432", probe: {interval: 2s}}
  - name: syslog
    url: udp://10.0.0.6:514
    probe: {protocol: HTTP, port: 8080, path: /ready, interval: 1m, timeout: 20s, failures: 1, successes: 5, expectedStatusCodeRanges: [{min: 200, max: 299}]}
`, configs.Options{})
	steady := healthprobe.HoldDown{Start: 30 * time.Second, Most: 10 * time.Minute, Off: true}
	want := []healthprobe.Target{
		{ID: "Web", Host: "dns:shop.example.net", EachAddress: true, Check: healthprobe.Check{
			Protocol: healthprobe.HTTPS, Port: 443, Path: "/", Host: "shop.example.net", Interval: 5 * time.Second, Timeout: 3 * time.Second,
			Tolerated: 2, Rise: 2, HoldDown: steady, Verify: healthprobe.VerifyChain, ServerName: "shop.example.net", FastInterval: 500 * time.Millisecond,
			Ranges: rootRanges(),
		}},
		{ID: "sql", Host: "10.0.0.5", EachAddress: true, Check: healthprobe.Check{
			Protocol: healthprobe.TCP, Port: 5432, Interval: 2 * time.Second, Timeout: 2 * time.Second, Tolerated: 2, Rise: 2, HoldDown: steady,
		}},
		{ID: "syslog", Host: "10.0.0.6", EachAddress: true, Check: healthprobe.Check{
			Protocol: healthprobe.HTTP, Port: 8080, Path: "/ready", Host: "10.0.0.6:8080", Interval: time.Minute, Timeout: 20 * time.Second,
			Tolerated: 0, Rise: 5, HoldDown: steady, Ranges: []healthprobe.StatusRange{{Min: 200, Max: 299}},
		}},
	}
	if diff := cmp.Diff(want, s.Probes, cmpopts.EquateComparable(netip.Addr{})); diff != "" {
		t.Errorf("probes (-want +got):\n%s", diff)
	}
	for _, p := range s.Probes {
		if err := p.Validate(); err != nil {
			t.Errorf("the prober refuses what the document may say: %v", err)
		}
	}
}
