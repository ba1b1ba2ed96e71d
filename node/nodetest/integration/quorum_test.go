package integration

import (
	"os"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/testing/longtest"
	"meridian/node/state/snapshot"
)

// TestQuorum checks that three locations agree on a target's health and show each vote, and that
// answers do not change while failover is paused.
func TestQuorum(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	first, second := newTarget(t, "127.0.0.51"), newTarget(t, "127.0.0.52")
	second.down()
	second.addr = "127.0.0.52:" + first.port()
	second.up(t)
	list := threeRegions()
	for _, r := range list {
		r.roles = "dns, probe"
	}
	c := startRegions(t, strings.Replace(threePlaces, "safety:", `  - name: shop
    trafficRoutingMethod: Priority
    ttl: 1
    monitorConfig: {protocol: TCP, port: `+first.port()+`, intervalInSeconds: 1, timeoutInSeconds: 1, toleratedNumberOfFailures: 0}
    endpoints:
      - {name: a, target: 127.0.0.51}
      - {name: b, target: 127.0.0.52}
safety:`, 1), list)
	everywhere := func(what, answer string) {
		t.Helper()
		for _, r := range c.list {
			wait(t, what+" at "+r.name, func() bool { return addrs(t, r.Node, "shop.gtm.test.") == answer })
		}
	}
	target := func(r *member) api.MatrixTarget {
		for _, x := range must[api.Matrix](t)(r.Node.API.Views.Matrix(t.Context())).Targets {
			if strings.HasPrefix(x.ID, "shop/a") {
				return x
			}
		}
		return api.MatrixTarget{}
	}
	for _, r := range c.list {
		wait(t, "three votes at "+r.name, func() bool { x := target(r); return len(x.Cells) == 3 && x.Conclusion == "ok" && x.Verdict == "up" })
	}
	first.down()
	everywhere("the second answer", "127.0.0.52")
	for _, r := range c.list {
		wait(t, "three votes against it at "+r.name, func() bool { x := target(r); return x.Conclusion == "target_down" && x.Verdict == "down" })
	}
	freeze := api.Switch{Object: string(intent.ServiceObject), Property: string(intent.Frozen), Text: snapshot.True, For: time.Hour}
	must[api.Change](t)(c.list[0].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{freeze}, operatorTerms()))
	first.up(t)
	for _, r := range c.list {
		wait(t, "votes for it at "+r.name, func() bool { return target(r).Conclusion == "ok" })
	}
	c.down(t, c.list[1])
	c.up(t, c.list[1])
	wait(t, "votes for it after a restart", func() bool { x := target(c.list[1]); return len(x.Cells) == 3 && x.Conclusion == "ok" })
	everywhere("frozen: the second answer still", "127.0.0.52")
	freeze.Text, freeze.For, freeze.Reset = "", 0, true
	must[api.Change](t)(c.list[2].Node.Declare.Overrides.Switch(t.Context(), []api.Switch{freeze}, operatorTerms()))
	everywhere("the first answer again", "127.0.0.51")
	c.down(t, c.list[2])
	wait(t, "two that vote", func() bool { return len(c.list[0].Base.Members.Voters()) == 2 })
	first.down()
	for _, r := range c.list[:2] {
		wait(t, "two agreeing at "+r.name, func() bool { return addrs(t, r.Node, "shop.gtm.test.") == "127.0.0.52" })
	}
	first.up(t)
}

// TestColdStart checks that after all nodes have stopped, any one of them serves the last plan and
// overrides alone.
func TestColdStart(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	jp := c.list[2]
	c.list[0].mustSetDisabled(t, "westus2", true)
	before, version := jp.contoso(t), jp.State.Publisher.Load().Version
	c.down(t, c.list...)
	c.up(t, jp)
	if got := jp.contoso(t); got != before || jp.State.Publisher.Load().Version != version {
		t.Errorf("got %s of %v, want %s of %v", got, jp.State.Publisher.Load().Version, before, version)
	}
	if got := jp.activeOverrides(t, "westus2"); len(got) != 1 {
		t.Errorf("got intent %+v, want the switch", got)
	}
	jp.mustSetDisabled(t, "westus2", false)
	c.up(t, c.list[0])
	wait(t, "the switch at the node that was gone", func() bool { return len(c.list[0].activeOverrides(t, "westus2")) == 0 })
}

// TestDuplicateName checks that a second node with the same name cannot join, and that both report
// it.
func TestDuplicateName(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:1])
	twin := &member{name: "us-1", location: "westus2", display: "West US 2", roles: "dns"}
	c.list = append(c.list, twin)
	twin.files = newNodeDir(t, threePlaces)
	twin.files.write(t, "gossip.key", c.key)
	twin.files.write(t, "secrets.key", strings.Repeat("1e", 32)+"\n")
	twin.backend = c.list[0].backend
	c.up(t, twin)
	for _, r := range c.list {
		wait(t, "the duplicate being told of", func() bool {
			return problem(must[api.Status](t)(r.Node.API.Views.Status(t.Context())), "node_duplicate") != ""
		})
	}
	c.down(t, twin)
}

// TestNameTakenOver: a node that was stopped and has lost its data directory, as
// a pod without a volume, comes back as a new one of the same name.
func TestNameTakenOver(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions())
	c.awaitReachable(t)
	jp := c.list[2]
	former := jp.Base.Members.ID()
	c.down(t, jp)
	if err := os.RemoveAll(jp.files.path("data")); err != nil {
		t.Fatal(err)
	}
	c.up(t, jp)
	for _, r := range c.list {
		wait(t, "the new node under its name at "+r.name, func() bool {
			id, _ := r.Serve.Router.NodeID("jp-1")
			return id == jp.Base.Members.ID()
		})
		if got := problem(must[api.Status](t)(r.Node.API.Views.Status(t.Context())), "node_duplicate"); got != "" {
			t.Errorf("%s: got %q, want no duplicate", r.name, got)
		}
	}
	if jp.Base.Members.ID() == former {
		t.Errorf("got the identity %s again, want a new one", former)
	}
}
