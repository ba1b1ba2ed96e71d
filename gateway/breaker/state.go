package breaker

import (
	"strings"
	"time"
)

// State is the state of a breaker.
type State uint8

// The states.
const (
	Closed State = iota
	Open
	HalfOpen // probes only
	ForcedOpen
	ForcedClosed
)

// String returns closed, open, halfOpen, forcedOpen or forcedClosed.
func (s State) String() string {
	switch s {
	case Open:
		return "open"
	case HalfOpen:
		return "halfOpen"
	case ForcedOpen:
		return "forcedOpen"
	case ForcedClosed:
		return "forcedClosed"
	}
	return "closed"
}

// Forced is an operator's order.
type Forced uint8

// The orders. ForceNone clears an order and does not affect a trip by the rule.
const (
	ForceNone Forced = iota
	ForceOpen
	ForceClosed
)

// Never is the wait of a breaker that is open without an end.
const Never time.Duration = 1<<63 - 1

// Permit allows one attempt. The result of the zero permit does not count.
type Permit struct {
	generation uint64
	lease      uint64 // 0: not a probe
}

// Probe reports whether the attempt is a probe of a half-open breaker.
func (p Permit) Probe() bool { return p.lease != 0 }

// Failure is a failed attempt in a Status.
type Failure struct {
	At     time.Time // zero: none yet
	Status int
	Reason Reason
	Detail string
}

// Status is the state of a breaker at one time.
type Status struct {
	State      State
	Since      time.Time // zero: since it was made
	Until      time.Time // zero: no end, or none known
	Cause      string    // of the state; "": it was made so
	Failures   int       // in the interval that ends now
	Attempts   int       // likewise, failures included
	LastError  Failure   // kept over all changes of state
	Generation uint64
	Probes     int     // leases in use
	Share      float64 // of attempts that are admitted; 1 when closed and not on the ramp
}

// Transition is a change of state.
type Transition struct {
	From, To   State
	At, Until  time.Time // Until zero: no end
	Cause      string
	Failures   int // counts when it changed
	Attempts   int
	LastError  Failure
	Generation uint64 // the new one
}

// Wait returns how long until it may admit again; 0: it admits (on the ramp
// some attempts), Never: it is open without an end. It uses no probe.
func (b *Breaker) Wait(now time.Time) time.Duration {
	now = b.notBefore(now)
	switch {
	case b.ended(now):
		return 0
	case b.state == HalfOpen:
		return b.probes.wait(now)
	case b.state != Open && b.state != ForcedOpen:
		return 0
	case b.until.IsZero():
		return Never
	}
	return b.until.Sub(now)
}

// Status returns the state of the breaker at now. It changes nothing.
func (b *Breaker) Status(now time.Time) Status {
	now = b.notBefore(now)
	s := Status{
		State: b.state, Since: b.since, Until: b.until, Cause: b.cause,
		LastError: b.last, Generation: b.generation, Share: b.share(now),
	}
	if b.ended(now) {
		s.State, s.Since, s.Until, s.Cause = b.after(), b.until, time.Time{}, "its time is over"
		s.Generation++
		s.Share = share(s.State)
		return s
	}
	w := b.window
	w.advance(now)
	s.Failures, s.Attempts, s.Probes = w.failed(), w.attempts, b.probes.out(now)
	return s
}

// notBefore returns now, or the latest time so far if that is later.
func (b *Breaker) notBefore(now time.Time) time.Time {
	if now.Before(b.latest) {
		return b.latest
	}
	return now
}

// share returns the share of attempts that are admitted: a tenth at the
// beginning of the ramp, all at its end.
func (b *Breaker) share(now time.Time) float64 {
	if b.ramp.IsZero() || b.state != Closed {
		return share(b.state)
	}
	ramp := b.rule.HalfOpen.Ramp
	if passed := now.Sub(b.ramp); passed < ramp {
		return 0.1 + 0.9*float64(passed)/float64(ramp)
	}
	return 1
}

func share(s State) float64 {
	if s == Closed || s == ForcedClosed {
		return 1
	}
	return 0
}

// Outcome is the result of one attempt.
type Outcome struct {
	Status     int           // of the upstream's answer; 0: none
	Reason     Reason        // why there is no response; None with a status
	RetryAfter time.Duration // of the answer; 0: none
	Ignored    bool          // cancelled by the client or late because of it, or a failure of this machine: not counted
	Detail     string        // details for Status, at most 200 bytes are kept
}

// Void reports whether the outcome has no information about the backend.
func (o Outcome) Void() bool {
	return o.Ignored || o.Status == 0 && o.Reason == None
}

// clip copies the beginning of a detail, so that the rest can be freed.
func clip(text string) string {
	if len(text) <= maxDetail {
		return text
	}
	return strings.ToValidUTF8(strings.Clone(text[:maxDetail]), "")
}
