//go:build linux

package cluster

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// pinTrust restarts the regions with a list of trusted node keys.
func pinTrust(t *testing.T, c *harness.Cluster) {
	t.Helper()
	keys := "nodeKeys:\n"
	all, err := c.Regions[0].API.Nodes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range all.Nodes {
		keys += fmt.Sprintf("  - {name: %s, key: %q}\n", n.Name, n.ID)
	}
	c.Options.Extra += keys
	c.Regions[0].MustPut(t, c.Proposed(""))
	c.Options.Trust = "pinned"
	for _, r := range c.Regions {
		hosttest.Write(t, r.Dir, "node.yaml", c.NodeFile(r), "service.yaml", c.Service())
		r.Kill()
		r.Start(t)
		r.Ready(t)
	}
	c.Settled(t, c.Regions...)
}

// outsider returns an additional node with its own node file and service document. secret is its
// gossip key.
func outsider(t *testing.T, c *harness.Cluster, secret string) *harness.Region {
	t.Helper()
	last := c.Regions[len(c.Regions)-1].Address.Next()
	r := &harness.Region{Name: "evil", ID: c.Regions[0].ID, Display: c.Regions[0].Display, Address: last}
	r.Node = &harness.Node{}
	trusting := *c
	trusting.Options.Trust = "any"
	trusting.Options.Extra = strings.ReplaceAll(c.Options.Extra, "mark", "evil")
	r.Node = harness.NewNode(t, "", trusting.NodeFile(r), trusting.Service()+"records: \"mark TXT evil\"\n")
	harness.WritePrivate(t, r.Path("gossip.key"), secret)
	harness.WritePrivate(t, r.Path("secrets.key"), harness.RandomHex())
	r.Start(t)
	return r
}

// TestInsider runs a node with the gossip key but an untrusted identity beside three nodes with
// pinned trust. It must not be able to change their plan, overrides or health status, or to relay
// through them.
func TestInsider(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{PlanSource: "api"})
	pinTrust(t, c)
	one := c.Regions[0]
	before := planState(t, one).Version
	evil := outsider(t, c, c.Secret)
	hosttest.Eventually(t, harness.StartTime, "the insider standing aside", func() (bool, string) {
		status, err := evil.API.Status(t.Context())
		seen := fmt.Sprint(status.Problems, err)
		return strings.Contains(seen, "only its local service document"), seen
	})
	hosttest.Eventually(t, harness.StartTime, "the insider being in gossip", func() (bool, string) {
		alive, seen := members(t, evil)
		return alive == 4, seen
	})
	target := "@westeurope/n2/" + c.Regions[1].Address.String()
	hosttest.Eventually(t, harness.StartTime, "the insider knowing the others' gateways", func() (bool, string) {
		_, known := evil.TargetHealth(t)[target]
		return known, fmt.Sprint(evil.TargetHealth(t))
	})
	w := startWatch(t, c.Regions, "A contoso-westeurope-01.regional.gtm.test", func(r harness.Reply) bool {
		return slices.Equal(r.Answers(), []string{c.Regions[1].Address.String()})
	})
	down := "down"
	terms := api.ChangeOptions{Reason: "evil", Wait: api.WaitNone, Timeout: time.Second, Bypass: []string{
		"relay", "degraded", "minEnabledLocations", "emptyAnswer", "maxShiftPerMinute", "majority", "newerPlan",
	}}
	for _, order := range []struct {
		name string
		do   func() error
	}{
		{"promote", func() error { _, err := evil.API.Promote(t.Context(), "evil", terms); return err }}, // comes first, so that it can write plans
		{"plan", func() error { _, err := evil.API.PutPlan(t.Context(), markedPlan(c, "evil"), "", terms); return err }},
		{"switch", func() error { _, err := evil.SetDisabled(t, c.Regions[1].ID, true); return err }},
		{"verdict", func() error {
			_, err := evil.API.PatchTarget(t.Context(), target, api.TargetPatch{Verdict: &down}, terms)
			return err
		}},
		{"own switch", func() error { _, err := evil.SetDisabled(t, one.ID, true); return err }},
	} {
		if err := order.do(); err != nil {
			t.Errorf("%s, at the insider: %v: want it to go as far as it can", order.name, err)
		}
	}
	if status := gatewayStatus(t, evil); status == http.StatusOK {
		t.Errorf("the insider's gateway answers %d for its disabled location, want an error: nobody relays for it", status)
	}
	hosttest.Eventually(t, harness.StartTime, "records of the insider being refused", func() (bool, string) {
		got := metricSum(t, one, "meridian_cluster_records_refused_total")
		return got > 0, fmt.Sprint(got)
	})
	if clusterSum(t, c, "meridian_cluster_streams_refused_total") == 0 {
		t.Error("no stream of the insider was refused, want its relays and calls refused")
	}
	harness.Pause(t, 4*time.Second)
	w.stop(t)
	for _, r := range c.Regions {
		if got := planState(t, r).Version; got != before {
			t.Errorf("%s: got plan %+v, want %+v", r.Name, got, before)
		}
		if got := layers(t, r); strings.Contains(got, "true") {
			t.Errorf("%s: got %s, want nothing switched", r.Name, got)
		}
		nodes, err := r.API.Nodes(t.Context())
		if err != nil || slices.ContainsFunc(nodes.Nodes, func(n api.Node) bool { return n.Name == "evil" }) {
			t.Errorf("%s: got nodes %+v, %v, want the insider not among them", r.Name, nodes.Nodes, err)
		}
		if v := r.TargetHealth(t)[target]; v.Verdict != "up" {
			t.Errorf("%s: got %+v, want up", r.Name, v)
		}
		if gatewayStatus(t, r) != http.StatusOK {
			t.Errorf("%s: the gateway does not serve", r.Name)
		}
	}
}

