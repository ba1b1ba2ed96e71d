//go:build linux

package dns

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// TestLoadReportsMoveAnswers reports errors in a probe response, and load through the CLI.
func TestLoadReportsMoveAnswers(t *testing.T) {
	harness.Parallel(t)
	us, eu, port := harness.ReserveAddresses(t), harness.ReserveAddresses(t), uint16(0)
	var headers [2]atomic.Value
	for i, at := range []netip.Addr{us, eu} {
		l, err := net.Listen("tcp", netip.AddrPortFrom(at, port).String())
		if err != nil {
			t.Fatal(err)
		}
		port = l.Addr().(*net.TCPAddr).AddrPort().Port()
		headers[i].Store("errors=0, rps=100, load=high")
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/probed" {
				w.Header().Set("Meridian-Load", headers[i].Load().(string))
			}
		})}
		go server.Serve(l)
		t.Cleanup(func() { server.Close() })
	}
	profile := func(name, mode, path string) string {
		return fmt.Sprintf(`  - name: %s
    steering: %s
    trafficRoutingMethod: Weighted
    ttl: 1
    monitorConfig: {protocol: HTTP, port: %d, path: %s, intervalInSeconds: 1, timeoutInSeconds: 1}
    endpoints: [{name: us, target: %s, location: westus2}, {name: eu, target: %s, location: westeurope}]
`, name, mode, port, path, us, eu)
	}
	c := harness.NewCluster(t, harness.ClusterOptions{Extra: profile("probed", "apply", "/probed") + profile("shop", "observe", "/probed") + profile("posted", "apply", "/")})
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "node.yaml", strings.Replace(c.NodeFile(r), "admin: {",
			fmt.Sprintf("admin: {listen: %q, auth: auto, ", r.AdminAddress()), 1))
	}
	c.Start(t)
	expect := func(name string, least, most int) {
		t.Helper()
		for _, r := range c.Regions {
			hosttest.Eventually(t, time.Minute, fmt.Sprintf("%d to %d of 200 answers for %s in Europe", least, most, name), func() (bool, string) {
				n := 0
				for range 200 {
					if slices.Contains(harness.MustAsk(t, r.At(), "A "+name+".gtm.test").Answers(), eu.String()) {
						n++
					}
				}
				return n >= least && n <= most, fmt.Sprint(n)
			})
		}
	}
	expect("probed", 70, 130)
	expect("posted", 70, 130)
	r := c.Regions[1]
	team := harness.TeamCLI{T: t, At: r, Token: r.NewToken(t, "team", "operator", "probed", "posted")}
	team.Can("health", `ignored: load "high"`)
	headers[1].Store("errors=60%, rps=100")
	team.Can("steering report westus2 --profile posted --load 0.2", "accepted")
	team.Can("steering report west-europe --profile posted --load 500%", "accepted")
	team.Cannot("steering report westeurope --profile shop --load 1", "profile/shop")
	team.Cannot("steering report mars --profile posted --load 1", "no endpoint")
	expect("probed", 0, 10)
	expect("posted", 0, 40)
	expect("shop", 70, 130)
	team.Can("steering", "60.0%")
	team.Can("resolve probed --explain", "steering of probed in westeurope")
	team.Cannot("status", "probed in westeurope")
}
