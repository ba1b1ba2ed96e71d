package roster

import (
	"testing"
	"time"
)

func TestOldNodeCountsUntilItIsUpgradedOrLongGone(t *testing.T) {
	var o oldNodes
	now := time.Now()
	for i, step := range []struct {
		after                       time.Duration
		registered, reachable, want bool
	}{
		{0, true, false, true}, // this node has not joined gossip yet
		{time.Hour, true, true, true},
		{time.Minute, true, false, true},
		{oldNodeGrace, true, false, false},
		{time.Second, true, true, true},
		{time.Second, false, false, false},
	} {
		now = now.Add(step.after)
		if o = o.next(now, step.registered, step.reachable); o.running != step.want {
			t.Errorf("step %d: got running = %t", i, o.running)
		}
	}
}
