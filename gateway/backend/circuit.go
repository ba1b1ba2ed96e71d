package backend

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"meridian/gateway/breaker"
)

// circuit is a backend's breaker with its lock, operators' orders and the
// callback for transitions.
type circuit struct {
	name    string
	rule    *breaker.Rule // nil: none; the breaker then has only the operators' state
	changed func(Transition)
	counts  *counts

	order atomic.Pointer[Order]
	armed atomic.Bool // the breaker has to be consulted
	last  atomic.Pointer[breaker.Failure]

	unresponsive atomic.Pointer[Unresponsive] // nil: the last attempt had a response, or there was none
	drilled      atomic.Bool                  // it has recorded failures that a drill simulated

	mu sync.Mutex
	b  *breaker.Breaker
}

func newCircuit(name string, rule *breaker.Rule, n *counts, changed func(Transition)) *circuit {
	c := &circuit{name: name, rule: rule, changed: changed, counts: n}
	r := breaker.Rule{Interval: time.Minute, TripDuration: time.Minute}
	if rule != nil {
		r = *rule
	}
	c.b = breaker.New(r)
	c.armed.Store(rule != nil)
	return c
}

// disabled returns how long an operator's order keeps the backend disabled at
// now; 0: it is not.
func (c *circuit) disabled(now time.Time) time.Duration {
	o := c.order.Load()
	switch {
	case o == nil || !o.Disabled:
		return 0
	case o.DisabledUntil.IsZero():
		return breaker.Never
	}
	return max(0, o.DisabledUntil.Sub(now))
}

// wait returns how long until the circuit may admit; 0: it may now.
func (c *circuit) wait(now time.Time) time.Duration {
	d := c.disabled(now)
	if d > 0 || !c.armed.Load() {
		return d
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.b.Wait(now)
}

// admit asks for a permit for one attempt.
func (c *circuit) admit(now time.Time) (breaker.Permit, bool) {
	if c.disabled(now) > 0 {
		return breaker.Permit{}, false
	}
	if !c.armed.Load() {
		return breaker.Permit{}, true
	}
	draw := 0.0
	if c.rule != nil && c.rule.HalfOpen != nil {
		draw = rand.Float64()
	}
	c.mu.Lock()
	t, turned := c.b.Advance(now)
	p, ok := c.b.Admit(now, draw)
	c.mu.Unlock()
	c.report(t, turned)
	return p, ok
}

// record counts an attempt, and reports whether the circuit opened because of
// it.
func (c *circuit) record(p breaker.Permit, o breaker.Outcome, now time.Time) bool {
	if !o.Ignored && (o.Status == 0 || o.Status >= 500) {
		c.last.Store(&breaker.Failure{At: now, Status: o.Status, Reason: o.Reason, Detail: o.Detail})
	}
	c.observe(o, now)
	if !c.armed.Load() {
		return false
	}
	c.mu.Lock()
	t, turned := c.b.Advance(now)
	u, tripped := c.b.Record(p, o, now)
	c.mu.Unlock()
	c.report(t, turned)
	c.report(u, tripped)
	return tripped && u.To == breaker.Open
}

// advance applies changes that depend on time only.
func (c *circuit) advance(now time.Time) {
	if !c.armed.Load() {
		return
	}
	c.mu.Lock()
	t, turned := c.b.Advance(now)
	c.mu.Unlock()
	c.report(t, turned)
}

// apply makes o the circuit's order; nil: none.
func (c *circuit) apply(o *Order, now time.Time) {
	var want Order
	if o != nil {
		want = *o
	}
	c.mu.Lock()
	before := c.order.Swap(o)
	var was Order
	if before != nil {
		was = *before
	}
	if want == was {
		c.mu.Unlock()
		return
	}
	t, turned := c.b.Advance(now)
	u, forced := c.b.Force(want.Breaker, want.BreakerUntil, want.Reason, now)
	c.armed.Store(c.rule != nil || want.Breaker != breaker.ForceNone)
	c.mu.Unlock()
	c.report(t, turned)
	c.report(u, forced)
}

// reset forgets all failures and closes the breaker, unless an operator has forced
// its state.
func (c *circuit) reset(cause string, now time.Time) {
	c.unresponsive.Store(nil)
	c.mu.Lock()
	t, turned := c.b.Reset(cause, now)
	c.mu.Unlock()
	c.report(t, turned)
}

// report reports a transition. No lock is held here.
func (c *circuit) report(t breaker.Transition, turned bool) {
	if !turned {
		return
	}
	n := c.counts
	n.mu.Lock()
	if n.transitions == nil {
		n.transitions = map[turn]uint64{}
	}
	n.transitions[turn{t.From, t.To}]++
	n.mu.Unlock()
	if c.changed != nil {
		c.changed(Transition{Backend: c.name, Transition: t})
	}
}

func (c *circuit) status(now time.Time) breaker.Status {
	c.mu.Lock()
	s := c.b.Status(now)
	c.mu.Unlock()
	if last := c.last.Load(); last != nil && last.At.After(s.LastError.At) {
		s.LastError = *last
	}
	return s
}

// why names what keeps the circuit from admitting at now; "": nothing.
func (c *circuit) why(now time.Time) string {
	switch {
	case c.disabled(now) > 0:
		return "disabled"
	case c.wait(now) > 0:
		return c.status(now).State.String()
	}
	return ""
}
