package policy

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"
)

// retryKind is <retry>: it runs its steps once, and repeats them while the
// condition is true.
func retryKind() kind {
	const day = 24 * 60 * 60
	return kind{
		name: "retry", in: everywhere, content: elements,
		attributes: []attr{
			{name: "condition", required: true, code: true, want: wantBool},
			{name: "count", required: true, code: true, want: wantNumber, min: 1, max: 50},
			{name: "interval", required: true, code: true, want: wantNumber, min: 0, max: day},
			{name: "max-interval", code: true, want: wantNumber, min: 0, max: day},
			{name: "delta", code: true, want: wantNumber, min: 0, max: day},
			{name: "first-fast-retry", code: true, want: wantBool},
		},
		compile: compileRetry,
	}
}

// maxImmediateRetries is how many repetitions without a pause are accepted without a
// warning: enough to try each member of a large pool.
const maxImmediateRetries = 10

// retry is a compiled <retry>.
type retry struct {
	t     terms
	steps []step
}

func compileRetry(c *compiler, e *element, t terms) runner {
	if t["max-interval"] != nil && t["delta"] == nil {
		c.warn(e.src, t["max-interval"].at, "max-interval is set without delta, so the interval is fixed and capped at max-interval")
	}
	unpaused := t["interval"].constant() == "0" && (t["delta"] == nil || t["delta"].constant() == "0")
	if n, err := strconv.Atoi(t["count"].constant()); err == nil && n > maxImmediateRetries && unpaused {
		c.warn(e.src, t["count"].at, "count %d with no interval sends each request to a failing backend up to %d times without a pause, unless safety.retryBudget limits it; set an interval, or a count of at most %d", n, n+1, maxImmediateRetries)
	}
	o := &retry{t: t, steps: c.steps(e.children)}
	c.flow = nestedFlow(o.steps)
	return o.run
}

func (o *retry) run(ctx context.Context, r *run) error {
	p := o.pauses(r)
	self := r.step
	defer func(outer int) { r.x.retries = outer }(r.x.retries)
	for pass := min(r.x.retriesElsewhere(), p.count); ; pass++ {
		r.x.retries = pass
		if r.x.Trace != nil {
			r.note(fmt.Sprintf("attempt %d of at most %d", pass+1, p.count+1))
		}
		err := r.steps(ctx, o.steps)
		if pass == p.count || !o.again(r, err) {
			return err
		}
		if over := o.pause(ctx, r, self, p.before(pass, rand.Float64)); errors.Is(over, ErrNoBudget) {
			return err
		} else if over != nil {
			return over
		}
	}
}

// ErrNoBudget means that the retry budget does not allow another attempt. The result of
// the last attempt is used.
var ErrNoBudget = errors.New("the retry budget is exhausted")

// pause waits for the next pass and prepares r for it. On an error r stays as
// the last pass left it.
func (o *retry) pause(ctx context.Context, r *run, self *step, d time.Duration) error {
	last := r.step
	r.step = self
	if r.x.Trace != nil {
		r.note("retrying in " + d.String())
	}
	if err := r.waits(func() error { return r.h.Wait(ctx, d) }); err != nil {
		if r.x.Trace != nil {
			r.note("not retrying: " + err.Error())
		}
		r.step = last
		return err
	}
	r.failed = nil
	return nil
}

// again evaluates the condition after a pass. A failed forward-request may be
// repeated, but not if the condition cannot be evaluated, for example because
// there is no response.
func (o *retry) again(r *run, err error) bool {
	if err != nil && !errors.As(err, new(*Failure)) {
		return false
	}
	again := false
	failed := performed(func() error {
		again = o.t["condition"].isTrue(r, false)
		return nil
	})
	return again && failed == nil
}

// pauses determines how long a retry waits.
type pauses struct {
	count                 int
	interval, delta, most time.Duration
	exponential, fast     bool
}

// pauses evaluates the attributes, once for all passes.
func (o *retry) pauses(r *run) pauses {
	seconds := func(name string) time.Duration { return time.Duration(o.t[name].number(r, 0)) * time.Second }
	return pauses{
		count:       o.t["count"].number(r, 1),
		interval:    seconds("interval"),
		delta:       seconds("delta"),
		most:        seconds("max-interval"),
		exponential: o.t["delta"] != nil && o.t["max-interval"] != nil,
		fast:        o.t["first-fast-retry"].isTrue(r, false),
	}
}

// before returns the delay before retry n, where n starts at 0. It uses Azure's
// formulas, whose documented example gives 10, 20, 40, 80 and 100.
// With max-interval, the delay is interval + (2^n - 1) * delta, where delta varies by up to 20 %.
func (p pauses) before(n int, draw func() float64) time.Duration {
	wait := p.interval
	switch {
	case n == 0 && p.fast:
		return 0
	case p.exponential:
		factor := float64(int64(1)<<min(n, 40) - 1)
		grown := float64(p.interval) + factor*float64(p.delta)*(0.8+0.4*draw())
		wait = time.Duration(min(grown, float64(p.most)))
	default:
		wait += time.Duration(n) * p.delta
	}
	if p.most > 0 {
		wait = min(wait, p.most)
	}
	return wait
}
