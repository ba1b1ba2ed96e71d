package publisher

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base/lifecycle"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
	"meridian/routing/steering"
)

const (
	// quorumInterval is how often the quorum is re-evaluated when no new votes arrive. It is
	// slightly longer than the interval of this node's own votes.
	quorumInterval = 1100 * time.Millisecond
	// Votes of other nodes are collected briefly and then counted together. The delay grows
	// with the work of counting: it is below 1 ms for three gateways in three locations.
	delayPerVote = 100 * time.Microsecond
	maxVoteDelay = 300 * time.Millisecond
)

// update changes the publisher's state. It runs on the publisher's goroutine.
type update func(*Publisher)

// Options are the parameters of New.
type Options struct {
	Logger     *slog.Logger          // required
	Registerer prometheus.Registerer // required

	// Home is this node's location, or "" on a standalone node.
	Home routing.LocationName
	// Voters are the locations that vote on health until UpdateVoters is called.
	Voters []routing.LocationName
}

// Publisher builds and publishes the Live state. Its exported methods are safe for
// concurrent use.
type Publisher struct {
	log     *slog.Logger
	metrics *publisherMetrics
	inbox   chan update
	quit    chan struct{}
	done    chan struct{}

	current    atomic.Pointer[snapshot.Live]
	isolated   atomic.Bool               // this node has lost contact with most locations
	learned    atomic.Pointer[rtt.Table] // the newest learned table
	waitingRow atomic.Pointer[localRow]  // this node's newest probe results, until they are counted
	checkTable chan struct{}             // requests a check whether the client table is out of date

	// decisions is a copy of statuses, for other goroutines.
	decisions atomic.Pointer[map[healthprobe.TargetID]healthprobe.Decision]

	// The remaining fields belong to the publisher's goroutine.

	hooks     Hooks
	plan      *snapshot.Generation // the plan to publish
	rejected  string               // becomes Live.Rejected
	durable   bool                 // becomes Live.Durable
	voters    []routing.LocationName
	quorum    healthprobe.Quorum
	statuses  map[healthprobe.TargetID]healthprobe.Decision
	recount   *time.Timer // fires when the quorum has to be re-evaluated
	uncounted bool        // votes have arrived since the last evaluation
	frozen    bool        // automatic failover is paused
	addresses map[dnswire.Name]resolver.Answer
	lifetimes map[dnswire.Name]*snapshot.Lifetime
	leaving   map[string]bool // names of the nodes whose gateways are withdrawn from DNS
	crashed   map[string]bool // see UpdateCrashed
	shares    steering.Shares
	active    snapshot.ActiveLocations
	apps      snapshot.Applications
	recovered recoveries

	dirty   bool             // there is something to publish
	changes snapshot.Changes // since the last publish
	row     *healthprobe.Row // this node's probe results, which are sent after the publish
	lease   *time.Timer      // fires when the next override expires

	exact       bool                   // the current snapshot has minimal ECS scopes
	refining    *snapshot.Live         // the state whose scopes are being refined
	refined     chan *routing.Snapshot // receives the refined snapshot; nil unless refining
	refineStart time.Time              // when the last refinement began
	refinePause <-chan time.Time       // fires when the next refinement may begin; nil if it may
	rebuilt     chan rebuild           // receives the rebuilt client table; nil unless rebuilding
}

// New returns a Publisher without a plan. Updates are queued until Start.
func New(o Options) (*Publisher, error) {
	m, err := newPublisherMetrics(o.Registerer)
	if err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return &Publisher{
		log: o.Logger, metrics: m, voters: o.Voters, quorum: healthprobe.Quorum{Here: o.Home},
		inbox: make(chan update, 256), quit: make(chan struct{}), done: make(chan struct{}), checkTable: make(chan struct{}, 1),
		recovered: recoveries{wasUp: map[healthprobe.TargetID]bool{}, recent: map[steering.Target]recovery{}},
		lease:     time.NewTimer(time.Hour),
		recount:   time.NewTimer(quorumInterval),
		statuses:  map[healthprobe.TargetID]healthprobe.Decision{},
		addresses: map[dnswire.Name]resolver.Answer{},
	}, nil
}

// enqueue queues an update. The update is dropped if the publisher has stopped.
func (p *Publisher) enqueue(c update) {
	select {
	case p.inbox <- c:
	case <-p.quit:
	}
}

// wait queues an update and waits until its result is published.
func (p *Publisher) wait(c update) {
	published := make(chan struct{})
	p.enqueue(c)
	p.enqueue(func(p *Publisher) {
		if p.uncounted {
			p.decideHealth(time.Now())
		}
		p.publish()
		close(published)
	})
	select {
	case <-published:
	case <-p.done:
	}
}

