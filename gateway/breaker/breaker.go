package breaker

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// Breaker is the breaker of one backend. It is not safe for use by several
// goroutines at once.
type Breaker struct {
	rule       Rule
	state      State
	generation uint64
	since      time.Time
	until      time.Time // of the state; zero: no end
	cause      string
	latest     time.Time // the latest now so far: time never goes backwards
	window     window
	last       Failure
	probes     probes
	ramp       time.Time // when the ramp began; zero: none
}

// New returns a closed breaker. The rule must be valid (Rule.Validate); numbers
// outside the limits are changed to the nearest limit.
func New(rule Rule) *Breaker {
	rule = rule.normal()
	b := &Breaker{rule: rule, generation: 1, window: newWindow(rule)}
	if rule.HalfOpen != nil {
		b.probes = probes{o: *rule.HalfOpen, leases: make([]lease, 0, rule.HalfOpen.Probes)}
	}
	return b
}

// Admit requests a permit for an attempt. draw is in [0,1) and decides only on
// the ramp.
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

// Record counts the outcome of an admitted attempt. Each permit is recorded
// once.
func (b *Breaker) Record(p Permit, o Outcome, now time.Time) (Transition, bool) {
	b.Advance(now)
	if p.generation != b.generation {
		return Transition{}, false
	}
	failed := b.rule.fails(o)
	if failed {
		b.last = Failure{At: b.latest, Status: o.Status, Reason: o.Reason, Detail: clip(o.Detail)}
	}
	if p.Probe() {
		return b.probed(p.lease, o, failed)
	}
	if o.Void() {
		return Transition{}, false
	}
	b.window.add(b.latest, failed)
	if b.state == Closed && failed && b.reached() {
		return b.trip(b.tripCause(), o), true
	}
	return Transition{}, false
}

// probed counts the outcome of a probe. A success after the lease has ended
// still counts: otherwise a backend slower than the lease could never close its
// breaker.
func (b *Breaker) probed(lease uint64, o Outcome, failed bool) (Transition, bool) {
	inTime, known := b.probes.end(lease, b.latest)
	if !known || o.Void() || failed && !inTime {
		return Transition{}, false
	}
	b.window.add(b.latest, failed)
	if failed {
		return b.trip("a probe failed", o), true
	}
	if b.probes.good++; b.probes.good < b.rule.HalfOpen.Successes {
		return Transition{}, false
	}
	t := b.become(Closed, time.Time{}, count(b.probes.good, "probe")+" succeeded")
	b.ramp = b.latest
	return t, true
}

// trip opens the breaker for its time.
func (b *Breaker) trip(cause string, o Outcome) Transition {
	open := b.rule.TripDuration
	if b.rule.AcceptRetryAfter && o.RetryAfter > 0 {
		open = min(o.RetryAfter, maxRetryAfter)
		cause += ", Retry-After " + open.String()
	}
	return b.become(Open, b.latest.Add(open), cause)
}

// reached reports whether the window fulfils the failure condition of the rule.
func (b *Breaker) reached() bool {
	w, r := &b.window, &b.rule
	if r.Count > 0 && w.held >= r.Count {
		return true
	}
	return r.Percentage > 0 && w.attempts >= r.MinimumVolume && w.failures*100 >= r.Percentage*w.attempts
}

func (b *Breaker) tripCause() string {
	text := count(b.window.failed(), "failure")
	if b.rule.Percentage > 0 {
		text += " of " + count(b.window.attempts, "attempt")
	}
	return text + " in " + b.rule.Interval.String()
}

// become changes the state and starts a new generation.
func (b *Breaker) become(to State, until time.Time, cause string) Transition {
	b.generation++
	b.window.advance(b.latest)
	t := Transition{
		From: b.state, To: to, At: b.latest, Until: until, Cause: cause,
		Failures: b.window.failed(), Attempts: b.window.attempts,
		LastError: b.last, Generation: b.generation,
	}
	b.state, b.since, b.until, b.cause = to, b.latest, until, cause
	b.window.clear()
	b.probes.clear()
	b.ramp = time.Time{}
	return t
}

// count returns "1 probe" or "3 probes".
func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

// Advance applies changes that depend on time only: the end of a trip or of an
// order. Admit, Record and Force do the same without reporting it; callers that
// publish transitions call Advance before them, and periodically for a breaker
// without traffic.
func (b *Breaker) Advance(now time.Time) (Transition, bool) {
	b.latest = b.notBefore(now)
	if !b.ended(b.latest) {
		return Transition{}, false
	}
	latest := b.latest
	b.latest = b.until // when it happened
	t := b.leave("its time is over")
	b.latest = latest
	return t, true
}

// ended reports whether the state had an end and is past it.
func (b *Breaker) ended(now time.Time) bool {
	return !b.until.IsZero() && !now.Before(b.until)
}

// after returns the state that follows the present one.
func (b *Breaker) after() State {
	if b.rule.HalfOpen != nil && (b.state == Open || b.state == ForcedOpen) {
		return HalfOpen
	}
	return Closed
}

// leave goes to the state that follows the present one.
func (b *Breaker) leave(cause string) Transition {
	return b.become(b.after(), time.Time{}, cause)
}

