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
	var probes sync.WaitGroup
	defer probes.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	fast, results, running := w.target.Check.FastInterval, make(chan attempt), 0
	start := func() {
		running++
		probes.Go(func() {
			select {
			case results <- m.attempt(ctx, w):
			case <-ctx.Done():
			}
		})
	}
	start()
	next := time.NewTimer(m.patience(w, suspected))
	defer next.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next.C:
			next.Reset(fast)
			// Overlapping probes leave half of the slots to the other targets.
			if (running == 0 || len(m.slots) < cap(m.slots)/2) && m.enter(ctx) {
				start()
			}
		case a := <-results:
			m.judge(ctx, w, a)
			if !a.Reason.Failure() || !m.probesFast(w) {
				return
			}
			if running--; running == 0 {
				next.Reset(fast - time.Since(a.At))
			}
		}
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
