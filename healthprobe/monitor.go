package healthprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"meridian/internal/await"
	"meridian/internal/backoff"
	"meridian/routing"
)

// Errors returned by Monitor.
var (
	ErrUnknownTarget = errors.New("unknown target")
	ErrNoDescription = errors.New("the prober does not support detailed reports")
	ErrClosed        = errors.New("monitor is shut down")
)

// Monitor probes targets on a fixed schedule, tracks their health, checks its own
// network and reports changes. It is safe for concurrent use.
type Monitor struct {
	opt        Options
	metrics    *metrics
	references references
	workers    workerPool

	mu          sync.Mutex // guards all below and every watch's judged fields
	watches     watchSet
	vantage     vantage
	congestion  congestion
	firstProbes firstProbes
	notifier    notifier
	warm        map[TargetID]warmTarget // imported verdicts whose targets are not set yet
	started     bool
	closed      bool
	n           uint64 // rows made
	assigning   bool   // healthy targets are divided among the nodes; see assign
	epoch       uint64 // counts freezes
	lastBeat    time.Time

	self     isolation
	slow     bool // this process is slow: Distrust
	anchor   Anchor
	anchored time.Time // when anchor was determined
	// referencesReturned is when the references last responded after they had not.
	referencesReturned time.Time
	referencesSilent   bool // see CheckReferences
}

// New returns a Monitor without targets. It starts nothing.
func New(o Options) (*Monitor, error) {
	if err := o.validate(); err != nil {
		return nil, fmt.Errorf("configuring the health monitor: %w", err)
	}
	o = o.orDefaults()
	m := &Monitor{
		opt: o, metrics: newMetrics(),
		references: references{prober: o.ReferenceProber, required: o.RequireReference},
		watches:    watchSet{byID: map[TargetID]*watch{}, passed: map[serverKey]time.Time{}},
		notifier:   notifier{log: o.Logger, changed: make(chan struct{}, 1)},
	}
	m.workers = workerPool{jobs: make(chan func()), quit: make(chan struct{}), monitor: &m.mu}
	m.congestion = congestion{
		mu: &m.mu, slots: make(chan struct{}, o.Concurrency),
		backlogs: map[netip.AddrPort]*backlog{},
	}
	m.vantage = vantage{mu: &m.mu, opt: &m.opt, watches: &m.watches, reconnected: map[routing.LocationName]time.Time{}}
	for f := range m.vantage.publicReferences {
		m.vantage.publicReferences[f].prober, m.vantage.peerServers[f].prober = o.ReferenceProber, o.ReferenceProber
	}
	m.SetReferences(o.References)
	if err := m.metrics.Register(o.Registerer); err != nil {
		return nil, fmt.Errorf("registering the metrics of the health monitor: %w", err)
	}
	return m, nil
}

// Start starts probing and returns immediately. It may be called only once.
func (m *Monitor) Start() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed || m.started {
		return fmt.Errorf("starting the health monitor: %w", ErrClosed)
	}
	m.started = true
	m.lastBeat = time.Now()
	m.workers.wg.Go(m.beats)
	m.workers.wg.Go(m.reportChanges)
	for _, w := range m.watches.byID {
		m.launch(w)
	}
	return nil
}

// Shutdown stops probing and waits until all goroutines have exited or ctx ends.
// In-flight probes are canceled and their results are discarded.
func (m *Monitor) Shutdown(ctx context.Context) error {
	m.mu.Lock()
	if !m.closed {
		m.closed = true
		close(m.workers.quit)
	}
	for _, w := range m.watches.byID {
		w.cancel()
	}
	m.mu.Unlock()
	if err := await.Done(ctx, await.Idle(&m.workers.wg)); err != nil {
		return fmt.Errorf("waiting for the last probes: %w", err)
	}
	return nil
}

// Release lets a target that is down come back (Tracker.Release). Releasing a gateway also
// releases the services that went down with it. The features that they have lost are no longer required.
func (m *Monitor) Release(id TargetID) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	w, ok := m.watches.byID[id]
	if !ok {
		return fmt.Errorf("releasing %q: %w", id, ErrUnknownTarget)
	}
	for _, o := range m.watches.byID {
		if o != w && !o.target.isServiceOf(w.target) {
			continue
		}
		o.features = [featureCount]feature{}
		if change, ok := o.tracker.Release(time.Now()); ok {
			m.announce(o, change)
		}
	}
	return nil
}