// Force is an operator's order until a time (zero: until it is cleared).
// Repeating an order changes only its end and reason. After ForceOpen the
// breaker goes on as after a trip.
func (b *Breaker) Force(f Forced, until time.Time, reason string, now time.Time) (Transition, bool) {
	b.Advance(now)
	to, over := f.state(), !until.IsZero() && !until.After(b.latest)
	if to == Closed || over {
		return b.release(reason)
	}
	if b.state == to {
		b.until, b.cause = until, reason
		return Transition{}, false
	}
	return b.become(to, until, reason), true
}

// Reset forgets all failures and closes the breaker, unless its state is forced.
// It reports whether the state has changed.
func (b *Breaker) Reset(cause string, now time.Time) (Transition, bool) {
	b.Advance(now)
	switch b.state {
	case ForcedOpen, ForcedClosed:
		return Transition{}, false
	case Closed:
		b.window.clear()
		return Transition{}, false
	}
	return b.become(Closed, time.Time{}, cause), true
}

// release clears an order, if there is one.
func (b *Breaker) release(reason string) (Transition, bool) {
	if b.state != ForcedOpen && b.state != ForcedClosed {
		return Transition{}, false
	}
	return b.leave(cmp.Or(reason, "the order was taken back")), true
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

// probes has the leases of a half-open breaker. A lease ends with its result or
// by time, whichever is first.
type probes struct {
	o      Recovery
	leases []lease // at most o.Probes
	lapsed [16]uint64
	next   uint64 // number of the newest lease; numbers are never reused
	drop   int    // next position in lapsed
	good   int    // successes since the breaker became half-open
}

type lease struct {
	number uint64
	ends   time.Time
}

// clear forgets all leases.
func (p *probes) clear() {
	p.leases, p.lapsed, p.good = p.leases[:0], [16]uint64{}, 0
}

// admit grants a lease if one is free.
func (p *probes) admit(now time.Time) (number uint64, ok bool) {
	p.expire(now)
	if len(p.leases) >= p.o.Probes {
		return 0, false
	}
	p.next++
	p.leases = append(p.leases, lease{p.next, now.Add(p.o.Lease)})
	return p.next, true
}

// expire moves expired leases to the lapsed ones, of which only the newest are
// kept.
func (p *probes) expire(now time.Time) {
	kept := p.leases[:0]
	for _, l := range p.leases {
		if now.Before(l.ends) {
			kept = append(kept, l)
			continue
		}
		p.lapsed[p.drop] = l.number
		p.drop = (p.drop + 1) % len(p.lapsed)
	}
	p.leases = kept
}

// end ends a lease. known is false for one that has ended before or is no
// longer recorded.
func (p *probes) end(number uint64, now time.Time) (inTime, known bool) {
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

// out returns how many leases are in use at now.
func (p *probes) out(now time.Time) int {
	n := 0
	for _, l := range p.leases {
		if now.Before(l.ends) {
			n++
		}
	}
	return n
}

// wait returns the time until a lease is free. All leases have the same
// duration, so the first is the oldest.
func (p *probes) wait(now time.Time) time.Duration {
	if p.out(now) < p.o.Probes {
		return 0
	}
	return p.leases[0].ends.Sub(now)
}

// buckets is the number of parts of the interval in which attempts are counted,
// so that memory is bounded: an attempt counts for the interval and up to a
// 32nd of it longer.
const buckets = 32

// window counts the attempts of an interval that ends now. For a count rule the
// failures are exact: the times of the newest Count of them are stored.
type window struct {
	interval time.Duration
	epoch    time.Time // when the first attempt was counted; zero: none yet
	tallies  [buckets + 1]tally
	head     int64 // number of the newest slice since epoch
	attempts int   // in all tallies
	failures int
	recent   []time.Duration // ring of the newest failures, since epoch; empty for a share
	next     int             // next position in the ring
	held     int             // failures in the ring that are in the interval
}

type tally struct {
	attempts, failures uint32
}

func newWindow(r Rule) window {
	return window{interval: max(r.Interval, buckets), recent: make([]time.Duration, r.Count)}
}

// clear removes all counts.
func (w *window) clear() {
	w.tallies = [buckets + 1]tally{}
	w.attempts, w.failures, w.held = 0, 0, 0
}

// add counts an attempt. now is never before an earlier one.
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

// remember adds a failure to the ring in place of the oldest.
func (w *window) remember(at time.Duration) {
	if len(w.recent) == 0 {
		return
	}
	w.recent[w.next] = at
	w.next = (w.next + 1) % len(w.recent)
	w.held = min(w.held+1, len(w.recent))
}

// advance removes everything that is no longer in the interval at now.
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
	for w.held > 0 && at-w.oldest() >= w.interval {
		w.held--
	}
}

// oldest returns the time of the oldest stored failure.
func (w *window) oldest() time.Duration {
	return w.recent[(w.next-w.held+len(w.recent))%len(w.recent)]
}

// failed returns the failures in the interval.
func (w *window) failed() int {
	if len(w.recent) > 0 {
		return w.held
	}
	return w.failures
}
