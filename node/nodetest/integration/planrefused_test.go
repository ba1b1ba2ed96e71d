package integration

import (
	"strings"
	"sync/atomic"
	"testing"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/internal/testing/longtest"
)

// Replacing japanEntry with withBrazil adds a location that a limitedAtlas rejects.
const (
	japanEntry = "  - {name: Japan East"
	withBrazil = "  - {name: Brazil South, disableGateway: true}\n" + japanEntry
)

// TestRevertRefusedPlan restarts a primary that can no longer compile its newest plan, and so
// serves the previous one. Reverting to that plan needs a bypass, or a primary that has recovered.
func TestRevertRefusedPlan(t *testing.T) {
	t.Parallel()
	for name, source := range map[string]string{"api": "api", "file": "file", "recovered": "file"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			list, atlas := threeRegions()[:2], limitedAtlas{lenient: new(atomic.Bool)}
			atlas.lenient.Store(true)
			list[0].edit, list[0].lines = atlas.install, []string{"planSource: " + source}
			c := startRegions(t, threePlaces, list)
			c.awaitReachable(t)
			us, eu := c.list[0], c.list[1]
			terms := api.ChangeOptions{By: "alice", Reason: "test", Wait: api.WaitNone}
			older := us.plan(t).Version
			if source == "api" {
				must[api.Change](t)(us.put(t, "", japanEntry, withBrazil, terms))
			} else {
				us.files.write(t, "service.yaml", strings.Replace(threePlaces, japanEntry, withBrazil, 1))
			}
			wait(t, "the second plan at both nodes", func() bool { return us.seq() == 2 && eu.seq() == 2 })
			c.down(t, us)
			atlas.lenient.Store(false)
			c.up(t, us)
			wait(t, "us-1 refusing the plan", us.Declare.Plans.Failures.Refused)

			if source == "api" {
				_, err := us.Declare.Plans.Editor.RollbackPlan(t.Context(), older.Text, terms)
				wantRefusal(t, "a rollback", err, api.Conflict, catalogue.CheckRefusedPlan)
			} else {
				us.files.write(t, "service.yaml", threePlaces)
				wait(t, "the plan being held", func() bool { return hasEvent(us.Node, "plan_held", catalogue.CheckRefusedPlan) })
			}

			if name == "recovered" {
				atlas.lenient.Store(true)
				us.Declare.Plans.Recompiler.FollowSecrets() // retries immediately
			} else {
				terms.Bypass = []string{catalogue.CheckRefusedPlan}
				must[api.Change](t)(us.put(t, "", japanEntry, japanEntry, terms))
			}
			wait(t, "eu-1 serving the older plan", func() bool { return eu.plan(t).Version.Hash == older.Hash })
		})
	}
}

func TestCorrectPlanThatAllNodesRefused(t *testing.T) {
	longtest.MarkUnlessRace(t)
	t.Parallel()
	list, atlas := threeRegions()[:2], limitedAtlas{lenient: new(atomic.Bool)}
	atlas.lenient.Store(true)
	list[0].edit, list[1].edit = atlas.install, atlas.install
	c := startRegions(t, threePlaces, list)
	c.awaitReachable(t)
	us, eu := c.list[0], c.list[1]
	us.files.write(t, "service.yaml", strings.Replace(threePlaces, japanEntry, withBrazil, 1))
	wait(t, "the second plan at both nodes", func() bool { return us.seq() == 2 && eu.seq() == 2 })
	c.down(t, us)
	c.down(t, eu)
	atlas.lenient.Store(false)
	us.files.write(t, "service.yaml", strings.Replace(threePlaces, "192.0.2.10", "192.0.2.11", 1))
	c.up(t, us)
	wait(t, "the plan being held while eu-1 is unreachable", func() bool { return hasEvent(us.Node, "plan_held", catalogue.CheckRefusedPlan) })
	c.up(t, eu)
	wait(t, "the corrected plan at both nodes", func() bool { return us.seq() == 3 && eu.seq() == 3 })
}
