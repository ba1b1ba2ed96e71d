package integration

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
	"meridian/node"
)

// keysOf returns a nodeKeys section that lists the members.
func keysOf(list ...*member) string {
	text := "nodeKeys:\n"
	for _, r := range list {
		text += fmt.Sprintf("  - {name: %s, key: %q}\n", r.name, r.Base.Members.ID())
	}
	return text
}

// TestPinned checks that nodes that restart with pinned trust use the keys in their stored plan.
// They reject a plan that omits the primary's key, because they could accept no later plan.
func TestPinned(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, threePlaces, threeRegions()[:2])
	us, eu := c.list[0], c.list[1]
	c.awaitReachable(t)
	put := func(text string) error {
		us.files.write(t, "service.yaml", threePlaces+text)
		_, err := us.Declare.Plans.Loader.Reload(t.Context())
		return err
	}
	both, self := keysOf(us, eu), keysOf(eu)
	if err := put(both); err != nil {
		t.Fatal(err)
	}
	c.awaitPlan(t, 2)
	for _, r := range []*member{eu, us} {
		c.down(t, r)
		r.edit = func(o *node.Options) { o.Config.Cluster.Pinned = true }
		c.up(t, r)
		if got := r.seq(); got != 2 {
			t.Errorf("%s: starts with plan %d, want 2, which lists its writer", r.name, got)
		}
	}
	c.awaitReachable(t)
	if err := put(self); err == nil || !strings.Contains(err.Error(), "the primary, node us-1, is not listed. Node eu-1 trusts") {
		t.Errorf("a plan without its writer: got %v\n%s", err, us.files.log.String())
	}
	c.down(t, eu)
	if err := put(self); err != nil {
		t.Fatalf("nobody there to refuse it: %v", err)
	}
	c.up(t, eu)
	wait(t, "the plan being refused", func() bool { return statusOf(t, eu.Node, "plan_refused") != "" })
	if got := eu.seq(); got != 2 {
		t.Errorf("eu-1 serves plan %d, want 2", got)
	}
	if err := put(both + "records: \"mark TXT new\"\n"); err != nil {
		t.Fatal(err)
	}
	wait(t, "the next plan that lists all", func() bool { return eu.seq() >= 4 })
}

// A rebuilt node gets no reports until it is listed, but knows that its plan is outdated.
func TestUnlistedNodeStandsAside(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	c := startRegions(t, ownGateways, withGateways(threeRegions()[:2]))
	us, eu := c.list[0], c.list[1]
	c.awaitReachable(t)
	const protected = `apis: [{name: a, path: /, serviceUrl: "http://127.0.0.1:9", subscriptionRequired: true}]`
	image := ownGateways + keysOf(us, eu)
	us.files.write(t, "service.yaml", image+protected)
	c.awaitPlan(t, 2)
	us.awaitReady(t)
	eu.crash(t)
	us.crash(t)
	us.edit = func(o *node.Options) { o.Config.Cluster.Pinned = true }
	c.up(t, us)
	os.RemoveAll(eu.files.path("data"))
	eu.files.write(t, "service.yaml", image)
	eu.edit = func(o *node.Options) {
		o.Config.Cluster.Pinned, o.Config.Cluster.Join = true, []string{us.Base.Members.Cluster().GossipAddr()}
		o.Config.Service = eu.files.path("service.yaml")
	}
	c.up(t, eu)
	wait(t, "the outdated plan to be noticed", func() bool {
		return strings.Contains(statusOf(t, eu.Node, "node_not_ready"), "only its local service document")
	})
	if status, _, _ := eu.visit(t, "contoso.gtm.test"); status < 500 || !eu.refusesQueries(t) {
		t.Errorf("got status %d or a DNS answer from the old document", status)
	}
	us.files.write(t, "service.yaml", ownGateways+keysOf(us, eu)+protected)
	eu.awaitReady(t)
}
