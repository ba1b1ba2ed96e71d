package observer

import (
	"time"

	"meridian/node/replica"
)

// clockWatch detects steps of the system clock by comparing it with the monotonic
// clock. Only Tick uses it.
type clockWatch struct {
	epoch time.Time
	ahead time.Duration // how far the system clock was ahead of the monotonic clock at the last recorded step
}

// minClockStep is the smallest step or accumulated drift that is recorded.
const minClockStep = time.Second

// step returns how far the system clock has moved forward, relative to the monotonic
// clock, since the last recorded step.
func (w *clockWatch) step(now time.Time) time.Duration {
	ahead := now.Round(0).Sub(w.epoch.Round(0)) - now.Sub(w.epoch)
	by := ahead - w.ahead
	if by.Abs() < minClockStep {
		return 0
	}
	w.ahead = ahead
	return by
}

// followClock saves the overrides again after a step of the system clock. When a node
// restarts, it computes the age of each override from the time of the last save, and
// sends that age to other nodes. A save time from before the step could make overrides
// expire on all nodes.
func (ob *Observer) followClock(now time.Time) {
	if by := ob.clock.step(now); by != 0 {
		ob.opts.Logger.Warn("system clock changed", "forward", by)
		_ = ob.opts.Records.Store(replica.KindIntent)
	}
}
