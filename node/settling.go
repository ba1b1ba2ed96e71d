package node

import (
	"sync/atomic"
	"time"

	"meridian/node/base/lifecycle"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// planSettleTime is how long after a new plan its follow-up work is assumed to be done.
// Several plans may arrive in a row, and ECS scopes are refined after a plan is active.
const planSettleTime = time.Second

// afterPlans returns a Follower that calls settled when the work that follows a new plan has finished.
func afterPlans(g *lifecycle.Group, settled func()) state.Follower {
	trigger := debounce(g, settled)
	return func(prev, next *snapshot.Live) {
		// A recompilation for a new gateway leaves too little garbage to be worth collecting.
		isNew := prev == nil || prev.Bundle != next.Bundle || prev.Structure.Clients() != next.Structure.Clients()
		if isNew && next.Recompiled(prev) {
			trigger(settleTime(prev, next))
		}
	}
}

// settleTime returns how long to wait for further plans after next has replaced prev, which may be nil.
// Releasing the memory of a large plan costs more than an edit, and would slow down a series of them.
func settleTime(prev, next *snapshot.Live) time.Duration {
	const bytesPerSecond = 16 << 10
	if prev == nil || prev.Structure.Clients() != next.Structure.Clients() {
		return planSettleTime
	}
	return min(planSettleTime+time.Duration(next.Bundle.Size()/bytesPerSecond)*time.Second, 30*time.Second)
}

// debounce returns a trigger function. do runs once the trigger has not been called for
// delay, unless the node stops first. At most one goroutine waits at a time.
func debounce(g *lifecycle.Group, do func()) (trigger func(delay time.Duration)) {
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
	return func(delay time.Duration) {
		if due.Swap(new(time.Now().Add(delay))) == nil {
			g.Go(wait)
		}
	}
}
