package healthprobe

import (
	"context"
	"fmt"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/internal/panics"
	"meridian/routing"
)

const (
	// reuse is the age up to which the references' last result may be used for
	// another target's failure.
	reuse = time.Second
	// referenceEvery is how often they are checked while a target does not respond.
	referenceEvery = 10 * time.Second
)

// work probes w until ctx ends.
func (m *Monitor) work(ctx context.Context, w *watch) {
	slot := w.plan.next(time.Now())
	for {
		scheduled, alive := await(ctx, w, slot)
		if !alive || !m.enter(ctx) {
			return
		}
		if scheduled {
			m.metrics.late(time.Since(slot))
		}
		if m.probesFast(w) {
			m.confirm(ctx, w, !scheduled)
		} else if a := m.attempt(ctx, w); ctx.Err() == nil {
			m.judge(ctx, w, a)
		}
		if now := time.Now(); !slot.After(now) {
			slot = w.plan.next(now)
		}
	}
}

// attempt is the result of a probe, with the state of this node when the probe began.
type attempt struct {
	Result
	epoch    uint64 // number of freezes
	queries  arrivals.Times
	inferred bool // the result comes from what this node knows, not from the target
}

// attempt probes w once. The caller has called enter, and attempt releases that slot.
func (m *Monitor) attempt(ctx context.Context, w *watch) attempt {
	defer func() { <-m.slots }()
	a := attempt{epoch: m.currentEpoch(), queries: m.opt.LastQueries()}
	if a.Result, a.inferred = m.knownFailure(w); a.inferred {
		return a
	}
	a.Result = m.endDisputedOutage(w, m.probe(ctx, w.target))
	if a.Reason == ReasonNoRoute && m.routeWithdrawn(w) {
		a.Reason = ReasonUnreachable
	}
	if ctx.Err() == nil {
		m.interpret(ctx, w, &a)
	}
	return a
}

// await waits for the next slot or for a request to probe immediately.
func await(ctx context.Context, w *watch, slot time.Time) (scheduled, alive bool) {
	timer := time.NewTimer(time.Until(slot))
	defer timer.Stop()
	select {
	case <-timer.C:
		return true, true
	case <-w.again:
		return false, true
	case <-ctx.Done():
		return false, false
	}
}

// enter waits until the concurrency limit allows another probe.
func (m *Monitor) enter(ctx context.Context) bool {
	select {
	case m.slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// probe probes t. A panic becomes a result like any other.
func (m *Monitor) probe(ctx context.Context, t Target) (r Result) {
	start := time.Now()
	defer func() {
		if p := recover(); p != nil {
			r = Result{At: start, Reason: ReasonPanic, Detail: clip(fmt.Sprint(p))}
			panics.Log(m.opt.Logger, "probe panicked", p, "target", t.ID)
		}
		if ctx.Err() == nil && !r.reused {
			m.metrics.probed(r)
		}
	}()
	return m.opt.Prober.Probe(ctx, t)
}

// judge decides whether a result counts. A failure without any response from
// the target is first checked against the references.
func (m *Monitor) judge(ctx context.Context, w *watch, a attempt) {
	since, doubtful, valid := m.receive(w, a.Result, a.epoch)
	if !valid {
		return
	}
	anchor := AnchorUnchecked
	switch {
	case !m.references.configured(), doubtful && m.reachedFromInternet(w, &a):
		anchor = AnchorNone
	case doubtful:
		anchor = m.references.check(ctx, since)
		m.metrics.asked.WithLabelValues(anchor.String()).Inc()
	}
	if anchor == AnchorAnswered && m.precedesReturn(w, a) {
		w.probeAgain()
		return
	}
	m.settle(w, a, anchor)
}

// precedesReturn reports whether a failed probe of a target that is down began before the references
// responded again. If it counted, a node whose network has just returned would trust its old failures.
func (m *Monitor) precedesReturn(w *watch, a attempt) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !w.tracker.votesDown() || m.currentAnchor(now) != AnchorNoResponse {
		return false
	}
	if m.referencesReturned.Before(m.anchored) {
		m.referencesReturned = now
	}
	return a.At.Before(m.referencesReturned)
}

// receive records a result and returns whether the references have to be
// checked for it, and how old their result may be.
func (m *Monitor) receive(w *watch, r Result, epoch uint64) (since time.Time, doubtful, valid bool) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.current(w, epoch, now) {
		return time.Time{}, false, false
	}
	if r.Reason.Unknown() {
		m.metrics.drop("unknown")
		w.trouble = r
		return time.Time{}, false, true
	}
	w.last, w.trouble = r, Result{}
	m.recount(w)
	if !m.references.configured() || !r.unanswered() {
		return time.Time{}, false, true
	}
	if m.self.isolated || m.census.suspicious() || w.tracker.Drops(r) || !w.tracker.proven {
		return r.At.Add(-reuse), true, true
	}
	health, _ := w.tracker.Health()
	return now.Add(-referenceEvery), health == routing.Down, true
}

// current reports whether a result of w begun in epoch may count. The lock is
// held.
func (m *Monitor) current(w *watch, epoch uint64, now time.Time) bool {
	if m.watches[w.target.ID] != w {
		return false
	}
	m.beat(now)
	if epoch == m.epoch {
		return true
	}
	m.metrics.drop("frozen")
	return false
}

// settle applies a result, unless this prober has to abstain.
func (m *Monitor) settle(w *watch, a attempt, anchor Anchor) {
	r, now := a.Result, time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.current(w, a.epoch, now) || r.Reason.Unknown() {
		return
	}
	m.noteReferences(anchor, now)
	if m.self.update(m.census, anchor) {
		m.isolationChanged()
	}
	if m.self.isolated {
		m.metrics.drop("isolated")
		return
	}
	if anchor == AnchorNoResponse && w.tracker.Drops(r) && !w.tracker.excused() {
		// A mass loss may not be visible yet: the other targets are probed within the
		// interval.
		w.tracker.Excuse(r)
	}
	m.observeAddresses(w, r.Addresses, now)
	m.weighOutage(w, a, now)
	holding := w.tracker.holding
	change, changed := w.tracker.Observe(now, r)
	if !w.tracker.storedUp { // a tolerated failure must not turn a stored status into a vote
		w.observed, w.known = now, now
	}
	m.recount(w)
	if changed {
		m.announce(w, change)
	} else if holding != w.tracker.holding {
		m.wake() // the vote has changed
	}
}

// noteReferences records the result of the references. The lock is held.
func (m *Monitor) noteReferences(a Anchor, now time.Time) {
	if a == AnchorUnchecked {
		return
	}
	if m.anchor != a || m.anchored.IsZero() && m.references.configured() {
		m.wake()
	}
	m.anchor, m.anchored = a, now
}

// isolationChanged begins or ends abstention. The lock is held.
func (m *Monitor) isolationChanged() {
	m.metrics.isolation(m.self.isolated)
	for _, w := range m.watches {
		w.tracker.Interrupt()
	}
	m.wake()
}
