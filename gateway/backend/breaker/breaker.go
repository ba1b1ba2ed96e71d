package breaker

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// Breaker is the circuit breaker of one backend. It is not safe for concurrent use.
type Breaker struct {
	rule        Rule
	state       State
	generation  uint64
	since       time.Time
	until       time.Time // when the current state ends; zero if it has no end
	cause       string
	latest      time.Time // latest time seen so far, so that time never runs backwards
	window      window
	lastFailure Failure
	probes      probeLeases
	rampStart   time.Time // when the ramp-up began; zero if there is none
}

// New returns a closed Breaker. The rule should pass Rule.Validate. Values that are out
// of range are clamped.
func New(rule Rule) *Breaker {
	rule = rule.normalized()
	b := &Breaker{rule: rule, generation: 1, window: newWindow(rule)}
	if rule.HalfOpen != nil {
		b.probes = probeLeases{config: *rule.HalfOpen, leases: make([]lease, 0, rule.HalfOpen.Probes)}
	}
	return b
}

// Admit requests a permit for one attempt. draw is a random number in [0, 1), which
// decides whether the attempt is admitted during ramp-up.
func (b *Breaker) Admit(now time.Time, draw float64) (Permit, bool) {
	b.Advance(now)
	switch b.state {
	case Open, ForcedOpen:
		return Permit{}, false
	case HalfOpen:
		lease, ok := b.probes.admit(b.latest)
		return Permit{generation: b.generation, lease: lease}, ok
	}
	return Permit{generation: b.generation}, draw < b.share(b.latest)
}

// Record counts the outcome of an admitted attempt, and returns the transition that it
// caused, if any. Call it once per permit.
func (b *Breaker) Record(p Permit, o Outcome, now time.Time) (Transition, bool) {
	b.Advance(now)
	if p.generation != b.generation {
		return Transition{}, false
	}
	failed := b.rule.fails(o)
	if failed {
		b.lastFailure = Failure{At: b.latest, Status: o.Status, Reason: o.Reason, Detail: clip(o.Detail)}
	}
	if p.Probe() {
		return b.recordProbe(p.lease, o, failed)
	}
	if o.Inconclusive() {
		return Transition{}, false
	}
	b.window.add(b.latest, failed)
	if b.state == Closed && failed && b.thresholdReached() {
		return b.trip(b.tripCause(), o), true
	}
	return Transition{}, false
}

// recordProbe counts the outcome of a probe. A success counts even after its lease has
// expired, because otherwise a backend that is slower than the lease could never close
// its breaker.
func (b *Breaker) recordProbe(lease uint64, o Outcome, failed bool) (Transition, bool) {
	inTime, known := b.probes.end(lease, b.latest)
	if !known || o.Inconclusive() || failed && !inTime {
		return Transition{}, false
	}
	b.window.add(b.latest, failed)
	if failed {
		return b.trip("a probe failed", o), true
	}
	if b.probes.successes++; b.probes.successes < b.rule.HalfOpen.Successes {
		return Transition{}, false
	}
	t := b.transitionTo(Closed, time.Time{}, plural(b.probes.successes, "probe")+" succeeded")
	b.rampStart = b.latest
	return t, true
}

// trip opens the breaker for TripDuration, or for the outcome's Retry-After if the rule
// accepts it.
func (b *Breaker) trip(cause string, o Outcome) Transition {
	open := b.rule.TripDuration
	if b.rule.AcceptRetryAfter && o.RetryAfter > 0 {
		open = min(o.RetryAfter, maxRetryAfter)
		cause += ", Retry-After " + open.String()
	}
	return b.transitionTo(Open, b.latest.Add(open), cause)
}

// thresholdReached reports whether the window meets the rule's failure condition.
func (b *Breaker) thresholdReached() bool {
	w, r := &b.window, &b.rule
	if r.Count > 0 && w.recentCount >= r.Count {
		return true
	}
	return r.Percentage > 0 && w.attempts >= r.MinimumVolume && w.failures*100 >= r.Percentage*w.attempts
}

func (b *Breaker) tripCause() string {
	text := plural(b.window.failureCount(), "failure")
	if b.rule.Percentage > 0 {
		text += " of " + plural(b.window.attempts, "attempt")
	}
	return text + " in " + b.rule.Interval.String()
}

