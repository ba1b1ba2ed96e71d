package scaling

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/autoscale"
	"meridian/node/base/members"
)

// TestScaledAway tells nodes that a scale-in stopped from nodes that crashed. Each
// location also has one running gateway.
func TestScaledAway(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	kinds := map[string]struct {
		state intent.NodeState
		age   time.Duration
	}{
		"running": {intent.Active, 0}, "draining": {intent.Leaving, 0}, "stopped": {intent.Leaving, 10 * time.Second},
		"killed": {intent.Active, 30 * time.Second}, "crashed": {intent.Active, time.Hour},
	}
	for _, c := range []struct {
		name, nodes            string
		wanted, step, recorded int
		want                   string
	}{
		{"a clean stop", "stopped", 1, 1, 0, "stopped"},
		{"scaled in by other means", "stopped", 1, 0, 0, "stopped"},
		{"stopped for maintenance", "stopped", 2, 0, 0, ""},
		{"still draining", "draining", 1, 1, 0, ""},
		{"killed by the driver", "killed", 1, 1, 0, "killed"},
		{"crashed and replaced", "killed", 1, 0, 0, ""},
		{"crashed before the scale-in", "crashed killed", 1, 2, 0, "killed"},
		{"crashed while another one drains", "killed draining", 1, 1, 0, ""},
		{"crashed while another one stopped", "killed stopped", 2, 1, 0, "stopped"},
		{"crashed after the scale-in was complete", "killed", 1, 1, 1, ""},
	} {
		r := roster{now: now, reports: map[cluster.NodeID]members.Report{}}
		for name := range strings.FieldsSeq("running " + c.nodes) {
			r.nodes = append(r.nodes, members.Registration{
				ID: cluster.NodeID(name), Place: "westus2", Name: name, State: kinds[name].state, Roles: []string{intent.RoleGateway},
			})
			r.reports[cluster.NodeID(name)] = members.Report{LastSeen: now.Add(-kinds[name].age)}
		}
		earlier := []members.Removal{{LastSeen: now.Add(-time.Hour)}, {LastSeen: now.Add(-40 * time.Second)}}[:1+c.recorded]
		var got []string
		for _, n := range r.scaledAway("westus2", c.wanted, scaleIns{c.step, now.Add(-time.Minute)}, earlier, func(n members.Registration) bool {
			return kinds[n.Name].age == 0
		}) {
			got = append(got, n.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRemovalsFitInAnOrder(t *testing.T) {
	removals := make([]members.Removal, maxRemovals)
	for i := range removals {
		removals[i] = members.Removal{
			ID: cluster.NodeID(strings.Repeat("a", 32)), Version: cluster.Version{Major: math.MaxUint64, Minor: math.MaxUint64},
			LastSeen: time.UnixMilli(1797840000123).UTC(),
		}
	}
	if data, err := json.Marshal(removals); err != nil || len(data) > intent.MaxDetail {
		t.Errorf("got %d bytes and %v, want at most %d", len(data), err, intent.MaxDetail)
	}
}

// TestLastAction finds the last rule action in requests that this or an older release has stored,
// and passes it on to the next request.
func TestLastAction(t *testing.T) {
	at := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	const rule, never = "from 3 to 2 units: Capacity (average of 5m) is 25, below 30", autoscale.MaxCooldown
	const earlier = `"earlier":[{"at":"2026-05-04T11:50:00Z","from":3,"to":2,"by":"autoscale","why":"` + rule + `"}]`
	for _, c := range []struct {
		name, by, reason, detail string
		want                     time.Duration // from the last action to the order
	}{
		{"older release, rule", byRules, rule, `{"from":3,"cooldown":3600000000000}`, 0},
		{"older release, rule without cooldown", byRules, rule, `{"from":3}`, 0},
		{"older release, person after a rule", "alice", "", `{"from":2,"cooldown":3000000000000,` + earlier + `}`, 10 * time.Minute},
		{"older release, limit after a rule", byRules, "from 2 to 3 units: that is the minimum", `{"from":2,` + earlier + `}`, 10 * time.Minute},
		{"older release, person", "alice", "", `{"from":2}`, never},
		{"recorded", "alice", "", `{"from":2,"sinceAction":60000000000,` + earlier + `}`, time.Minute},
	} {
		o := &request{ID: intent.ID{Time: intent.TimeOf(at)}, By: c.by, Reason: c.reason, at: at}
		if err := json.Unmarshal([]byte(c.detail), &o.detail); err != nil {
			t.Fatal(err)
		}
		next := o.nextCooldowns(nil, at.Add(time.Minute))
		if want := min(c.want+time.Minute, never); *next.SinceAction != want {
			t.Errorf("%s: got the last action %s ago, want %s ago", c.name, next.SinceAction, want)
		}
	}
}