// Flush waits until all queued updates are published and the Published hook has
// returned for them. Load may show an update slightly earlier.
func (p *Publisher) Flush() { p.wait(func(*Publisher) {}) }

// run is the publisher's goroutine. It applies all queued updates together and then
// publishes once. The ECS scopes are refined in the background, so that updates never
// wait for that.
func (p *Publisher) run() {
	defer close(p.done)
	warmUps := time.NewTicker(time.Second)
	defer warmUps.Stop()
	for {
		p.startRefining()
		select {
		case c := <-p.inbox:
			c(p)
			p.drain()
			p.publish()
			p.sendRow()
		case <-p.recount.C:
			p.countVotes(time.Now())
			p.publish()
		case now := <-warmUps.C:
			p.warmUp(now)
			p.publish()
		case s := <-p.refined:
			p.refine(s)
		case <-p.refinePause:
			p.refinePause = nil
		case <-p.tableChecks():
			p.startRebuild()
		case r := <-p.rebuilt:
			p.finishRebuild(r)
		case <-p.lease.C:
			p.dirty = true
			p.publish()
		case <-p.quit:
			if p.refined != nil {
				<-p.refined
			}
			if p.rebuilt != nil {
				<-p.rebuilt
			}
			return
		}
	}
}

// drain applies the updates that are already queued.
func (p *Publisher) drain() {
	for range len(p.inbox) {
		(<-p.inbox)(p)
	}
}

// publish publishes a new Live if anything has changed.
func (p *Publisher) publish() {
	if p.dirty && p.plan != nil {
		p.publishFrom(p.current.Load())
	}
}

// publishFrom builds the new Live incrementally from base, which is either the current
// Live or the result of a rebuild.
func (p *Publisher) publishFrom(base *snapshot.Live) {
	p.dirty = false
	start := time.Now()
	p.quorum.Unsettle(start) // the subjects depend on the plan, the addresses and the drills
	prev := p.current.Load()
	overrides := p.hooks.Overrides()
	now := time.Now()
	outcome := intent.Fold(p.plan.FoldInput(overrides))
	p.scheduleExpiry(outcome.Next)
	p.freeze(snapshot.Frozen(&outcome), start)
	next := &snapshot.Live{
		Folding: p.plan.Fold(&outcome, p.statuses, p.addresses, p.leaving, now), Overrides: overrides, Outcome: &outcome, Texts: p.hooks.Texts(), Changes: p.changes,
		ZoneKeys: p.hooks.ZoneKeys(p.plan.Service),
	}
	p.recovered.dropUnsteered(next)
	next.Crashed, next.Warming = p.crashed, p.warming(now)
	next.Active, next.Applications = p.active, p.apps
	next.Steer(p.shares)
	changes := p.changes
	changes.Plan = changes.Plan || base != prev // anything may have changed during a rebuild
	next.Snapshot = next.SnapshotFrom(base, changes)
	if p.recovered.observe(prev, next) {
		next.Warming = p.warming(now)
		next.Steer(p.shares)
		next.Snapshot = next.SnapshotFrom(base, changes)
	}
	if !p.swap(base, next) {
		return
	}
	p.exact, p.changes = false, snapshot.Changes{}
	p.metrics.published(next, time.Since(start))
	p.hooks.Published(prev, next)
}

// scheduleExpiry schedules a publish for the time at which the next override expires.
func (p *Publisher) scheduleExpiry(next time.Duration) {
	p.lease.Stop()
	if next > 0 {
		p.lease.Reset(next)
	}
}

// freeze pauses or resumes automatic failover. On resuming, it applies the health
// changes that happened during the pause.
func (p *Publisher) freeze(frozen bool, now time.Time) {
	thawed := p.frozen && !frozen
	p.frozen = frozen
	if thawed {
		p.decideHealth(now)
	}
}

// swap builds the DNS view of next from that of base and makes next current. If that
// fails, it keeps the previous Live and returns false.
func (p *Publisher) swap(base, next *snapshot.Live) bool {
	next.Number, next.At = 1, time.Now()
	next.Isolated, next.Rejected, next.Durable = p.Isolated(), p.rejected, p.durable
	if prev := p.current.Load(); prev != nil {
		next.Number = prev.Number + 1
	}
	view, err := next.ViewAfter(base, p.lifetimes)
	if err != nil { // a bug, because the compiler has already built these answers once
		p.log.Error("dns answers not built, keeping previous", "error", err)
		return false
	}
	next.View = view
	next.CacheAssessments()
	p.hooks.Prepare(next.Outcome)
	p.hooks.Swap(view)
	p.current.Store(next)
	return true
}

