package healthprobe

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Suspect probes a target immediately, because there is a sign that it has failed. It
// does nothing if the target is down or its check has no FastInterval. Repeated calls
// start at most one probe per FastInterval.
func (m *Monitor) Suspect(id TargetID) { m.prompt(id, false) }

// Recheck is like Suspect, for a target that is down and may have recovered.
func (m *Monitor) Recheck(id TargetID) { m.prompt(id, true) }

func (m *Monitor) prompt(id TargetID, ifDown bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	w, ok := m.watches[id]
	if !ok || w.tracker.votesDown() != ifDown {
		return
	}
	if fast := w.target.Check.FastInterval; fast > 0 && time.Since(w.prompted) >= fast {
		w.prompted = time.Now()
		w.probeAgain()
	}
}

// probesFast reports whether a failure of w would be confirmed at its FastInterval.
func (m *Monitor) probesFast(w *watch) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return w.target.Check.FastInterval > 0 && !w.tracker.votesDown() && !m.self.isolated && !w.doubted &&
		(!w.hidden || m.infers(w) && !m.around.Serving)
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
	results, done := make(chan *attempt, 1), make(chan struct{})
	slow := time.AfterFunc(m.patience(w, suspected), func() {
		defer close(done)
		defer cancel()
		m.repeat(ctx, w, results, 0)
	})
	switch a := m.attempt(ctx, w); {
	case !slow.Stop():
		deliver(ctx, results, a)
		<-done
	case a.Reason.Failure():
		deliver(ctx, results, a)
		m.repeat(ctx, w, results, w.target.Check.FastInterval)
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
	running  []int       // the numbers of the probes without a result, in ascending order
	sent     int         // the number of the latest probe
	withheld []time.Time // when each probe that a silent server was spared would time out
	timedOut *attempt    // the latest probe that did
}

// repeat starts the further probes of confirm after a delay, and judges all results, including the first.
func (m *Monitor) repeat(ctx context.Context, w *watch, results chan *attempt, delay time.Duration) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := confirmation{suspect: m.joinBacklog(w), running: []int{0}}
	defer c.leave()

	fast, next := w.target.Check.FastInterval, time.NewTimer(delay)
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
			next.Reset(fast)
			if c.admit() && m.enter(ctx) {
				c.send(ctx, w, &probes, results)
			}
			continue
		case <-c.withheldTimeout():
			c.judgeWithheld(ctx, w)
		case a := <-results:
			m.judge(ctx, w, *a)
			if !c.continuesAfter(a) {
				return
			}
			if len(c.running) == 0 {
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
	if len(c.running) == 0 {
		return true
	}
	if slots := c.monitor.slots; len(slots) >= cap(slots)/2 { // the rest is left to the other targets
		return false
	}
	if !c.nodeOverloaded() && (c.state() == responsive || c.joinSample()) {
		return true
	}
	if c.state() == silent {
		c.withheld = append(c.withheld, time.Now().Add(c.target.Check.Timeout))
	}
	return false
}

// send starts a probe. The caller has called enter.
func (c *confirmation) send(ctx context.Context, w *watch, probes *sync.WaitGroup, results chan<- *attempt) {
	c.sent++
	number := c.sent
	c.running = append(c.running, number)
	probes.Go(func() {
		a := c.monitor.attempt(ctx, w)
		a.number = number
		deliver(ctx, results, a)
	})
}

// continuesAfter records the result of a probe, and reports whether another one is needed before the next slot.
func (c *confirmation) continuesAfter(a *attempt) bool {
	if a.OK() && !a.reused {
		c.succeeded(a.number != c.running[0])
	}
	if !a.Reason.Failure() {
		return false
	}
	c.running = slices.DeleteFunc(c.running, func(n int) bool { return n == a.number })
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
	return time.After(time.Until(c.withheld[0]))
}

// judgeWithheld counts the oldest withheld probe as a failure, unless the server has responded meanwhile.
func (c *confirmation) judgeWithheld(ctx context.Context, w *watch) {
	a := *c.timedOut
	a.At = c.withheld[0].Add(-c.target.Check.Timeout)
	c.withheld = c.withheld[1:]
	if c.state() == silent {
		c.monitor.judge(ctx, w, a)
	}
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
