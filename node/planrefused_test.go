package node

import (
	"strings"
	"sync/atomic"
	"testing"

	"meridian/admin/api"
)

// TestRevertRefusedPlan restarts a primary that can no longer compile its newest plan, and so
// serves the previous one. Reverting to that plan must still reach the other nodes.
func TestRevertRefusedPlan(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"api", "file"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			list, atlas := threeRegions()[:2], limitedAtlas{lenient: new(atomic.Bool)}
			atlas.lenient.Store(true)
			list[0].edit, list[0].lines = atlas.install, []string{"planSource: " + source}
			c := startRegions(t, threePlaces, list)
			c.awaitReachable(t)
			us, eu := c.list[0], c.list[1]
			terms := api.ChangeOptions{By: "alice", Reason: "test", Wait: api.WaitNone}
			older := us.plan(t).Version
			const japan = "  - {name: Japan East"
			const withBrazil = "  - {name: Brazil South}\n" + japan
			if source == "api" {
				must[api.Change](t)(us.put(t, "", japan, withBrazil, terms))
			} else {
				us.files.write(t, "service.yaml", strings.Replace(threePlaces, japan, withBrazil, 1))
			}
			wait(t, "the second plan at both nodes", func() bool { return us.seq() == 2 && eu.seq() == 2 })
			c.down(t, us)
			atlas.lenient.Store(false)
			c.up(t, us)
			wait(t, "us-1 refusing the plan", us.plans.Refused)

			if source == "api" {
				must[api.Change](t)(us.plans.RollbackPlan(t.Context(), older.Text, terms))
			} else {
				us.files.write(t, "service.yaml", threePlaces)
			}
			wait(t, "eu-1 serving the older plan", func() bool { return eu.plan(t).Version.Hash == older.Hash })
		})
	}
}
