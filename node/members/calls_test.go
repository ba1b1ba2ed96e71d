package members

import (
	"context"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/testing/clocktest"
)

// TestAwaitLoss: a suspicion that is refuted ends no call. If it did, a plan
// would be committed without asking a busy node whether it can serve it.
func TestAwaitLoss(t *testing.T) {
	const never = time.Minute
	for _, tt := range []struct {
		states []cluster.MemberState // one for each second; the last stays
		want   time.Duration
	}{
		{[]cluster.MemberState{"alive"}, never},
		{[]cluster.MemberState{""}, never},
		{[]cluster.MemberState{"suspect", "alive", "suspect", "alive", "suspect", "alive"}, never},
		{[]cluster.MemberState{"suspect"}, refuteTime},
		{[]cluster.MemberState{"suspect", "dead"}, time.Second},
		{[]cluster.MemberState{"left"}, 0},
	} {
		clocktest.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), never)
			defer cancel()
			begin := time.Now()
			awaitLoss(ctx, func() cluster.MemberState {
				return tt.states[min(int(time.Since(begin).Seconds()), len(tt.states)-1)]
			})
			if got := time.Since(begin); got != tt.want {
				t.Errorf("%q: given up after %v, want %v", tt.states, got, tt.want)
			}
		})
	}
}

// TestSplitDead checks that a node is still called if gossip has not met it yet, or only
// suspects it.
func TestSplitDead(t *testing.T) {
	gossip := map[cluster.NodeID]cluster.Member{
		"a": {State: cluster.Alive}, "s": {State: cluster.Suspect}, "d": {State: cluster.Dead}, "l": {State: cluster.Left},
	}
	ids := func(nodes []Registration) (out []cluster.NodeID) {
		for _, r := range nodes {
			out = append(out, r.ID)
		}
		return out
	}
	rest, dead := splitDead([]Registration{{ID: "a"}, {ID: "s"}, {ID: "d"}, {ID: "l"}, {ID: "new"}}, gossip)
	if got, want := ids(rest), []cluster.NodeID{"a", "s", "new"}; !slices.Equal(got, want) {
		t.Errorf("called: got %q, want %q", got, want)
	}
	if got, want := ids(dead), []cluster.NodeID{"d", "l"}; !slices.Equal(got, want) {
		t.Errorf("skipped: got %q, want %q", got, want)
	}
}
