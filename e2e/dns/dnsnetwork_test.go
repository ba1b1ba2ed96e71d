//go:build linux

package dns

import (
	"net/netip"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestNetworkFailsUnderDNS checks that failed sends are counted, and that the name server recovers
// with the network, even if the interface was replaced.
func TestNetworkFailsUnderDNS(t *testing.T) {
	harness.Parallel(t)
	net := harness.NewInternet(t)
	ns, server := net.Attach(t, 1)
	clients, client := net.Attach(t, 2)
	n := harness.Serve(t, ns, `
node: {name: test-1, location: West US 2, roles: [dns, admin], dataDir: state}
dns: {listen: [":53"]}
admin: {socket: admin.sock}
service: service.yaml
`, harness.LoneService("192.0.2.81"))
	at := netip.AddrPortFrom(server, 53)
	asked := func(patience time.Duration) (r harness.Reply, err error) {
		clients.Inside(t, func() { r, err = harness.AskWithin(at, "A web.gtm.test", patience) })
		return r, err
	}
	answers := func(when string) {
		t.Helper()
		hosttest.Eventually(t, harness.ConvergeTime, "an answer "+when, func() (bool, string) {
			r, err := asked(time.Second)
			return err == nil && len(r.Answers()) == 1, r.Text
		})
	}
	answers("at first")
	route := func(do string) {
		t.Helper()
		hosttest.Run(t, "ip", "-n", string(ns), "route", do, "prohibit", client.String())
	}
	route("add")
	if r, err := asked(time.Second / 4); err == nil {
		t.Errorf("got %q on a way that is prohibited", r.Text)
	}
	n.Metric(t, `meridian_dns_dropped_total\{reason="unsent"\} [1-9]`)
	route("delete")
	answers("when the way is allowed again")
	hosttest.Run(t, "ip", "-n", string(ns), "link", "delete", "eth0")
	net.Link(t, ns, 1)
	answers("over another interface")
}