// Follow reconciles this node's holds and flap history with the quorum, which
// must have received row and decided since. Without it, an observer that was cut
// off would treat healthy targets as flapping.
func (m *Monitor) Follow(row Row, q *Quorum) {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !q.cutOffUntil.Equal(m.vantage.cutOffUntil) {
		q.cutOffUntil = m.vantage.cutOffUntil
		q.Unsettle(now)
	}
	m.assign(q, now)
	for i := range row.Entries {
		e := &row.Entries[i]
		w, ok := m.watches.byID[e.Target]
		if !ok {
			continue
		}
		h := q.history[e.Target]
		m.vantage.followOthers(w, h, now)
		if e.Health != routing.Up {
			w.outage.provisional = w.outage.provisional || h.provisional || h.unanchored
			w.outage.confirmed = w.outage.confirmed || h.confirmed
			if e.Doubted && q.lost[q.Here] {
				w.outage.ownLoss = now
			}
			continue
		}
		w.tracker.discountOutage(h.steady)
		if !e.Holding || q.held[e.Target] != routing.Up {
			continue
		}
		if change, ok := w.tracker.endHold(now); ok {
			m.announce(w, change)
		}
	}
}

// SetStopping sets whether a target's node is shutting down. An outage that begins
// meanwhile does not count as flapping.
func (m *Monitor) SetStopping(id TargetID, stopping bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if w, ok := m.watches.byID[id]; ok {
		w.tracker.stopping = stopping
	}
}

// Distrust sets whether this process is slow, so that failures may be its own
// fault: the Monitor then abstains.
func (m *Monitor) Distrust(slow bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.slow != slow {
		m.slow = slow
		m.notifier.wake()
	}
}

// ProbeNow probes a target outside the schedule and describes the whole exchange. The
// result does not affect the target's health.
func (m *Monitor) ProbeNow(ctx context.Context, id TargetID) (Description, error) {
	m.mu.Lock()
	w, ok := m.watches.byID[id]
	m.mu.Unlock()
	if !ok {
		return Description{}, fmt.Errorf("probing %q: %w", id, ErrUnknownTarget)
	}
	describer, ok := m.opt.Prober.(Describer)
	if !ok {
		return Description{}, fmt.Errorf("probing %q: %w", id, ErrNoDescription)
	}
	return describer.Describe(ctx, w.target), nil
}

// announce passes a change to the owner and queues it for the log. The lock is held.
func (m *Monitor) announce(w *watch, change Transition) {
	m.opt.Changed(change)
	m.watches.recount(w)
	m.metrics.health(change.Target, change.New)
	m.metrics.changes.WithLabelValues(change.New.String()).Inc()
	m.notifier.queueForLog(change)
}

