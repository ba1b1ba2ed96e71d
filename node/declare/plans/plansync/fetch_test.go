package plansync

import (
	"context"
	"testing"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/testing/clocktest"
	"meridian/node/base/planhead"
	"meridian/node/nodetest"
)

// fakePeers maps each node to the plan that it sends. Other nodes never respond.
type fakePeers map[cluster.NodeID]*configs.Bundle

func (fakePeers) Handle(string, cluster.Handler) {}

func (p fakePeers) CallAlive(ctx context.Context, to cluster.NodeID, _ string, _ []byte) ([]byte, error) {
	if b := p[to]; b != nil {
		return b.Encode()
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestFetchSkipsSilentNodesAndWrongPlans(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		peers := fakePeers{}
		for _, id := range []cluster.NodeID{"wrong", "right"} {
			b, err := configs.NewBundle("service.yaml", []byte(nodetest.Header+"namedValues: [{name: a, value: "+id+"}]"), nil)
			if err != nil {
				t.Fatal(err)
			}
			peers[id] = b
		}
		sy := New(Options{Members: nodetest.Open(t, t.TempDir()).Members, RPC: peers})
		h, start := planhead.Head{Hash: peers["right"].Hash}, time.Now()
		b, err := sy.fetchFromAny(t.Context(), []cluster.NodeID{"silent", "wrong", "right"}, h)
		if took := time.Since(start); err != nil || b.Hash != h.Hash || took != hedgeDelay {
			t.Errorf("got %+v, %v after %v, want the right plan after %v", b, err, took, hedgeDelay)
		}
	})
}
