package healthprobe

import (
	"context"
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

// repeat starts the further probes of confirm after a delay, and judges all results, including the first.
func (m *Monitor) repeat(ctx context.Context, w *watch, results chan *attempt, delay time.Duration) {
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	fast, next := w.target.Check.FastInterval, time.NewTimer(delay)
	running, started := 1, 1
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
			next.Reset(fast)
			if (running == 0 || m.mayOverlap(w, started)) && m.enter(ctx) {
				running, started = running+1, started+1
				probes.Go(func() { deliver(ctx, results, m.attempt(ctx, w)) })
			}
		case a := <-results:
			m.judge(ctx, w, *a)
			if !a.Reason.Failure() || !m.probesFast(w) {
				return
			}
			if running--; running == 0 {
				if time.Since(a.At) >= slowProbe && m.congested(w) {
					return // the schedule provides the next probe
				}
				next.Reset(fast - time.Since(a.At))
			}
		}
	}
}

// Probes are congested if more than congestedProbes are running, and most of the last that many
// successes took longer than slowProbe. A lost network is different, because it causes no successes.
const (
	congestedProbes = 128
	slowProbe       = time.Second
)

const (
	crowdedProbes = 1024                   // see mayOverlap
	lateTimer     = 250 * time.Millisecond // a timer that is later shows that this process is short of CPU time
)

// noteSpeed updates the moving share of slow successes. The lock is held.
func (m *Monitor) noteSpeed(r *Result) {
	if !r.OK() || r.reused {
		return
	}
	m.slowShare -= m.slowShare / congestedProbes
	if r.Phases.Total > slowProbe {
		m.slowShare += 1.0 / congestedProbes
	}
}

// congested reports whether extra probes of w might keep this node or a server with many targets overloaded.
// That is assumed until w has a result, because all first probes start within firstSpread. Gateways are
// exempt, because they are few, and slow servers must not delay the failover of a location.
func (m *Monitor) congested(w *watch) bool {
	if w.target.probesGateway() || len(m.slots) <= congestedProbes {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.slowShare > 0.5 || time.Since(m.late) < slowProbe || w.last.Reason == ReasonUnchecked
}

// probesGateway reports whether t is a gateway's own check, or shares its probes. It is false for the
// checks that services make of the same addresses, of which there can be thousands.
func (t Target) probesGateway() bool { return t.Check.Gateway && (t.Node != "" || t.Service != "") }

// mayOverlap reports whether w may get another probe while one is running. Such probes leave half
// of the slots to the other targets.
//
// If a great many probes are running, this node or a server has probably stalled, and would find them all
// waiting. A target then gets only those that are needed to take it down, which is just as fast.
func (m *Monitor) mayOverlap(w *watch, started int) bool {
	t := &w.target
	if len(m.slots) > crowdedProbes && started > t.Check.Tolerated && !t.probesGateway() && t.Shared == "" {
		return false
	}
	return len(m.slots) < cap(m.slots)/2 && !m.congested(w)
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
