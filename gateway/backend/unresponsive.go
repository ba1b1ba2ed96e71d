package backend

import (
	"time"

	"meridian/gateway/backend/breaker"
)

const (
	unresponsiveAfter     = 10 * time.Second // minimum time without a response before a backend counts as unresponsive
	unresponsiveAttempts  = 2                // minimum number of failed attempts
	unresponsiveRetention = 5 * time.Minute  // a backend stops counting as unresponsive after this long without an attempt
)

// Unresponsive describes a backend whose recent attempts all failed without a response,
// because the connection failed, timed out or was interrupted. Any response ends this
// state.
type Unresponsive struct {
	Backend  string
	Since    time.Time // end of the first failed attempt
	Last     time.Time // end of the latest failed attempt
	Attempts int
	Reason   breaker.Reason // from the latest attempt
	Detail   string         // from the latest attempt
}

// trackUnresponsive extends or ends the current streak of attempts without a response.
func (c *circuit) trackUnresponsive(o breaker.Outcome, now time.Time) {
	for !o.Inconclusive() {
		before := c.unresponsive.Load()
		if o.Status > 0 && before == nil {
			return // the usual case
		}
		if c.unresponsive.CompareAndSwap(before, c.nextStreak(before, o, now)) {
			return
		}
	}
}

// nextStreak returns the streak that follows from before and the outcome o, or nil if o
// ends it.
func (c *circuit) nextStreak(before *Unresponsive, o breaker.Outcome, now time.Time) *Unresponsive {
	if o.Status > 0 {
		return nil
	}
	next := &Unresponsive{Backend: c.name, Since: now, Last: now, Attempts: 1, Reason: o.Reason, Detail: o.Detail}
	if before != nil && now.Sub(before.Last) < unresponsiveRetention {
		next.Since, next.Attempts = before.Since, before.Attempts+1
	}
	return next
}

// Unresponsive returns the backends that have not responded for at least 10 s and were
// tried within the last 5 minutes, sorted by name.
func (s *Set) Unresponsive(now time.Time) []Unresponsive {
	var out []Unresponsive
	for _, e := range s.endpoints {
		streak := e.circuit.unresponsive.Load()
		if streak != nil && streak.Attempts >= unresponsiveAttempts && now.Sub(streak.Since) >= unresponsiveAfter && now.Sub(streak.Last) < unresponsiveRetention {
			out = append(out, *streak)
		}
	}
	return out
}