// startRefining starts computing the minimal ECS scopes of the current snapshot, unless
// that is done, in progress or paused.
func (p *Publisher) startRefining() {
	l := p.current.Load()
	if l == nil || p.exact || p.refined != nil || p.refinePause != nil {
		return
	}
	refined := make(chan *routing.Snapshot, 1)
	p.refined, p.refining, p.refineStart = refined, l, time.Now()
	go func() { refined <- l.Snapshot.Exact() }()
}

// refine makes a refined snapshot current. If a newer snapshot has been published in
// the meantime, the result is dropped and the newer one is refined next.
func (p *Publisher) refine(s *routing.Snapshot) {
	l := p.refining
	p.refined, p.refining = nil, nil
	p.refinePause = time.After(lifecycle.Cooldown(time.Since(p.refineStart)))
	if p.current.Load() != l {
		return
	}
	p.exact = true
	if l.Generation == p.plan { // otherwise the last publish failed
		next := *l
		next.Snapshot = s
		p.swap(l, &next)
	}
}

func (p *Publisher) subjects(g *snapshot.Generation) []healthprobe.Subject {
	return g.Subjects(p.addresses, p.drilledVoter())
}

// countVotes re-evaluates the quorum, unless the result would be the same.
func (p *Publisher) countVotes(now time.Time) {
	if p.dirty || !p.quorum.Settled(now) {
		p.decideHealth(now)
		return
	}
	p.uncounted = false
	p.recount.Reset(quorumInterval)
}

// decideHealth re-evaluates the quorum for all targets.
func (p *Publisher) decideHealth(now time.Time) {
	p.uncounted = false
	p.recount.Reset(quorumInterval)
	if p.plan == nil {
		return
	}
	subjects := p.subjects(p.plan)
	statuses := make(map[healthprobe.TargetID]healthprobe.Decision, len(subjects))
	for _, r := range p.quorum.Decide(now, p.voters, subjects) {
		if before, known := p.statuses[r.Target]; p.frozen && known && !r.Moved {
			r.Health, r.Failing, r.Since, r.DownAddresses = before.Health, before.Failing, before.Since, before.DownAddresses
			r.Resort = before.Resort
		}
		statuses[r.Target] = r
		if before := p.statuses[r.Target]; !r.SameStatus(&before) {
			p.changes.Targets = append(p.changes.Targets, r.Target)
			p.dirty = true
		}
	}
	p.dirty = p.dirty || len(statuses) != len(p.statuses)
	p.statuses = statuses
	p.decisions.Store(&statuses)
}

// warmUp marks a location as changed if it or one of its gateways has reached the next step
// of its warm-up.
func (p *Publisher) warmUp(now time.Time) {
	l := p.current.Load()
	if l == nil || l.Generation != p.plan {
		return
	}
	p.dirty = p.dirty || !maps.Equal(l.Warming, p.warming(now))
	later := *l.Folding
	later.Folded, later.Statuses = now, p.statuses
	for i := range l.Service.Regions {
		id := routing.LocationID(i)
		was, is := l.Snapshot.LocationState(id), later.Location(id)
		if was.Units != is.Units || !slices.Equal(was.Gateways, is.Gateways) {
			p.changes.Locations, p.dirty = append(p.changes.Locations, id), true
		}
	}
}

// adopt makes g the plan to publish, and returns false if a newer one is already set.
// Plan versions are compared only here, on the publisher's goroutine.
func (p *Publisher) adopt(g *snapshot.Generation, durable bool, rejected string) bool {
	if p.plan != nil && p.plan.Version.Compare(g.Version) > 0 {
		p.metrics.stale.Inc()
		p.log.Warn("outdated plan ignored", "serial", g.Serial, "in_service", p.plan.Serial)
		return false
	}
	decided := p.plan != nil && !p.uncounted && slices.EqualFunc(p.subjects(p.plan), p.subjects(g), healthprobe.Subject.Equal)
	p.plan, p.rejected, p.durable, p.dirty, p.changes.Plan = g, rejected, durable, true, true
	addrs, lasting := map[dnswire.Name]resolver.Answer{}, map[dnswire.Name]*snapshot.Lifetime{} // only for the names that g needs
	for _, name := range g.ResolvedNames() {
		if a, known := p.addresses[name]; known {
			addrs[name] = a
		}
		if lasting[name] = p.lifetimes[name]; lasting[name] == nil {
			lasting[name] = &snapshot.Lifetime{}
		}
	}
	p.addresses, p.lifetimes = addrs, lasting
	if !decided {
		p.decideHealth(time.Now())
	}
	p.CheckClientTable() // a learned table or a database may have arrived while g was compiled
	return true
}

