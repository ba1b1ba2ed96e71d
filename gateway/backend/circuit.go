package backend

import (
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/internal/random"
)

// circuit wraps a backend's breaker.Breaker with a lock, the operator's override and a
// callback for state transitions.
type circuit struct {
	random       random.Source
	name         string
	rule         *breaker.Rule // nil if there is no rule, in which case only an override opens the breaker
	onTransition func(Transition)
	counts       *counters

	override     atomic.Pointer[Override] // never nil
	breakerInUse atomic.Bool              // there is a rule or a forced state; otherwise requests skip the breaker and its lock
	lastFailure  atomic.Pointer[breaker.Failure]

	unresponsive atomic.Pointer[Unresponsive] // nil unless the most recent attempt got no response
	drilled      atomic.Bool                  // the breaker has recorded failures that a drill simulated

	mu      sync.Mutex
	breaker *breaker.Breaker
}

func newCircuit(name string, rule *breaker.Rule, n *counters, changed func(Transition), source random.Source) *circuit {
	c := &circuit{name: name, rule: rule, onTransition: changed, counts: n, random: source}
	r := breaker.Rule{Interval: time.Minute, TripDuration: time.Minute}
	if rule != nil {
		r = *rule
	}
	c.breaker = breaker.New(r)
	c.override.Store(&Override{})
	c.breakerInUse.Store(rule != nil)
	return c
}

// disabledFor returns how much longer an override keeps the backend disabled, or 0 if
// it is enabled.
func (c *circuit) disabledFor(now time.Time) time.Duration {
	o := c.override.Load()
	switch {
	case !o.Disabled:
		return 0
	case o.DisabledUntil.IsZero():
		return breaker.Never
	}
	return max(0, o.DisabledUntil.Sub(now))
}

// wait returns how long it will be until the circuit may admit a request, or 0 if it
// may admit one now.
func (c *circuit) wait(now time.Time) time.Duration {
	d := c.disabledFor(now)
	if d > 0 || !c.breakerInUse.Load() {
		return d
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.breaker.Wait(now)
}

// admit requests a permit for one attempt.
func (c *circuit) admit(now time.Time) (breaker.Permit, bool) {
	if c.disabledFor(now) > 0 {
		return breaker.Permit{}, false
	}
	if !c.breakerInUse.Load() {
		return breaker.Permit{}, true
	}
	draw := 0.0
	if c.rule != nil && c.rule.HalfOpen != nil {
		draw = c.random.Float64()
	}
	c.mu.Lock()
	t, changed := c.breaker.Advance(now)
	p, ok := c.breaker.Admit(now, draw)
	c.mu.Unlock()
	c.report(t, changed)
	return p, ok
}

// record records the outcome of an attempt and reports whether it opened the circuit
// breaker.
func (c *circuit) record(p breaker.Permit, o breaker.Outcome, now time.Time) bool {
	if !o.Ignored && (o.Status == 0 || o.Status >= 500) {
		c.lastFailure.Store(&breaker.Failure{At: now, Status: o.Status, Reason: o.Reason, Detail: o.Detail})
	}
	c.trackUnresponsive(o, now)
	if !c.breakerInUse.Load() {
		return false
	}
	c.mu.Lock()
	t, changed := c.breaker.Advance(now)
	u, tripped := c.breaker.Record(p, o, now)
	c.mu.Unlock()
	c.report(t, changed)
	c.report(u, tripped)
	return tripped && u.To == breaker.Open
}

// advance applies the state transitions that depend only on time.
func (c *circuit) advance(now time.Time) {
	if !c.breakerInUse.Load() {
		return
	}
	c.mu.Lock()
	t, changed := c.breaker.Advance(now)
	c.mu.Unlock()
	c.report(t, changed)
}

// setOverride replaces the circuit's override. The zero value removes it.
func (c *circuit) setOverride(o Override, now time.Time) {
	c.mu.Lock()
	if o == *c.override.Load() {
		c.mu.Unlock()
		return
	}
	c.override.Store(new(o))
	t, changed := c.breaker.Advance(now)
	u, forced := c.breaker.Force(o.Breaker, o.BreakerUntil, o.Reason, now)
	c.breakerInUse.Store(c.rule != nil || o.Breaker != breaker.ForceNone)
	c.mu.Unlock()
	c.report(t, changed)
	c.report(u, forced)
}

// reset clears all failures and closes the circuit breaker, unless an operator has
// forced its state.
func (c *circuit) reset(cause string, now time.Time) {
	c.unresponsive.Store(nil)
	c.mu.Lock()
	t, changed := c.breaker.Reset(cause, now)
	c.mu.Unlock()
	c.report(t, changed)
}

// report counts the transition t and passes it to the callback, if changed is true. The
// caller must not hold mu.
func (c *circuit) report(t breaker.Transition, changed bool) {
	if !changed {
		return
	}
	n := c.counts
	n.mu.Lock()
	if n.transitions == nil {
		n.transitions = map[stateChange]uint64{}
	}
	n.transitions[stateChange{t.From, t.To}]++
	n.mu.Unlock()
	if c.onTransition != nil {
		c.onTransition(Transition{Backend: c.name, Transition: t})
	}
}

func (c *circuit) status(now time.Time) breaker.Status {
	c.mu.Lock()
	s := c.breaker.Status(now)
	c.mu.Unlock()
	if last := c.lastFailure.Load(); last != nil && last.At.After(s.LastError.At) {
		s.LastError = *last
	}
	return s
}

// rejectReason returns why the circuit rejects requests at now, or "" if it admits
// them.
func (c *circuit) rejectReason(now time.Time) string {
	switch {
	case c.disabledFor(now) > 0:
		return "disabled"
	case c.wait(now) > 0:
		return c.status(now).State.String()
	}
	return ""
}
