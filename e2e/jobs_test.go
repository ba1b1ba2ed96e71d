//go:build linux

package e2e

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// These tests and TestDrill cover the three main jobs. `make test` runs them, so they
// must need neither root nor any program besides Go.

// TestDelegateZone adds the output of `zone delegation` to a parent zone, and follows
// the parent's referral to each name server, as a resolver would.
func TestDelegateZone(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2})
	parent := harness.Serve(t, "", `
node: {name: parent, location: West US 2, roles: [dns, admin], dataDir: state}
dns: {listen: ["127.0.0.1:0"]}
resolver: {servers: ["127.0.0.1:1"]}
admin: {socket: admin.sock}
service: service.yaml
`, fmt.Sprintf(`
name: parent
zone: test
nameServers: [{name: ns.test, addresses: [127.0.0.1]}]
locations: [{name: West US 2, primary: true}]
records: %q
`, hosttest.Run(t, "meridian", "--server", c.Regions[0].Server(), "zone", "delegation")))

	referral := harness.MustAsk(t, parent.DNS(t), "A contoso.gtm.test")
	var servers []string
	glue := map[string]netip.Addr{}
	for line := range strings.Lines(referral.Text) {
		switch f := strings.Fields(line); {
		case len(f) != 6:
		case f[0] == "authority" && f[1] == "gtm.test." && f[4] == "NS":
			servers = append(servers, f[5])
		case f[0] == "additional" && f[4] == "A":
			glue[f[1]] = netip.MustParseAddr(f[5])
		}
	}
	if len(servers) != 2 || len(glue) != 2 {
		t.Fatalf("got\n%s\nwant a referral to two name servers, with their addresses", referral.Text)
	}
	slices.Sort(servers)
	for _, name := range servers {
		at := netip.AddrPortFrom(glue[name], harness.FixedPort)
		if got := harness.MustAsk(t, at, "NS gtm.test"); !strings.HasPrefix(got.Text, "NOERROR qr aa") ||
			!slices.Equal(got.Answers(), servers) {
			t.Errorf("%s: got\n%s\nwant an authoritative answer with %v", name, got.Text, servers)
		}
		harness.AwaitAnswer(t, harness.StartTime, at, "A "+name, glue[name].String())
		for i, r := range c.Regions {
			harness.AwaitAnswer(t, harness.StartTime, at, "A contoso.gtm.test +subnet="+groups()[i], r.Address.String())
		}
	}
}

// TestDisableAndEnable takes each region out of service and back, at another region's
// node. Its clients must move and return, and no request to any gateway may fail.
func TestDisableAndEnable(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2, TTL: 1})
	clients := startDrillClients(c.Regions)
	for i, r := range c.Regions {
		other := c.Regions[1-i]
		for _, step := range []struct {
			command string
			want    *harness.Region
		}{{"disable", other}, {"enable", r}} {
			hosttest.Run(t, "meridian", "--server", other.Server(), "location", step.command, r.ID, "--reason",
				"maintenance", "--wait", "all")
			for _, server := range c.Regions {
				harness.AwaitAnswer(t, harness.StartTime, server.At(), "A contoso.gtm.test +subnet="+groups()[i],
					step.want.Address.String())
			}
			harness.Pause(t, time.Second) // so that the clients send requests in this state
		}
	}
	clients.Stop()
	if n, examples := clients.Failed(); n > 0 {
		t.Errorf("%d requests failed:\n%s", n, examples)
	}
	for _, r := range c.Regions {
		if got := clients.requests[r]; len(got) == 0 || slices.ContainsFunc(got, func(s observation) bool { return s.status >= 400 }) {
			t.Errorf("%s: want requests that all succeeded, got %v", r.ID, got)
		}
	}
}
