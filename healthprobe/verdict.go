package healthprobe

import (
	"cmp"
	"slices"
	"time"

	"meridian/routing"
)

// Verdict is this node's view of one target's health.
type Verdict struct {
	Target   TargetID
	Health   routing.Health
	Since    time.Time // of Health
	Reason   Reason    // reason of Health
	First    time.Time // first failed probe of the current outage; zero if not down
	Waiting  string    // what a target that is down but answers waits for: rise, hold_down, release
	Holding  bool      // the target is down here, but responds again
	Doubted  bool      // the target is silent, but this location may be at fault
	Level    int       // of hold-down
	Last     Result    // the last conclusive probe; reason unchecked before
	Trouble  Result    // the last probe, if inconclusive (Reason.Unknown); else zero
	Observed time.Time // when it counted; zero: not since start or thaw

	Standby   bool // other nodes probe the target instead
	Stale     bool // it is on standby, or has not been probed since
	Suspected bool // its latest probe has failed or is slow
	Added     bool // it was added beside a working peer, and has not passed a probe yet

	HeldUntil time.Time        // end of the hold-down; zero unless Waiting is hold_down
	Addresses []AddressVerdict // with Target.EachAddress, in ascending order
}

// Verdicts returns all verdicts, sorted by target.
func (m *Monitor) Verdicts() []Verdict {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]Verdict, 0, len(m.watches.byID))
	for _, w := range m.watches.sorted {
		all = append(all, w.verdict(nil))
	}
	return all
}

// Unhealthy returns the verdicts of the targets that are not simply up, and the number of all targets.
func (m *Monitor) Unhealthy() (verdicts []Verdict, targets int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.watches.sorted {
		if !w.passes() || w.doubted || w.last.Unavailable != "" {
			verdicts = append(verdicts, w.verdict(nil))
		}
	}
	return verdicts, len(m.watches.sorted)
}

// Abstains returns Row.Abstains.
func (m *Monitor) Abstains() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.self.isolated || m.slow
}

// EachVerdict is like Verdicts for frequent callers. The verdicts are not all from the same moment,
// and each is valid only until yield returns.
func (m *Monitor) EachVerdict(yield func(*Verdict) bool) {
	const batch = 256 // many probes may be waiting for the lock
	m.mu.Lock()
	sorted := m.watches.sorted
	m.mu.Unlock()
	buffer := make([]Verdict, min(batch, len(sorted)))
	for watches := range slices.Chunk(sorted, batch) {
		m.mu.Lock()
		for i, w := range watches {
			buffer[i] = w.verdict(buffer[i].Addresses[:0])
		}
		m.mu.Unlock()
		for i := range watches {
			if !yield(&buffer[i]) {
				return
			}
		}
	}
}

func (w *watch) verdict(buffer []AddressVerdict) Verdict {
	t, standby := &w.tracker, w.onStandby()
	return Verdict{
		Target: w.target.ID, Health: t.health, Since: t.since, Reason: t.reason, First: t.down, Doubted: w.doubted,
		Waiting: t.Waiting(), Holding: t.holding, Level: t.level, Last: w.last, Trouble: w.trouble, Observed: w.observed,
		HeldUntil: t.heldUntil(), Addresses: w.appendAddressVerdicts(buffer),
		Standby: standby, Stale: standby || w.last.At.Before(w.resumed),
		Suspected: w.confirming || w.last.Reason.Failure(),
		Added:     w.added && w.trouble.Unavailable == "" && w.trouble.Reason != ReasonNoCertificate,
	}
}

// Row returns this observer's row as of now. Each row has a greater N.
func (m *Monitor) Row() Row {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.row(time.Now())
}

// row makes the next row. The lock is held.
func (m *Monitor) row(now time.Time) Row {
	m.n++
	r := Row{
		Observer: m.opt.Node, Location: m.opt.Location, Boot: m.opt.Boot, N: m.n, At: now,
		Anchor: m.currentAnchor(now), Abstains: m.self.isolated || m.slow, Unanchored: m.unanchored(),
		Entries: make([]Entry, 0, len(m.watches.byID)),
	}
	for _, w := range m.watches.sorted {
		e := w.tracker.entry(w.observed, now, w.target.Check.Interval)
		e.Inferred, e.Doubted = w.hidden, w.doubted
		switch {
		case w.trouble.Reason.blind() && (e.Age < 0 || e.Age >= FreshFor(w.target.Check.Interval)):
			e.Reason = w.trouble.Reason
		case w.onStandby():
			e.Reason, e.Age, e.Overdue = ReasonStandby, -1, false
		case m.assigning && e.Health == routing.Up && w.suspected():
			e.Reason = ReasonSuspected
		}
		r.Entries = append(r.Entries, e)
	}
	for _, w := range m.watches.sorted {
		r.Entries = w.appendAddressEntries(r.Entries, now)
	}
	if len(r.Entries) > len(m.watches.sorted) {
		slices.SortFunc(r.Entries, func(a, b Entry) int { return cmp.Compare(a.Target, b.Target) })
	}
	return r
}

// entry is t's entry in the row, given the time at which its last result counted. A
// verdict from before this start is in Held too, so that a node without others adopts its
// own.
func (t *Tracker) entry(observed, now time.Time, interval time.Duration) Entry {
	e := Entry{
		Target: t.id, Health: t.health, Since: t.since, Reason: t.reason,
		Answered: t.answered, First: t.down, Age: -1,
	}
	if t.holding {
		e.Health, e.Reason, e.Holding = routing.Up, ReasonOK, true
	}
	if observed.IsZero() {
		e.Held = t.health
	} else {
		e.Age = now.Sub(observed)
		e.Overdue = e.Age >= onSchedule(interval)
	}
	return e
}

// currentAnchor is the last result of the references, until it is stale: while
// targets do not respond, the references are checked at least once per
// interval. The lock is held.
func (m *Monitor) currentAnchor(now time.Time) Anchor {
	if !m.references.configured() {
		return AnchorNone
	}
	longest := referenceEvery
	for _, w := range m.watches.sorted {
		longest = max(longest, w.target.Check.Interval)
	}
	if m.anchored.IsZero() || now.Sub(m.anchored) > 2*longest {
		return AnchorUnchecked
	}
	return m.anchor
}

// Unavailable returns Result.Unavailable of the latest probe.
func (v *Verdict) Unavailable() string {
	if v.Trouble.Reason != "" {
		return v.Trouble.Unavailable
	}
	return v.Last.Unavailable
}
