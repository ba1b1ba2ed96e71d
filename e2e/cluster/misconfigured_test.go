//go:build linux

package cluster

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"

	"meridian/admin/api"
	"meridian/e2e/harness"
	"meridian/internal/testing/hosttest"
)

// awaitProblem waits until the status of a node has a problem.
func awaitProblem(t *testing.T, n *harness.Node, code, subject string) {
	t.Helper()
	hosttest.Eventually(t, harness.StartTime, "status telling "+code+" of "+subject, func() (bool, string) {
		s := n.Status(t)
		return !s.OK && slices.ContainsFunc(s.Problems, func(p api.Problem) bool {
			return p.Code == code && p.Subject == subject && p.Severity != "info"
		}), fmt.Sprintf("%+v", s.Problems)
	})
}

// TestMisconfiguredNode restarts a node with a wrong gossip key, with no key, and with a misspelled location.
// The other nodes must report a problem, and both sides must name a wrong key as the cause.
func TestMisconfiguredNode(t *testing.T) {
	harness.Parallel(t)
	c := harness.StartCluster(t, harness.ClusterOptions{Regions: 2})
	one, two := c.Regions[0], c.Regions[1]
	again := func(change func()) {
		t.Helper()
		if err := two.Stop(t, syscall.SIGTERM); err != nil {
			t.Errorf("stopping: %v", err)
		}
		change()
		two.Start(t)
		two.Ready(t)
	}
	again(func() { harness.WritePrivate(t, two.Path("gossip.key"), harness.RandomHex()) })
	awaitProblem(t, one.Node, "gossip_key_differs", "cluster")
	awaitProblem(t, two.Node, "gossip_key_differs", "cluster")
	again(func() { remove(t, two.Path("gossip.key")) })
	awaitProblem(t, one.Node, "node_apart", "node/"+two.Name)
	again(func() {
		harness.WritePrivate(t, two.Path("gossip.key"), c.Secret)
		overwrite(t, two.Path("node.yaml"), strings.Replace(c.NodeFile(two), two.Display, "West Erope", 1))
	})
	awaitProblem(t, one.Node, "unassigned", "node/"+two.Name)
	awaitProblem(t, two.Node, "unassigned", "node/"+two.Name)
	again(func() { overwrite(t, two.Path("node.yaml"), c.NodeFile(two)) })
	c.Settled(t, one, two)
	hosttest.Eventually(t, harness.StartTime, "all being well", func() (bool, string) {
		s := one.Status(t)
		return s.OK, fmt.Sprintf("%+v", s.Problems)
	})
}

// TestSecretSetWhileNodeIsDown sets a secret while one of two nodes is down, and starts that node while the
// other is down. Both gateways must end up using the newest value without a further restart.
func TestSecretSetWhileNodeIsDown(t *testing.T) {
	harness.Parallel(t)
	o := echoingCredentials(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Allow: "127.0.0.0/8", Extra: fmt.Sprintf(`
backends: [{name: partner, url: %q, credentials: {header: {X-Key: [{secret: partner}]}}}]
apis: [{name: partner, path: /partner, backend: partner}]
`, o.URL)})
	one, two := c.Regions[0], c.Regions[1]
	for _, r := range c.Regions {
		r.Start(t)
	}
	for _, r := range c.Regions {
		r.Ready(t)
	}
	c.Settled(t, one, two)
	sends := func(r *harness.Region, value string) {
		t.Helper()
		hosttest.Eventually(t, harness.StartTime, r.Name+" sending "+value, func() (bool, string) {
			resp, err := http.Get("http://" + netip.AddrPortFrom(r.Address, harness.HTTPPort).String() + "/partner")
			if err != nil {
				return false, err.Error()
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			return err == nil && string(body) == "key "+value, fmt.Sprint(resp.Status, " ", string(body))
		})
	}
	set := func(r *harness.Region, value string) string {
		hosttest.Write(t, r.Dir, "value", value)
		hosttest.Run(t, "meridian", "--server", r.Server(), "secret", "set", "partner", "--file", r.Path("value"),
			"--reason", "test")
		return value
	}
	rotate := func(r *harness.Region, _ string) string {
		return strings.TrimSpace(hosttest.Run(t, "sh", "-c",
			"meridian --server "+r.Server()+" secret rotate partner --reason test 2>/dev/null"))
	}
	ends := map[string]func(*harness.Region){
		"killed":  func(r *harness.Region) { r.Kill() },
		"stopped": func(r *harness.Region) { _ = r.Stop(t, syscall.SIGTERM) },
	}
	set(one, "first")
	sends(one, "first")
	sends(two, "first")
	last := "first"
	for how, end := range ends {
		for i, change := range []func(*harness.Region, string) string{set, rotate} {
			for _, pair := range [][2]*harness.Region{{one, two}, {two, one}} {
				here, away := pair[0], pair[1]
				end(away)
				value := change(here, fmt.Sprint(how, i, here.Name))
				sends(here, value)
				end(here)
				away.Start(t)
				away.Ready(t)
				sends(away, last) // the newest it has heard of
				here.Start(t)
				here.Ready(t)
				sends(here, value)
				sends(away, value)
				last = value
			}
		}
	}
}

func TestWrongGossipKeyAtFirstStart(t *testing.T) {
	harness.Parallel(t)
	c := harness.NewCluster(t, harness.ClusterOptions{Regions: 2})
	harness.WritePrivate(t, c.Regions[1].Path("gossip.key"), harness.RandomHex())
	for _, r := range c.Regions {
		r.Start(t)
		r.Ready(t)
	}
	for _, r := range c.Regions {
		awaitProblem(t, r.Node, "gossip_key_differs", "cluster")
	}
}

func TestMisspelledPrimaryNode(t *testing.T) {
	harness.Parallel(t)
	r := harness.NewCluster(t, harness.ClusterOptions{Regions: 2, Extra: "primaryNode: nobody\n"}).Regions[0]
	r.Start(t)
	r.Ready(t)
	if p, err := r.API.Plan(t.Context()); err != nil || !strings.Contains(p.Writer.Why, "primaryNode is nobody") {
		t.Errorf("got %+v, %v, want the name that no node has", p.Writer, err)
	}
}