// transitionTo changes the state and starts a new generation.
func (b *Breaker) transitionTo(to State, until time.Time, cause string) Transition {
	b.generation++
	b.window.advance(b.latest)
	t := Transition{
		From: b.state, To: to, At: b.latest, Until: until, Cause: cause,
		Failures: b.window.failureCount(), Attempts: b.window.attempts,
		LastError: b.lastFailure, Generation: b.generation,
	}
	b.state, b.since, b.until, b.cause = to, b.latest, until, cause
	b.window.clear()
	b.probes.clear()
	b.rampStart = time.Time{}
	return t
}

// plural formats a count with its noun, as in "1 probe" or "3 probes".
func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// causeExpired is the Cause of a transition at the end of a trip or an override.
const causeExpired = "the previous state expired"

// Advance applies the transition that is due if a trip or a forced state has expired.
// Admit, Record and Force do this too, but do not report it. A caller that publishes
// transitions must therefore call Advance before them, and periodically while there is
// no traffic.
func (b *Breaker) Advance(now time.Time) (Transition, bool) {
	b.latest = b.notBefore(now)
	if !b.expired(b.latest) {
		return Transition{}, false
	}
	latest := b.latest
	b.latest = b.until // date the transition to when the state expired
	t := b.endState(causeExpired)
	b.latest = latest
	return t, true
}

// expired reports whether the current state has an end time that has passed.
func (b *Breaker) expired(now time.Time) bool {
	return !b.until.IsZero() && !now.Before(b.until)
}

// nextState returns the state that follows when the current one ends.
func (b *Breaker) nextState() State {
	if b.rule.HalfOpen != nil && (b.state == Open || b.state == ForcedOpen) {
		return HalfOpen
	}
	return Closed
}

// endState moves to the state that follows the current one.
func (b *Breaker) endState(cause string) Transition {
	return b.transitionTo(b.nextState(), time.Time{}, cause)
}

// Force applies an operator's override until the given time, or until it is cleared if
// that time is zero. Repeating the same override changes only its end and reason. When
// ForceOpen ends, the breaker recovers as it does after a trip.
func (b *Breaker) Force(f Forced, until time.Time, reason string, now time.Time) (Transition, bool) {
	b.Advance(now)
	to, over := f.state(), !until.IsZero() && !until.After(b.latest)
	if to == Closed || over {
		return b.clearForced(reason)
	}
	if b.state == to {
		b.until, b.cause = until, reason
		return Transition{}, false
	}
	return b.transitionTo(to, until, reason), true
}

// Reset clears all failures and closes the breaker, unless its state is forced. It
// reports whether the state changed.
func (b *Breaker) Reset(cause string, now time.Time) (Transition, bool) {
	b.Advance(now)
	switch b.state {
	case ForcedOpen, ForcedClosed:
		return Transition{}, false
	case Closed:
		b.window.clear()
		return Transition{}, false
	}
	return b.transitionTo(Closed, time.Time{}, cause), true
}

// clearForced ends a forced state, if there is one.
func (b *Breaker) clearForced(reason string) (Transition, bool) {
	if b.state != ForcedOpen && b.state != ForcedClosed {
		return Transition{}, false
	}
	return b.endState(cmp.Or(reason, "the override was cleared")), true
}

func (f Forced) state() State {
	switch f {
	case ForceOpen:
		return ForcedOpen
	case ForceClosed:
		return ForcedClosed
	}
	return Closed
}

// probeLeases tracks the probes of a half-open breaker. Each probe holds a lease, which
// ends when its outcome is recorded or when it times out.
// A slow client can therefore delay recovery. More Probes or a shorter Lease reduce that delay.
type probeLeases struct {
	config     Recovery
	leases     []lease // at most config.Probes
	lapsed     [16]uint64
	next       uint64 // number of the latest lease; numbers are never reused
	lapsedNext int    // next index to write in lapsed
	successes  int    // successes since the breaker became half-open
}

type lease struct {
	number  uint64
	expires time.Time
}

// clear discards all leases.
func (p *probeLeases) clear() {
	p.leases, p.lapsed, p.successes = p.leases[:0], [16]uint64{}, 0
}

// admit grants a lease if one is available.
func (p *probeLeases) admit(now time.Time) (number uint64, ok bool) {
	p.expire(now)
	if len(p.leases) >= p.config.Probes {
		return 0, false
	}
	p.next++
	p.leases = append(p.leases, lease{p.next, now.Add(p.config.Lease)})
	return p.next, true
}

