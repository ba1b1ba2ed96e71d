package node

import (
	"sync/atomic"
	"time"

	"meridian/node/base"
)

// planWorkTime is how long after a new plan its work counts as done: several
// plans may follow each other, and exact scopes are computed after a plan is in
// service.
const planWorkTime = time.Second

// afterLast returns a trigger: do runs a delay after the trigger's last call,
// unless the node has begun to stop.
func afterLast(b *base.Base, delay time.Duration, do func()) (trigger func()) {
	var calls atomic.Uint64
	return func() {
		call := calls.Add(1)
		b.Spawn(func() {
			select {
			case <-time.After(delay):
				if calls.Load() == call {
					do()
				}
			case <-b.Running().Done():
			}
		})
	}
}