// annotate changes the metadata of the active plan without changing any answer.
func (p *Publisher) annotate(source, rejected string, durable bool) {
	p.rejected, p.durable = rejected, durable
	l := p.current.Load()
	if l == nil {
		return
	}
	next := *l
	next.Rejected, next.Durable = rejected, durable
	if l.Source != source && l.Generation == p.plan {
		g, f := *l.Generation, *l.Folding
		g.Source, f.Generation = source, &g
		p.plan, next.Folding = &g, &f
	}
	p.current.Store(&next)
	p.metrics.annotated(&next)
}

// observeLocal counts this node's probe results.
func (p *Publisher) observeLocal(now time.Time, row healthprobe.Row) {
	p.receiveLocal(now, row)
	p.countVotes(now)
}

func (p *Publisher) receiveLocal(now time.Time, row healthprobe.Row) {
	p.quorum.Stamp(&row)
	if _, err := p.quorum.Receive(now, row); err != nil {
		p.log.Error("probe results rejected", "observer", row.Observer, "error", err)
	}
	p.row, p.uncounted = &row, true
}

// sendRow sends this node's probe results to the other nodes, stamped with the current
// health statuses.
func (p *Publisher) sendRow() {
	if p.row != nil {
		if !p.quorum.Settled(time.Now()) { // otherwise the statuses are those of receiveLocal
			p.quorum.Stamp(p.row)
		}
		p.hooks.SendRow(*p.row)
		p.row = nil
	}
}

// ObserverRow is another node's probe results, with the time they were written on this
// node's clock.
type ObserverRow struct {
	Row healthprobe.Row
	At  time.Time
}

// observePeers implements ObservePeers.
func (p *Publisher) observePeers(rows []ObserverRow, gone []string) {
	news := len(gone) > 0
	for _, observer := range gone {
		p.quorum.Remove(observer)
	}
	for i := range rows {
		updated, err := p.quorum.Receive(rows[i].At, rows[i].Row)
		if err != nil {
			p.log.Warn("probe results rejected", "observer", rows[i].Row.Observer, "error", err)
		}
		news = news || updated
	}
	if news && !p.uncounted {
		p.uncounted = true
		p.recount.Reset(min(time.Duration(p.quorum.Observers()*len(p.statuses))*delayPerVote, maxVoteDelay))
	}
}

// setVoters implements UpdateVoters.
func (p *Publisher) setVoters(voters []routing.LocationName, leaving map[string]bool) {
	if slices.Equal(voters, p.voters) && maps.Equal(leaving, p.leaving) {
		return
	}
	p.changes.Nodes = p.changes.Nodes || !maps.Equal(leaving, p.leaving)
	p.voters, p.leaving, p.dirty = voters, leaving, true
	p.decideHealth(time.Now())
}

// setAddresses implements UpdateAddresses.
func (p *Publisher) setAddresses(name dnswire.Name, a resolver.Answer) {
	if known := p.addresses[name].Addrs; len(a.Addrs) == 0 && len(known) > 0 {
		a.Addrs, a.Stale = known, true
	}
	if lasts := p.lifetimes[name]; lasts != nil {
		lasts.Store(&a.Lasts)
	}
	if known, present := p.addresses[name]; present && known.Same(a) {
		return
	}
	p.addresses = maps.Clone(p.addresses)
	p.addresses[name] = a
	p.changes.Names, p.dirty = append(p.changes.Names, name), true
}

// Load returns the current state, or nil if no plan has been applied yet.
func (p *Publisher) Load() *snapshot.Live { return p.current.Load() }

// Serving is like Load, but returns an api.Unavailable error instead of nil.
func (p *Publisher) Serving() (*snapshot.Live, error) {
	if l := p.current.Load(); l != nil {
		return l, nil
	}
	return nil, api.Errorf(api.Unavailable, "this node has no active plan yet")
}

// drilledVoter returns the voting location that is in an outage drill, or "". The only
// voting location keeps its vote, because its clients could not be moved otherwise. The
// checks before the drill warn about that.
func (p *Publisher) drilledVoter() routing.LocationName {
	if l := p.current.Load(); l != nil && len(p.voters) > 1 {
		for _, location := range p.voters {
			if l.Assess(location).Drill == drill.Outage {
				return location
			}
		}
	}
	return ""
}
