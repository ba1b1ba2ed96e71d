package observer

import (
	"time"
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

// followClock reports a step of the system clock, on which the stored ages of records depend.
func (ob *Observer) followClock(now time.Time) {
	if by := ob.clock.step(now); by != 0 {
		ob.opts.Logger.Warn("system clock changed", "forward", by)
		ob.opts.Records.ClockStepped(by)
	}
}
