//go:build linux

package dns

import (
	"fmt"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/porttest"
)

// maxNameServer is the limit, in MiB, on the anonymous memory of a node that has only
// the dns role, one zone and the built-in location table. Such a node uses about 23 MiB.
const maxNameServer = 26

// TestMemory measures a name server after startup, after queries, and after several
// new plans, some of which change where clients are routed.
func TestMemory(t *testing.T) {
	const german = "A shop.gtm.test +subnet=193.99.144.0/24"
	at := porttest.Reserve(t, "127.0.0.1")
	n := harness.NewNode(t, "", fmt.Sprintf("node: {name: a, location: West Europe, roles: [dns], dataDir: state}\ndns: {listen: [%q]}\nservice: service.yaml\n", at), memoryService("West US 2", 0))
	n.Start(t)
	harness.AwaitAnswer(t, harness.StartTime, at, german, memoryAnswer(0))
	awaitMemoryLimit(t, n, "after startup")

	const flows, queries = 4, 10_000
	errs := make(chan error)
	for range flows {
		go func() { errs <- askMany(at, queries) }()
	}
	for range flows {
		if err := <-errs; err != nil {
			t.Fatal(err)
		}
	}
	awaitMemoryLimit(t, n, "after queries")

	for i, location := range []string{"West US 2", "East US", "Brazil South", "Brazil South", "West US 2"} {
		hosttest.Write(t, n.Dir, "service.yaml", memoryService(location, i+1))
		n.Signal(t, syscall.SIGHUP)
		harness.AwaitAnswer(t, harness.ConvergeTime, at, german, memoryAnswer(i+1))
	}
	awaitMemoryLimit(t, n, "after five new plans")
}

// memoryService is a service with an answer of its own for each version.
func memoryService(location string, version int) string {
	return fmt.Sprintf(`name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}, {name: ns2.gtm.test, addresses: [198.51.100.1]}]
profiles:
  - name: shop
    trafficRoutingMethod: Performance
    endpoints:
      - {name: a, target: %s, alwaysServe: Enabled, endpointLocation: West Europe}
      - {name: b, target: 198.51.100.1, alwaysServe: Enabled, endpointLocation: %s}
`, memoryAnswer(version), location)
}

func memoryAnswer(version int) string { return fmt.Sprintf("203.0.113.%d", version+1) }

// askMany asks n times, each time for another network.
func askMany(at netip.AddrPort, n int) error {
	for i := range n {
		line := fmt.Sprintf("A shop.gtm.test +subnet=%d.%d.%d.0/24", 1+i%200, i/200%256, i%256)
		if r, err := harness.Ask(at, line); err != nil || r.Status() != "NOERROR" {
			return fmt.Errorf("%s: got %s, %w", line, r.Text, err)
		}
	}
	return nil
}

// awaitMemoryLimit waits until the node has stayed within maxNameServer for two
// seconds. It has to wait because a node releases the memory that it used for
// startup or for a new plan about a second later.
func awaitMemoryLimit(t *testing.T, n *harness.Node, when string) {
	t.Helper()
	var used float64
	lastExceeded := time.Now()
	hosttest.Eventually(t, harness.ConvergeTime, when+": memory within the limit", func() (bool, string) {
		bytes, err := harness.AnonymousMemory(n.Process)
		if err != nil {
			t.Fatal(err)
		}
		if used = float64(bytes) / (1 << 20); used > maxNameServer {
			lastExceeded = time.Now()
		}
		return time.Since(lastExceeded) > 2*time.Second, fmt.Sprintf("%.1f MiB", used)
	})
	t.Logf("%s: %.1f MiB", when, used)
}
