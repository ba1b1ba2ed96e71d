//go:build linux

package e2e

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"meridian/internal/testing/porttest"
)

// maxNameServer is what a node with the role dns alone, one zone and the
// built-in region table may have in memory, in MiB. That table takes about 9 MiB
// more than the country table.
const maxNameServer = 49

// TestMemory measures a name server after its start, after queries and after
// new plans, those among them that change where clients are sent to.
func TestMemory(t *testing.T) {
	const german = "A shop.gtm.test +subnet=193.99.144.0/24"
	at := porttest.Reserve(t, "127.0.0.1")
	n := newNode(t, "", fmt.Sprintf("node: {name: a, location: West Europe, roles: [dns], dataDir: state}\ndns: {listen: [%q]}\nservice: service.yaml\n", at), memoryService("West US 2", 0))
	n.start(t)
	answered(t, startTime, at, german, memoryAnswer(0))
	n.small(t, "started")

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
	n.small(t, "asked")

	for i, location := range []string{"West US 2", "East US", "Brazil South", "Brazil South", "West US 2"} {
		write(t, n.dir, "service.yaml", memoryService(location, i+1))
		n.signal(t, syscall.SIGHUP)
		answered(t, converge, at, german, memoryAnswer(i+1))
	}
	n.small(t, "five new plans")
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
		if r, err := ask(at, line); err != nil || r.status() != "NOERROR" {
			return fmt.Errorf("%s: got %s, %w", line, r.text, err)
		}
	}
	return nil
}

// small wants that the process soon has little in memory for two seconds in a row:
// what its start or a plan took is given back a second later.
func (n *node) small(t *testing.T, when string) {
	t.Helper()
	last := time.Now() // that it was not little
	eventually(t, converge, when+": little memory", func() (bool, string) {
		resident, proportional := n.resident(t)
		if resident > maxNameServer || proportional > maxNameServer {
			last = time.Now()
		}
		return time.Since(last) > 2*time.Second, fmt.Sprintf("%.1f MiB resident, %.1f MiB proportional", resident, proportional)
	})
}

// resident returns the resident and the proportional set size of the process in
// MiB (proc_pid_smaps(5)).
func (p *process) resident(t *testing.T) (rss, pss float64) {
	t.Helper()
	text := read(t, fmt.Sprintf("/proc/%d/smaps_rollup", p.cmd.Process.Pid))
	sizes := map[string]float64{}
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) == 3 && f[2] == "kB" {
			kb, _ := strconv.Atoi(f[1])
			sizes[f[0]] = float64(kb) / 1024
		}
	}
	if sizes["Rss:"] == 0 || sizes["Pss:"] == 0 {
		t.Fatalf("no sizes in %q", text)
	}
	return sizes["Rss:"], sizes["Pss:"]
}
