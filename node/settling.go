package node

import (
	"sync/atomic"
	"time"

	"meridian/node/support/lifecycle"
)

// planSettleTime is how long after a new plan its follow-up work is assumed to be done.
// Several plans may arrive in a row, and ECS scopes are refined after a plan is active.
const planSettleTime = time.Second

// debounce returns a trigger function. do runs once the trigger has not been called for
// delay, unless the node stops first. At most one goroutine waits at a time.
func debounce(g *lifecycle.Group, delay time.Duration, do func()) (trigger func()) {
	var due atomic.Pointer[time.Time] // nil if no goroutine is waiting
	wait := func() {
		for {
			at := due.Load()
			select {
			case <-time.After(time.Until(*at)):
				if due.CompareAndSwap(at, nil) {
					do()
					return
				}
			case <-g.Context().Done():
				return
			}
		}
	}
	return func() {
		if due.Swap(new(time.Now().Add(delay))) == nil {
			g.Go(wait)
		}
	}
}
