package healthprobe

import (
	"cmp"
	"net/netip"
	"time"

	"meridian/routing"
)

// Tracker turns the probe results of one target into a health status. It is pure, and
// copies are independent. Use NewTracker to create one.
//
//   - After tolerated+1 consecutive failures, the target is down.
//   - A target whose health is not known yet is up after its first success.
//   - A target that is down comes up after rise consecutive successes, the
//     hold-down period and, with manual failback, a Release.
//   - An inconclusive result changes neither the status nor any counter.
//
// Between its first successful probe and its return, a target is on hold. A hold is
// reported separately from the vote, which reflects only the probe results.
type Tracker struct {
	id    TargetID
	check Check

	health   routing.Health
	since    time.Time // of the verdict
	reason   Reason    // reason of the verdict
	answered bool      // the reason came from the target itself: some packet of it arrived
	proven   bool      // the verdict is based on probes, not on the initial state
	storedUp bool      // the target was up before a restart, and no probe has confirmed or changed that

	streak   streak
	down     time.Time // first failed probe of the current outage; zero if not down
	holding  bool      // the target is down, but responds again
	freed    bool      // an operator has lifted hold-down and manual failback
	stopping bool      // the target's node has announced that it is shutting down
	expected bool      // the last outage is not a flap: the target was stopped, had never been up, or was up for others

	flapHistory
	lastOutage   time.Time   // first failed probe of the last outage that counted as a flap
	beforeOutage flapHistory // restored if that outage turns out to be this observer's alone
}

// flapHistory determines the hold-down of a target.
type flapHistory struct {
	wentUp time.Time // when the target last recovered from an unexpected outage
	level  int       // hold-down level
}

// streak is the current run of identical outcomes.
type streak struct {
	ok      bool
	count   int
	first   time.Time // start of its first probe
	excused int       // failures that do not count, beyond the tolerated ones
	leaving bool      // the target announced that it is being stopped
}

// NewTracker returns a tracker without a verdict.
func NewTracker(id TargetID, c Check, now time.Time) Tracker {
	t := Tracker{id: id, check: c, since: now, reason: ReasonUnchecked}
	if c.Initial == InitialWait {
		t.health = routing.Down
	}
	return t
}

// votesDown reports whether the target is down and not merely on hold.
func (t *Tracker) votesDown() bool { return t.health == routing.Down && !t.holding }

// Observe processes one result, at the time it became known, and returns the
// change of the verdict, if any.
func (t *Tracker) Observe(now time.Time, r Result) (Transition, bool) {
	if r.Reason.Unknown() {
		return Transition{}, false
	}
	t.extend(r)
	if r.OK() {
		return t.succeed(now, r)
	}
	return t.fail(now, r)
}

// Drops reports whether observing r would take the target down.
func (t *Tracker) Drops(r Result) bool {
	next := *t
	change, changed := next.Observe(r.At, r)
	return changed && change.New == routing.Down
}

// extend adds r to the streak or begins a new one.
func (t *Tracker) extend(r Result) {
	if t.streak.first.IsZero() || t.streak.ok != r.OK() {
		t.streak = streak{ok: r.OK(), first: r.At, leaving: r.Leaving || t.stopping}
	}
	t.streak.count++
}

func (t *Tracker) fail(now time.Time, r Result) (Transition, bool) {
	simulated := r.Reason == ReasonDrill
	if t.reason == ReasonDrill && !simulated { // the target really failed during the drill
		t.freed = false
	}
	if t.health != routing.Up {
		t.reason, t.answered = r.Reason, r.Answered
	}
	if t.streak.count <= t.check.Tolerated+t.streak.excused {
		return Transition{}, false
	}
	t.holding = false
	if t.health == routing.Down {
		return Transition{}, false
	}
	// A failure that a drill simulates causes no hold-down.
	t.expected = t.streak.leaving || t.stopping || !t.proven || simulated
	if !t.expected {
		t.lastOutage, t.beforeOutage = t.streak.first, t.flapHistory
		t.level = t.check.HoldDown.next(t.level, t.wentUp, now)
	}
	t.down, t.freed = t.streak.first, simulated // a drill needs no release
	return t.turn(now, routing.Down, r), true
}

func (t *Tracker) succeed(now time.Time, r Result) (Transition, bool) {
	switch {
	case t.health == routing.Up:
		t.reason, t.answered, t.storedUp = r.Reason, true, false
		return Transition{}, false
	case !t.proven:
		return t.turn(now, routing.Up, r), true
	case !t.mayRise(r):
		t.holding = true
		return Transition{}, false
	}
	return t.rise(now, r), true
}

