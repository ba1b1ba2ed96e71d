//go:build linux

package dns

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

func serveWithQueryLog(t *testing.T, keys string) *harness.Node {
	t.Helper()
	hosttest.Need(t, "dig", "dnstap-read")
	var host hosttest.Namespace
	return harness.Serve(t, host, `node: {name: logger, location: West Europe, roles: [dns, admin], dataDir: state}
dns: {listen: ["127.0.0.1:0"], queryLog: {`+keys+`}}
admin: {socket: admin.sock}
service: service.yaml
`, `name: shop
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [127.0.0.1]}]
profiles:
  - name: shop
    trafficRoutingMethod: Priority
    endpoints: [{name: a, target: 192.0.2.7, alwaysServe: Enabled}]
`)
}

func digShop(t *testing.T, n *harness.Node, options ...string) {
	t.Helper()
	hosttest.Run(t, append([]string{"dig", "@127.0.0.1", "-p", fmt.Sprint(n.DNS(t).Port()), "shop.gtm.test"},
		options...)...)
}

// awaitLogged waits until dnstap-read finds exactly n queries and n replies in a file.
func awaitLogged(t *testing.T, path string, n int) (out string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, fmt.Sprint(n, " logged queries"), func() (bool, string) {
		var err error
		out, err = hosttest.Attempt(t, "dnstap-read", "-p", path)
		return err == nil && strings.Count(out, " AQ ") == n && strings.Count(out, " AR ") == n, out
	})
	return out
}

func TestQueryLogFile(t *testing.T) {
	harness.Parallel(t)
	n := serveWithQueryLog(t, "file: log/queries, truncateAddresses: true")
	path := n.Path("log/queries")
	digShop(t, n, "+subnet=198.51.100.77/32")
	digShop(t, n, "+tcp", "+subnet=2001:db8:1:abcd::/64")
	digShop(t, n, "+ednsopt=8:00012000c633644dff") // a client subnet that is too long
	// These two are not logged.
	digShop(t, n, "+opcode=update")
	hosttest.Run(t, "meridian", "--server", n.Server(), "resolve", "shop.gtm.test")
	checkOutput(t, awaitLogged(t, path, 3),
		[]string{`AQ 127\.0\.0\.0:\d+ .* UDP \d+b shop\.gtm\.test/IN/A`, `AR .* TCP `, `A\s+192\.0\.2\.7`, `198\.51\.100\.0/24`, `2001:db8:1::/48`, `FORMERR`},
		[]string{`127\.0\.0\.1`, `100\.77`, `abcd`, `COOKIE`})

	for i, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		n.Stop(t, signal)
		awaitLogged(t, path, 3+i)
		n.Start(t)
		n.Ready(t)
		digShop(t, n)
		awaitLogged(t, path, 4+i)
	}
	checkOutput(t, hosttest.Run(t, "dnstap-read", "-y", path), []string{`identity: logger`}, nil)
}

func TestQueryLogSampling(t *testing.T) {
	harness.Parallel(t)
	n := serveWithQueryLog(t, "file: queries, samplePercent: 25")
	at := n.DNS(t)
	for range 1000 {
		harness.MustAsk(t, at, "A shop.gtm.test.")
	}
	var out string
	hosttest.Eventually(t, harness.StartTime, "a later query being logged", func() (bool, string) {
		harness.MustAsk(t, at, "A later.gtm.test.")
		out, _ = hosttest.Attempt(t, "dnstap-read", n.Path("queries"))
		return strings.Contains(out, "later"), hosttest.Tail(out)
	})
	if got := strings.Count(out, "shop") / 2; got < 160 || got > 340 { // over six standard deviations
		t.Errorf("got %d of 1000 queries, want about 250", got)
	}
}

// TestQueryLogSocket starts the reader after the node, and then restarts it.
func TestQueryLogSocket(t *testing.T) {
	harness.Parallel(t)
	hosttest.Need(t, "fstrm_capture")
	socket, port := hosttest.Folder(t)+"/dnstap.sock", fmt.Sprint(porttest.Reserve(t, "127.0.0.1").Port())
	for name, c := range map[string]struct {
		keys  string
		flags []string
	}{
		"unix": {"socket: " + socket, []string{"-u", socket}},
		"tcp":  {"address: '127.0.0.1:" + port + "'", []string{"-a", "127.0.0.1", "-p", port}},
	} {
		t.Run(name, func(t *testing.T) {
			n := serveWithQueryLog(t, c.keys)
			for round := 1; round <= 2; round++ {
				digShop(t, n)
				hosttest.Eventually(t, harness.StartTime, "the loss being reported", func() (bool, string) {
					p, _ := n.Problem(t, "query_log_failing")
					return strings.Contains(p.Text, fmt.Sprintf("(%d since", round)), p.Text
				})
				n.Metric(t, fmt.Sprint("meridian_dns_query_log_lost_total ", round))
				path := n.Path(fmt.Sprint("capture", round))
				reader := hosttest.Start(t, nil, append([]string{"fstrm_capture", "-t", "protobuf:dnstap.Dnstap", "-w", path},
					c.flags...)...)
				n.Says(t, harness.StartTime, fmt.Sprint("lost_total=", round))
				digShop(t, n, "+subnet=198.51.100.77/32")
				hosttest.Eventually(t, harness.StartTime, "the reader receiving the query", func() (bool, string) {
					reader.Signal(t, syscall.SIGHUP) // flushes its file
					return strings.Count(hosttest.Read(t, path), "shop") >= 2, reader.Log.String()
				})
				reader.Stop(t, syscall.SIGTERM)
				checkOutput(t, awaitLogged(t, path, 1), []string{`AQ 127\.0\.0\.1:`, `198\.51\.100\.77/32`}, nil)
			}
		})
	}
}
