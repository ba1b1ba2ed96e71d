package members

import (
	"testing"
	"time"

	"meridian/cluster/intent"
)

func TestMovedNodePrecedesItsOldMachineAfterADay(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]bool{time.Minute: false, 2 * settleTime: true} {
		old, moved := &intent.Node{}, &intent.Node{Moved: intent.TimeOf(now.Add(-age))}
		if precedes(moved, old, now) != want || precedes(old, moved, now) == want || precedes(old, old, now) {
			t.Errorf("%v after the move: want only one node to precede, and the moved one: %t", age, want)
		}
	}
}