// mayRise reports whether a target that is down may come up with r, the last
// of a streak of successes.
// With manual failback, DNS returns a held location if the last healthy one fails too. After that one
// recovers, both can be held down, and each needs its own release.
func (t *Tracker) mayRise(r Result) bool {
	onlySimulated := t.freed && t.reason == ReasonDrill
	if t.streak.count < t.check.rise() && !onlySimulated {
		return false
	}
	if t.freed {
		return true
	}
	return t.check.Failback == FailbackAuto && (t.expected || r.At.Sub(t.streak.first) >= t.check.HoldDown.quiet(t.level))
}

func (t *Tracker) rise(now time.Time, r Result) Transition {
	if !t.expected {
		t.wentUp = now
	}
	t.down, t.holding, t.freed = time.Time{}, false, false
	return t.turn(now, routing.Up, r)
}

// endHold ends a hold, because the quorum has the target up.
func (t *Tracker) endHold(now time.Time) (Transition, bool) {
	if !t.holding {
		return Transition{}, false
	}
	return t.rise(now, Result{Reason: ReasonOK, Answered: true}), true
}

// discountOutage removes the last outage from the flap history if it is over and
// other observers have reached the target without interruption since upSince.
// The fault was then in this observer's network, not in the target.
func (t *Tracker) discountOutage(upSince time.Time) {
	over := t.health == routing.Up || t.holding
	if over && !upSince.IsZero() && upSince.Before(t.lastOutage) {
		t.flapHistory, t.lastOutage, t.expected = t.beforeOutage, time.Time{}, true
	}
}

// dismissOutage lets the target return without hold-down or release, because the current
// outage was a failure of this observer's network.
func (t *Tracker) dismissOutage() {
	if !t.expected {
		t.flapHistory, t.lastOutage = t.beforeOutage, time.Time{}
	}
	t.expected, t.freed = true, true
}

// failingSince returns the start of the first failed probe of the current outage or
// streak, or next if there is none.
func (t *Tracker) failingSince(next time.Time) time.Time {
	if t.streak.ok {
		return next
	}
	return cmp.Or(t.down, t.streak.first, next)
}

// turn changes the health status.
func (t *Tracker) turn(now time.Time, to routing.Health, r Result) Transition {
	change := Transition{
		Target: t.id, Old: t.health, New: to, Reason: r.Reason, Detail: r.Detail,
		First: t.streak.first, Count: t.streak.count, At: now,
	}
	t.health, t.since, t.reason, t.answered, t.proven = to, now, r.Reason, r.Answered || r.OK(), true
	t.storedUp = false
	return change
}

// Release allows a target that is down to come back. It comes up immediately if its
// last `rise` probes succeeded, and otherwise as soon as they do. Release lifts both
// manual failback and hold-down until the target goes down again.
func (t *Tracker) Release(now time.Time) (Transition, bool) {
	if t.health != routing.Down || !t.proven {
		return Transition{}, false
	}
	t.freed = true
	if !t.streak.ok || t.streak.count < t.check.rise() {
		return Transition{}, false
	}
	return t.rise(now, Result{Reason: ReasonReleased, Answered: true}), true
}

// Waiting returns the reason why a target is still down although its last probe
// succeeded: "rise", "hold_down" or "release". It is empty if the target is not
// waiting.
func (t *Tracker) Waiting() string {
	switch {
	case t.health != routing.Down || !t.streak.ok || t.streak.count == 0:
		return ""
	case t.streak.count < t.check.rise():
		return "rise"
	case t.check.Failback == FailbackManual:
		return "release"
	default:
		return "hold_down"
	}
}

// heldUntil returns when the hold-down ends if all probes succeed, or zero if there is none.
func (t *Tracker) heldUntil() time.Time {
	if t.Waiting() != "hold_down" {
		return time.Time{}
	}
	return t.streak.first.Add(t.check.HoldDown.quiet(t.level))
}

// Excuse tolerates one more failure in the present streak before it means down.
func (t *Tracker) Excuse(r Result) {
	if t.streak.count == 0 || t.streak.ok {
		t.streak = streak{first: r.At}
	}
	t.streak.excused = 1
}

// excused reports whether that was done for the present streak.
func (t *Tracker) excused() bool { return t.streak.excused > 0 && !t.streak.ok }

// Rebase continues with another check. The verdict stays; the streak starts
// again, and so does the hold-down: changes under the former check, which may
// have been wrong, do not count as flapping under this one.
func (t *Tracker) Rebase(c Check) {
	t.check, t.flapHistory, t.lastOutage = c, flapHistory{}, time.Time{}
	t.Interrupt()
}

// Interrupt ends the present streak, after a time in which results did not
// count. The verdict stays.
func (t *Tracker) Interrupt() { t.streak = streak{} }

// Transition is a change of health status.
type Transition struct {
	Target   TargetID
	Addr     netip.Addr // valid if the change concerns only one address of the target
	Old, New routing.Health
	Reason   Reason    // of the probe that decided; released after an operator's Release
	Detail   string    // the details
	First    time.Time // start of the first probe of the streak: the first failed probe of a way down
	Count    int       // length of the streak
	At       time.Time // when the verdict changed
}