// expire moves expired leases to lapsed, which remembers only the most recent ones.
func (p *probeLeases) expire(now time.Time) {
	kept := p.leases[:0]
	for _, l := range p.leases {
		if now.Before(l.expires) {
			kept = append(kept, l)
			continue
		}
		p.lapsed[p.lapsedNext] = l.number
		p.lapsedNext = (p.lapsedNext + 1) % len(p.lapsed)
	}
	p.leases = kept
}

// end ends a lease and reports whether it was still valid. known is false if the lease
// had already been ended, or has dropped out of lapsed.
func (p *probeLeases) end(number uint64, now time.Time) (inTime, known bool) {
	p.expire(now)
	for i, l := range p.leases {
		if l.number == number {
			p.leases = append(p.leases[:i], p.leases[i+1:]...)
			return true, true
		}
	}
	if i := slices.Index(p.lapsed[:], number); i >= 0 {
		p.lapsed[i] = 0
		return false, true
	}
	return false, false
}

// active returns the number of leases that are in use at now.
func (p *probeLeases) active(now time.Time) int {
	n := 0
	for _, l := range p.leases {
		if now.Before(l.expires) {
			n++
		}
	}
	return n
}

// wait returns the time until a lease is available. All leases have the same duration,
// so the first one expires first.
func (p *probeLeases) wait(now time.Time) time.Duration {
	if p.active(now) < p.config.Probes {
		return 0
	}
	return p.leases[0].expires.Sub(now)
}

// buckets is the number of time slices in which a window counts attempts, which bounds
// its memory. As a result, an attempt may count for up to 1/32 longer than the
// interval.
const buckets = 32

// window counts attempts and failures over a sliding interval. For a rule with a Count,
// the number of failures is exact, because the times of the latest Count failures are
// stored.
type window struct {
	interval    time.Duration
	epoch       time.Time // time of the first attempt; zero before that
	tallies     [buckets + 1]tally
	head        int64 // index of the newest time slice, counted from epoch
	attempts    int   // sum over all tallies
	failures    int
	recent      []time.Duration // ring buffer of the latest failure times, relative to epoch; empty for a percentage rule
	next        int             // next index to write in recent
	recentCount int             // number of entries in recent that are still within the interval
}

type tally struct {
	attempts, failures uint32
}

func newWindow(r Rule) window {
	return window{interval: max(r.Interval, buckets), recent: make([]time.Duration, r.Count)}
}

// clear resets all counts.
func (w *window) clear() {
	w.tallies = [buckets + 1]tally{}
	w.attempts, w.failures, w.recentCount = 0, 0, 0
}

// add counts an attempt. now must not be earlier than in previous calls.
func (w *window) add(now time.Time, failed bool) {
	if w.epoch.IsZero() {
		w.epoch = now
	}
	w.advance(now)
	t := &w.tallies[w.head%int64(len(w.tallies))]
	t.attempts++
	w.attempts++
	if !failed {
		return
	}
	t.failures++
	w.failures++
	w.remember(now.Sub(w.epoch))
}

// remember adds a failure time to the ring buffer, replacing the oldest.
func (w *window) remember(at time.Duration) {
	if len(w.recent) == 0 {
		return
	}
	w.recent[w.next] = at
	w.next = (w.next + 1) % len(w.recent)
	w.recentCount = min(w.recentCount+1, len(w.recent))
}

// advance drops everything that has left the interval by now.
func (w *window) advance(now time.Time) {
	if w.epoch.IsZero() {
		return
	}
	at := now.Sub(w.epoch)
	head := max(w.head, int64(at/(w.interval/buckets)))
	for passed := min(head-w.head, int64(len(w.tallies))); passed > 0; passed-- {
		t := &w.tallies[(head-passed+1)%int64(len(w.tallies))]
		w.attempts -= int(t.attempts)
		w.failures -= int(t.failures)
		*t = tally{}
	}
	w.head = head
	for w.recentCount > 0 && at-w.oldest() >= w.interval {
		w.recentCount--
	}
}

// oldest returns the time of the oldest failure that is still counted.
func (w *window) oldest() time.Duration {
	return w.recent[(w.next-w.recentCount+len(w.recent))%len(w.recent)]
}

// failureCount returns the number of failures in the interval.
func (w *window) failureCount() int {
	if len(w.recent) > 0 {
		return w.recentCount
	}
	return w.failures
}
