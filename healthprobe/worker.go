package healthprobe

import (
	"cmp"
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

// launch starts to probe w. The lock is held.
//
// Between probes, a target has only a timer, because the stacks of thousands of goroutines would slow
// down every garbage collection.
func (m *Monitor) launch(w *watch) {
	now, t := time.Now(), &w.target
	// Many separate checks can share connections only if they run one after another.
	batched := t.Check.Gateway && (!t.isSeparateCheck() || len(m.watches.listed) <= 8*manyChecks)
	w.plan = newSchedule(m.opt.Node, cmp.Or(t.Shared, t.ID), t.Check.Interval, batched, now)
	if !m.firstProbes.admit(t, now) {
		w.plan.early = time.Time{}
	} else if w.added {
		w.again.Store(true)
	}
	w.slot = w.plan.next(now)
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = func() {
		cancel()
		w.wakeUp()
	}
	m.workers.wg.Add(1)
	w.working.Lock()
	defer w.working.Unlock()
	isGateway := t.Node != "" && t.Service == "" // decides about a whole location
	w.timer = time.AfterFunc(0, func() {
		fired := time.Now()
		m.workers.submit(func() { m.work(ctx, w, fired) }, isGateway)
	})
}

// probeAgain has w probed without waiting for the next slot.
func (w *watch) probeAgain() {
	w.again.Store(true)
	w.wakeUp()
}

// wakeUp makes the timer fire now, unless it has fired already.
func (w *watch) wakeUp() {
	if w.timer != nil && w.timer.Stop() {
		w.timer.Reset(0)
	}
}

// work probes w if that is due, and sets its timer again unless ctx has ended. The timer has fired at the
// given time, before the wait for a worker.
func (m *Monitor) work(ctx context.Context, w *watch, fired time.Time) {
	w.working.Lock()
	defer w.working.Unlock()
	prompted := w.again.Swap(false) && !m.congestion.starved()
	if ctx.Err() == nil && (prompted || !time.Now().Before(w.slot)) {
		m.probeOnce(ctx, w, fired, prompted)
	}
	if ctx.Err() != nil {
		m.workers.wg.Done()
		return
	}
	w.timer.Reset(time.Until(w.slot))
	if w.again.Load() || ctx.Err() != nil { // their call of wakeUp may have come too early
		w.wakeUp()
	}
}

func (m *Monitor) probeOnce(ctx context.Context, w *watch, fired time.Time, prompted bool) {
	if fired.Sub(w.slot) > lateTimer {
		m.mu.Lock()
		m.congestion.late = arrivals.Latest(m.congestion.late, fired)
		m.mu.Unlock()
	}
	if !prompted && m.skipsSlot(w) {
		w.slot = w.plan.next(time.Now())
		return
	}
	if !m.congestion.enter(ctx) {
		return
	}
	if !prompted {
		m.metrics.late(time.Since(w.slot))
	}
	if m.probesFast(w) {
		m.confirm(ctx, w, prompted)
	} else if a := m.attempt(ctx, w); ctx.Err() == nil {
		m.judge(ctx, w, a)
	}
	if now := time.Now(); !w.slot.After(now) {
		w.slot = w.plan.next(now)
	}
}

// attempt is the result of a probe, with the state of this node when the probe began.
type attempt struct {
	Result
	repeated bool   // it is not the first probe of a confirmation
	epoch    uint64 // number of freezes
	queries  arrivals.Times
	inferred bool // the result comes from what this node knows, not from the target
}

// attempt probes w once. The caller has called enter, and attempt releases that slot.
func (m *Monitor) attempt(ctx context.Context, w *watch) attempt {
	defer func() { <-m.congestion.slots }()
	a := attempt{epoch: m.currentEpoch(), queries: m.opt.LastQueries()}
	if a.Result, a.inferred = m.vantage.knownFailure(w); a.inferred {
		return a
	}
	a.Result = m.requireFeatures(w, m.endDisputedOutage(w, m.probe(ctx, w.target)))
	m.keepDown(w, &a.Result)
	if a.Reason == ReasonNoRoute && m.vantage.routeWithdrawn(w) {
		a.Reason = ReasonUnreachable
	}
	if ctx.Err() == nil {
		m.vantage.interpret(ctx, w, &a)
	}
	return a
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
	case !m.references.configured(), doubtful && m.vantage.reachedFromInternet(w, &a):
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
	if w.added && r.OK() {
		w.added = false
		m.notifier.wake()
	}
	m.congestion.noteSuccess(w)
	m.watches.recount(w)
	if !m.references.configured() || !r.unanswered() {
		return time.Time{}, false, true
	}
	if m.self.isolated || m.watches.census.suspicious() || w.tracker.Drops(r) || !w.tracker.proven {
		return r.At.Add(-reuse), true, true
	}
	return now.Add(-referenceEvery), w.tracker.health == routing.Down, true
}

// current reports whether a result of w begun in epoch may count. The lock is
// held.
func (m *Monitor) current(w *watch, epoch uint64, now time.Time) bool {
	if m.watches.byID[w.target.ID] != w {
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
	if m.self.update(m.watches.census, anchor) {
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
	m.vantage.weighOutage(w, a, now)
	holding := w.tracker.holding
	change, changed := w.tracker.Observe(now, r)
	if !w.tracker.storedUp { // a tolerated failure must not turn a stored status into a vote
		w.observed, w.known = now, now
	}
	m.watches.recount(w)
	if changed {
		m.announce(w, change)
	} else if holding != w.tracker.holding {
		m.notifier.wake() // the vote has changed
	}
}

// noteReferences records the result of the references. The lock is held.
func (m *Monitor) noteReferences(a Anchor, now time.Time) {
	if a == AnchorUnchecked {
		return
	}
	if m.anchor != a || m.anchored.IsZero() && m.references.configured() {
		m.notifier.wake()
	}
	m.anchor, m.anchored = a, now
}

// isolationChanged begins or ends abstention. The lock is held.
func (m *Monitor) isolationChanged() {
	m.metrics.isolation(m.self.isolated)
	for _, w := range m.watches.byID {
		w.tracker.Interrupt()
	}
	m.notifier.wake()
}
