package healthprobe

import (
	"context"
	"sync"
	"time"
)

// probesFast reports whether a failure of w would be confirmed at its FastInterval.
func (m *Monitor) probesFast(w *watch) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return w.target.Check.FastInterval > 0 && !w.tracker.votesDown() && !m.self.isolated && !w.doubted &&
		!m.congestion.starved() && (!w.hidden || m.vantage.infers(w) && !m.vantage.around.Serving)
}

// confirm probes w. If that probe fails or is unusually slow, it starts another one every
// FastInterval until one succeeds or the target is down. The caller has called enter.
//
// The probes overlap, and each has the full timeout, so a target that is only slow stays
// up. One success cancels all others. Packet loss would therefore have to defeat every
// probe that starts within a timeout, and not only the tolerated number.
func (m *Monitor) confirm(ctx context.Context, w *watch, suspected bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	results, done := make(chan *attempt, 1), make(chan struct{})
	slow := time.AfterFunc(m.patience(w, suspected), func() {
		defer close(done)
		defer cancel()
		m.repeat(ctx, w, results, began, 0)
	})
	switch a := m.attempt(ctx, w); {
	case !slow.Stop():
		deliver(ctx, results, a)
		<-done
	case a.Reason.Failure():
		deliver(ctx, results, a)
		m.repeat(ctx, w, results, began, w.target.Check.FastInterval)
	case ctx.Err() == nil:
		m.judge(ctx, w, a)
	}
}

func deliver(ctx context.Context, results chan<- *attempt, a attempt) {
	if ctx.Err() != nil {
		return
	}
	select {
	case results <- &a:
	case <-ctx.Done():
	}
}

// confirmation is the state of confirm after the first probe has failed or become slow.
type confirmation struct {
	suspect
	monitor  *Monitor
	running  int
	withheld []time.Time // when the probes were due that were not sent to a silent server
	timedOut *attempt    // the latest probe that timed out
	skipped  time.Time   // when a probe was last not sent to spare the server
}

// repeat starts the further probes of confirm after a delay, and judges all results, including the first.
func (m *Monitor) repeat(ctx context.Context, w *watch, results chan *attempt, began time.Time, delay time.Duration) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := confirmation{suspect: m.congestion.joinBacklog(w, began), monitor: m, running: 1}
	defer c.leave()
	m.setConfirming(w, true)
	defer m.setConfirming(w, false)

	fast, next := w.target.Check.FastInterval, time.NewTimer(delay)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
			next.Reset(fast)
			if c.admit() && m.congestion.enter(ctx) {
				c.send(ctx, w, &probes, results)
			}
			continue
		case <-c.withheldTimeout():
			c.judgeWithheld(ctx, w)
		case a := <-results:
			if !a.repeated || !c.excuses(a) {
				m.judge(ctx, w, *a)
			}
			if !c.continuesAfter(a) {
				return
			}
			if c.running == 0 {
				next.Reset(fast - time.Since(a.At))
			}
		}
		if !m.probesFast(w) {
			return
		}
	}
}

// admit decides whether the probe that is due is sent.
func (c *confirmation) admit() bool {
	if c.running == 0 {
		return true
	}
	if slots := c.congestion.slots; len(slots) >= cap(slots)/2 { // the rest is left to the other targets
		return false
	}
	if c.nodeOverloaded() {
		return false
	}
	state := c.state()
	if state == responsive || c.joinSample() {
		return true
	}
	c.skipped = time.Now()
	if state == silent {
		c.withheld = append(c.withheld, c.skipped)
	}
	return false
}

// send starts a probe. The caller has called enter.
func (c *confirmation) send(ctx context.Context, w *watch, probes *sync.WaitGroup, results chan<- *attempt) {
	c.running++
	probes.Go(func() {
		a := c.monitor.attempt(ctx, w)
		a.repeated = true
		deliver(ctx, results, a)
	})
}

// continuesAfter records the result of a probe, and reports whether another one is needed before the next slot.
func (c *confirmation) continuesAfter(a *attempt) bool {
	if a.OK() && !a.reused {
		c.clear(a)
	}
	if !a.Reason.Failure() {
		return false
	}
	c.running--
	if time.Since(a.At) < c.target.Check.Timeout {
		return true
	}
	c.timedOut = a
	return c.state() != queueing
}

// withheldTimeout fires when the oldest withheld probe would time out, but not before a real one has.
func (c *confirmation) withheldTimeout() <-chan time.Time {
	if len(c.withheld) == 0 || c.timedOut == nil {
		return nil
	}
	return time.After(c.target.Check.Timeout - time.Since(c.withheld[0]))
}

// judgeWithheld counts the oldest withheld probe as a timeout.
func (c *confirmation) judgeWithheld(ctx context.Context, w *watch) {
	a := *c.timedOut
	a.At, c.withheld = c.withheld[0], c.withheld[1:]
	if !c.excuses(&a) {
		c.monitor.judge(ctx, w, a)
	}
}

// excuses reports whether a failure does not count, because a skipped probe might have succeeded before it.
// If only some of a server's targets recover, the others are therefore marked down up to one timeout later.
func (c *confirmation) excuses(a *attempt) bool {
	return a.Reason.Failure() && !c.skipped.Before(a.At) && c.respondedSince(a.At)
}

// patience returns how long the first probe may take before a second one starts.
func (m *Monitor) patience(w *watch, suspected bool) time.Duration {
	fast := w.target.Check.FastInterval
	m.mu.Lock()
	defer m.mu.Unlock()
	if suspected || !w.last.OK() {
		return fast
	}
	return 2 * max(fast, w.last.Phases.Total)
}