// SetTargets replaces the set of targets. An unchanged target keeps its state and
// schedule. A target whose check changes keeps its health status. On error, nothing
// changes.
func (m *Monitor) SetTargets(targets []Target) error {
	wanted, err := index(targets)
	if err != nil {
		return fmt.Errorf("setting probe targets: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return fmt.Errorf("setting probe targets: %w", ErrClosed)
	}
	added := m.watches.added(targets, time.Now())
	m.prune(wanted)
	m.watches.listed, m.watches.byPeers = make([]*watch, len(targets)), map[string][]*watch{}
	for i, t := range targets {
		m.adopt(t, added[t.ID])
		if m.watches.listed[i] = m.watches.byID[t.ID]; t.Peers != "" {
			m.watches.byPeers[t.Peers] = append(m.watches.byPeers[t.Peers], m.watches.listed[i])
		}
	}
	m.watches.sorted = slices.Clone(m.watches.listed)
	slices.SortFunc(m.watches.sorted, func(a, b *watch) int { return cmp.Compare(a.target.ID, b.target.ID) })
	m.notifier.wake()
	return nil
}

// Watches reports whether targets are those of the last call of SetTargets.
func (m *Monitor) Watches(targets []Target) bool {
	m.mu.Lock()
	listed, closed := m.watches.listed, m.closed
	m.mu.Unlock()
	if closed || listed == nil || len(listed) != len(targets) {
		return false
	}
	for i, w := range listed {
		if !w.target.same(&targets[i]) {
			return false
		}
	}
	return true
}

// prune ends and forgets the watches of targets that are gone.
func (m *Monitor) prune(wanted map[TargetID]bool) {
	for id, w := range m.watches.byID {
		if !wanted[id] {
			m.watches.retire(w)
			delete(m.watches.byID, id)
			m.metrics.up.DeleteLabelValues(string(id))
		}
	}
}

// index checks the targets and returns their IDs.
func index(targets []Target) (map[TargetID]bool, error) {
	if len(targets) > MaxTargets {
		return nil, fmt.Errorf("%d targets: at most %d are allowed", len(targets), MaxTargets)
	}
	wanted := make(map[TargetID]bool, len(targets))
	var errs []error
	for _, t := range targets {
		if wanted[t.ID] {
			errs = append(errs, fmt.Errorf("target %q is listed twice", t.ID))
		}
		wanted[t.ID] = true
		errs = append(errs, t.Validate())
	}
	return wanted, errors.Join(errs...)
}

// adopt starts watching t if it is not watched yet. The caller must hold the lock.
func (m *Monitor) adopt(t Target, added bool) {
	old, known := m.watches.byID[t.ID]
	if known && old.target.same(&t) {
		return
	}
	if known {
		m.watches.retire(old)
	}
	now := time.Now()
	w := &watch{
		target: t, cancel: func() {}, added: added,
		tracker: NewTracker(t.ID, t.Check, now),
		last:    Result{Reason: ReasonUnchecked},
	}
	if known && old.target.Place() == t.Place() {
		w.tracker, w.last, w.observed, w.known = old.tracker, old.last, old.observed, old.known
		w.reached, w.outage = old.reached, old.outage
		if old.target.Check.Summary() == t.Check.Summary() {
			w.features = old.features
		}
		w.tracker.Rebase(t.Check)
		w.inheritAddresses(old)
	} else if warm, ok := m.warm[t.ID]; ok && warm.Place == t.Place() {
		m.restore(w, warm, now)
	}
	delete(m.warm, t.ID)
	m.watches.byID[t.ID] = w
	m.watches.recount(w)
	m.metrics.health(t.ID, w.tracker.health)
	if m.started {
		m.launch(w)
	}
}

const (
	beatEvery = time.Second
	// freezeGap is the gap between heartbeats that indicates that this process was paused,
	// for example by SIGSTOP or CPU starvation. Probe results from such a period are
	// discarded.
	freezeGap = 3 * time.Second
)

// beats calls beat regularly, so that a freeze is noticed.
func (m *Monitor) beats() {
	previous := time.Now()
	for range backoff.Ticks(m.workers.quit, beatEvery) {
		m.mu.Lock()
		now := time.Now()
		m.congestion.tick(now, now.Sub(previous)-beatEvery, m.slow || m.Delay() > 2*beatEvery)
		m.beat(now)
		m.mu.Unlock()
		previous = now
	}
}

// beat records that the process is running at now. After a freeze, it invalidates all
// earlier probes and probes every target again immediately. Health statuses are
// unchanged, but do not count as votes until the new results arrive. The caller must
// hold the lock.
//
// beat is also called for each result, because after a freeze a result may arrive
// before the next tick.
func (m *Monitor) beat(now time.Time) {
	gap := now.Sub(m.lastBeat)
	if gap > 0 { // the caller may have waited for the lock since now
		m.lastBeat = now
	}
	if gap < freezeGap {
		return
	}
	m.epoch++
	for _, w := range m.watches.byID {
		m.restart(w)
	}
	m.notifier.wake()
}

// restart discards a target's last result and triggers an immediate probe.
func (m *Monitor) restart(w *watch) {
	w.observed = time.Time{}
	w.last = Result{Reason: ReasonUnchecked}
	w.tracker.Interrupt()
	for i := range w.addresses {
		w.addresses[i].observed = time.Time{}
		w.addresses[i].tracker.Interrupt()
	}
	m.watches.recount(w)
	w.probeAgain()
}

// currentEpoch is the number of freezes so far.
func (m *Monitor) currentEpoch() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.epoch
}