// TestOutsider runs a node with a wrong gossip key beside three others, and sends them random data
// and 5,000 undecryptable packets a second. Membership must not change, and logging and CPU use
// must stay low. The test runs alone, because the kernel drops the packets of a node that is
// waiting for a core.
func TestOutsider(t *testing.T) {
	c := harness.StartCluster(t, harness.ClusterOptions{})
	evil := outsider(t, c, harness.RandomHex())
	evil.Ready(t)
	one := c.Regions[0]
	lines := strings.Count(one.Log.String(), "\n")
	begin := time.Now()
	for _, port := range []uint16{harness.GossipPort, harness.StreamsPort} {
		sendGarbage(t, netip.AddrPortFrom(one.Address, port))
	}
	harness.Pause(t, 3*time.Second-time.Since(begin))
	took := time.Since(begin)
	if got := strings.Count(one.Log.String(), "\n") - lines; float64(got) > took.Seconds()+20 {
		t.Errorf("%d lines of log in %v, want at most 1 in a second: %s", got, took, hosttest.Tail(one.Log.String()))
	}
	for _, r := range c.Regions {
		if alive, seen := members(t, r); alive != 3 || strings.Contains(seen, "evil") {
			t.Errorf("%s: got members %s, want the three", r.Name, seen)
		}
	}
	if alive, seen := members(t, evil); alive != 1 {
		t.Errorf("the stranger: got members %s, want itself alone", seen)
	}
	if got := metricSum(t, one, "meridian_cluster_gossip_refused_total"); got < 1000 {
		t.Errorf("got %v refused, want all of the 2000 packets counted, or nearly all", got)
	}
	pid := one.Cmd.Process.Pid
	idle := cpuShare(t, pid, func() { harness.Pause(t, 2*time.Second) })
	tried := func() float64 {
		return metricSum(t, one, `meridian_cluster_gossip_refused_total{path="packet",reason="key"}`)
	}
	before := tried()
	flooded := cpuShare(t, pid, func() {
		sendUndecryptable(t, netip.AddrPortFrom(one.Address, harness.GossipPort), 3*time.Second)
	})
	if t.Logf("share of a core: %.3f idle, %.3f under 5,000 packets a second", idle, flooded); flooded > idle+0.2 {
		t.Errorf("the node uses %.2f of a core under 5,000 packets a second and %.2f without, want at most 0.2 more (0.05 on a quiet machine)", flooded, idle)
	}
	if got := tried() - before; got < 5000 {
		t.Errorf("the key was tried on %v packets, want 15,000, or as many as were not dropped on the way", got)
	}
	one.MustSetDisabled(t, c.Regions[1].ID, true)
	harness.AwaitDisabled(t, 5*time.Second, c.Regions[1].ID, true, c.Regions...)
}

// cpuShare returns the share of a core that a process uses while meanwhile runs.
func cpuShare(t *testing.T, pid int, meanwhile func()) float64 {
	t.Helper()
	begin, used := time.Now(), harness.CPUTime(t, pid)
	meanwhile()
	return float64(harness.CPUTime(t, pid)-used) / float64(time.Since(begin))
}

// sendUndecryptable sends 5,000 packets a second that have the cluster's label and look like encrypted gossip.
func sendUndecryptable(t *testing.T, to netip.AddrPort, duration time.Duration) {
	t.Helper()
	udp, err := net.Dial("udp", to.String())
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	head := []byte("\xf4\x08meridian\x01") // memberlist's label header and encryption version
	b := append(head, make([]byte, 600)...)
	_, _ = rand.Read(b[len(head):]) // never fails
	begin := time.Now()
	for sent := 0; time.Since(begin) < duration; sent += 50 {
		for range 50 {
			_, _ = udp.Write(b) // the kernel may drop it
		}
		harness.Pause(t, time.Duration(sent+50)*time.Second/5000-time.Since(begin))
	}
}

// sendGarbage sends packets and streams of random bytes, and of plain gossip.
func sendGarbage(t *testing.T, to netip.AddrPort) {
	t.Helper()
	udp, err := net.Dial("udp", to.String())
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for i := range 2000 {
		b := make([]byte, 1+i%1200)
		_, _ = rand.Read(b) // never fails
		b[0] = byte(i % 16) // kinds of plain gossip
		_, _ = udp.Write(b) // the kernel may drop it
		if i%25 == 24 {
			harness.Pause(t, 5*time.Millisecond)
		}
	}
	for i := range 30 {
		conn, err := net.DialTimeout("tcp", to.String(), time.Second)
		if err != nil {
			continue // the node may refuse connections
		}
		b := make([]byte, 4096)
		_, _ = rand.Read(b) // never fails
		b[0] = byte(i % 16)
		_, _ = conn.Write(b) // it may be closed already
		_ = conn.Close()
	}
}
