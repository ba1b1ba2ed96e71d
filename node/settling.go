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
// unless the node has begun to stop. One task waits, however many calls there are.
func afterLast(b *base.Base, delay time.Duration, do func()) (trigger func()) {
	var due atomic.Pointer[time.Time] // nil: no task waits
	wait := func() {
		for {
			at := due.Load()
			select {
			case <-time.After(time.Until(*at)):
				if due.CompareAndSwap(at, nil) {
					do()
					return
				}
			case <-b.Running().Done():
				return
			}
		}
	}
	return func() {
		if due.Swap(new(time.Now().Add(delay))) == nil {
			b.Spawn(wait)
		}
	}
}
