package backend

import (
	"time"

	"meridian/gateway/breaker"
)

const (
	unresponsiveAfter    = 10 * time.Second // without a response, before a backend counts as unresponsive
	unresponsiveAttempts = 2                // attempts, before it is
	unresponsiveKept     = 5 * time.Minute  // without an attempt, after which it no longer counts as unresponsive
)

// Unresponsive is a backend whose recent attempts all had no response: no
// connection, none in time, or an interrupted one. Any response ends it.
type Unresponsive struct {
	Backend  string
	Since    time.Time // end of the first attempt
	Last     time.Time // end of the last one
	Attempts int
	Reason   breaker.Reason // of the last one
	Detail   string         // of the last one
}

// observe records the outcome of an attempt, which continues or ends a series
// of failures.
func (c *circuit) observe(o breaker.Outcome, now time.Time) {
	for !o.Void() {
		before := c.unresponsive.Load()
		if o.Status > 0 && before == nil {
			return // the usual case
		}
		if c.unresponsive.CompareAndSwap(before, c.after(before, o, now)) {
			return
		}
	}
}

// after returns the series after another outcome.
func (c *circuit) after(before *Unresponsive, o breaker.Outcome, now time.Time) *Unresponsive {
	if o.Status > 0 {
		return nil
	}
	next := &Unresponsive{Backend: c.name, Since: now, Last: now, Attempts: 1, Reason: o.Reason, Detail: o.Detail}
	if before != nil && now.Sub(before.Last) < unresponsiveKept {
		next.Since, next.Attempts = before.Since, before.Attempts+1
	}
	return next
}

// Unresponsive returns, by name, the backends without a response for 10 s or
// more that had an attempt within the last 5 minutes.
func (s *Set) Unresponsive(now time.Time) []Unresponsive {
	var out []Unresponsive
	for _, e := range s.ends {
		row := e.circuit.unresponsive.Load()
		if row != nil && row.Attempts >= unresponsiveAttempts && now.Sub(row.Since) >= unresponsiveAfter && now.Sub(row.Last) < unresponsiveKept {
			out = append(out, *row)
		}
	}
	return out
}
