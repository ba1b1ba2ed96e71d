package breaker

import (
	"strings"
	"time"
)

// State is the state of a breaker.
type State uint8

// The states of a breaker.
const (
	Closed State = iota
	Open
	HalfOpen // only probes are admitted
	ForcedOpen
	ForcedClosed
)

// String returns closed, open, halfOpen, forcedOpen or forcedClosed.
func (s State) String() string {
	return [...]string{"closed", "open", "halfOpen", "forcedOpen", "forcedClosed"}[s]
}

// Forced is an operator's override of a breaker's state.
type Forced uint8

// The overrides. ForceNone clears an override, but does not close a breaker that its
// rule has tripped.
const (
	ForceNone Forced = iota
	ForceOpen
	ForceClosed
)

// Never is the wait time of a breaker that stays open indefinitely.
const Never time.Duration = 1<<63 - 1

// Permit allows one attempt. Record ignores the zero Permit.
type Permit struct {
	generation uint64
	lease      uint64 // 0 unless the attempt is a probe
}

// Probe reports whether the attempt is a probe of a half-open breaker.
func (p Permit) Probe() bool { return p.lease != 0 }

// Failure describes a failed attempt.
type Failure struct {
	At     time.Time // zero if there has been no failure
	Status int
	Reason Reason
	Detail string
}

// Status is a snapshot of a breaker.
type Status struct {
	State      State
	Since      time.Time // when the state began; zero if it has never changed
	Until      time.Time // when the state ends; zero if it has no known end
	Cause      string    // why the state began; empty if it has never changed
	Failures   int       // failures in the current window
	Attempts   int       // attempts in the current window, including failures
	LastError  Failure   // survives state changes
	Generation uint64
	Probes     int     // probes in flight
	Share      float64 // fraction of attempts that are admitted; 1 if closed and not ramping up
}

// Transition describes a state change.
type Transition struct {
	From, To   State
	At, Until  time.Time // Until is zero if the new state has no end
	Cause      string
	Failures   int // failures in the window at the time of the change
	Attempts   int
	LastError  Failure
	Generation uint64 // generation of the new state
}

// Wait returns how long it will be until the breaker may admit an attempt. It returns 0
// if it may admit one now, which includes ramp-up, and Never if it is open
// indefinitely. It does not use up a probe.
func (b *Breaker) Wait(now time.Time) time.Duration {
	now = b.notBefore(now)
	switch {
	case b.expired(now):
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

// Status returns the state of the breaker at now, without modifying it.
func (b *Breaker) Status(now time.Time) Status {
	now = b.notBefore(now)
	s := Status{
		State: b.state, Since: b.since, Until: b.until, Cause: b.cause,
		LastError: b.lastFailure, Generation: b.generation, Share: b.share(now),
	}
	if b.expired(now) {
		s.State, s.Since, s.Until, s.Cause = b.nextState(), b.until, time.Time{}, causeExpired
		s.Generation++
		s.Share = share(s.State)
		return s
	}
	w := b.window
	w.advance(now)
	s.Failures, s.Attempts, s.Probes = w.failureCount(), w.attempts, b.probes.active(now)
	return s
}

// notBefore returns now, or the latest time seen so far if that is later.
func (b *Breaker) notBefore(now time.Time) time.Time {
	if now.Before(b.latest) {
		return b.latest
	}
	return now
}

// share returns the fraction of attempts that are admitted. During ramp-up it rises
// linearly from 0.1 to 1.
func (b *Breaker) share(now time.Time) float64 {
	if b.rampStart.IsZero() || b.state != Closed {
		return share(b.state)
	}
	ramp := b.rule.HalfOpen.Ramp
	if passed := now.Sub(b.rampStart); passed < ramp {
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
	Status     int           // response status; 0 if there was no response
	Reason     Reason        // why there was no response; None if there was one
	RetryAfter time.Duration // the response's Retry-After; 0 if it has none
	Ignored    bool          // the client or this machine was at fault, so the attempt is not counted
	Detail     string        // error text for Status, truncated to 200 bytes
}

// Inconclusive reports whether the outcome says nothing about the backend's health.
func (o Outcome) Inconclusive() bool {
	return o.Ignored || o.Status == 0 && o.Reason == None
}

// clip truncates text to maxDetail bytes. It makes a copy so that the rest can be
// freed.
func clip(text string) string {
	if len(text) <= maxDetail {
		return text
	}
	return strings.ToValidUTF8(strings.Clone(text[:maxDetail]), "")
}
