package members

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/members/rpc"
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
		{[]cluster.MemberState{"suspect"}, refuteTimeout},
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

// fakeCaller replies with the ID of the node that is called.
type fakeCaller map[cluster.NodeID]cluster.Member

func (fakeCaller) ID() cluster.NodeID { return "self" }

func (c fakeCaller) Gossip() map[cluster.NodeID]cluster.Member { return c }

func (fakeCaller) Call(_ context.Context, to cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	if to == "garbled" {
		return []byte("{"), nil
	}
	return json.Marshal(to)
}

// TestCallAll checks that dead nodes are skipped, but that a node is still called if gossip
// only suspects it or has not seen it yet.
func TestCallAll(t *testing.T) {
	c := fakeCaller{"alive": {State: cluster.Alive}, "suspect": {State: cluster.Suspect}, "dead": {State: cluster.Dead}, "left": {State: cluster.Left}}
	var nodes []Registration
	for _, name := range []string{"self", "alive", "suspect", "dead", "left", "new", "garbled"} {
		nodes = append(nodes, Registration{ID: cluster.NodeID(name), Name: name})
	}
	local := func(context.Context, cluster.NodeID, rpc.None) (string, error) { return "local", nil }
	replies, failed := CallAll(t.Context(), c, nodes, rpc.Method[rpc.None, string]("method"), rpc.None{}, time.Minute, local)
	if want := map[string]string{"self": "local", "alive": "alive", "suspect": "suspect", "new": "new"}; !maps.Equal(replies, want) {
		t.Errorf("replies: got %v, want %v", replies, want)
	}
	if got, want := slices.Sorted(maps.Keys(failed)), []string{"dead", "garbled", "left"}; !slices.Equal(got, want) {
		t.Errorf("failed: got %q, want %q", got, want)
	}
}
