package current

import (
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/dnsserver"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// quorumInterval is how often the quorum is re-evaluated when no new votes arrive.
const quorumInterval = time.Second

// update changes the publisher's state. It runs on the publisher's goroutine.
type update func(*Publisher)

// Publisher owns what is published. All its fields but the atomic ones belong to
// its one goroutine, Run.
type Publisher struct {
	log       *slog.Logger
	metrics   *publisherMetrics
	Voters    []routing.LocationName // locations with a probing node
	Anchors   bool                   // references are configured
	Home      routing.LocationName   // location of this node; empty without a cluster: then it answers in any case
	inbox     chan update
	Quit      chan struct{}
	Done      chan struct{}
	Prepare   func(*intent.Outcome)  // before a view goes into service
	Swap      func(*dnsserver.View)  // puts a view into service
	Published func(prev, next *Live) // after a publish; prev is nil at the first
	Spread    func(healthprobe.Row)  // sends this node's stamped row to the others
	Current   atomic.Pointer[Live]   // for readers
	AloneNow  atomic.Bool            // alone, for readers

	Intents   func() []intent.Held    // all operators' orders
	Texts     func() []dnsserver.Text // TXT records besides those of the plan
	Wanted    *Generation
	Quorum    healthprobe.Quorum
	Verdicts  map[healthprobe.TargetID]healthprobe.Decision
	Addresses map[dnswire.Name]resolver.Answer
	lifetimes map[dnswire.Name]*Lifetime // lifetimes of the addresses of every flattened name
	leaving   map[string]bool            // names of nodes that are leaving or have left: their gateways are not answered
	alone     bool                       // no contact to most locations for a while
	Frozen    bool                       // verdicts change no answer
	Rejected  string
	Durable   bool
	dirty     bool                   // something has to be published
	changes   Changes                // what has changed since the last publish
	row       *healthprobe.Row       // what this node's prober sees; sent when all other work is done
	lease     *time.Timer            // fires when the next lease ends
	exact     bool                   // the snapshot's scopes are minimal
	refining  *Live                  // what is being refined
	refined   chan *routing.Snapshot // receives the refined snapshot; nil: nothing is being refined

	learned    atomic.Pointer[rtt.Table] // the newest learned table
	checkTable chan struct{}             // requests a check whether the client table is out of date
	rebuilt    chan rebuild              // receives the result of the running rebuild; nil if none is running
}

func NewPublisher(log *slog.Logger, r prometheus.Registerer) (*Publisher, error) {
	m, err := newPublisherMetrics(r)
	if err != nil {
		return nil, err
	}
	return &Publisher{
		log: log, metrics: m,
		inbox: make(chan update, 256), Quit: make(chan struct{}), Done: make(chan struct{}), checkTable: make(chan struct{}, 1),
		Prepare: func(*intent.Outcome) {}, Swap: func(*dnsserver.View) {}, Published: func(_, _ *Live) {}, Intents: func() []intent.Held { return nil },
		Texts:     func() []dnsserver.Text { return nil },
		lease:     time.NewTimer(time.Hour),
		Verdicts:  map[healthprobe.TargetID]healthprobe.Decision{},
		Addresses: map[dnswire.Name]resolver.Answer{},
	}, nil
}

// Do queues an update. The update is dropped if the publisher has stopped.
func (p *Publisher) Do(c update) {
	select {
	case p.inbox <- c:
	case <-p.Quit:
	}
}

// Wait queues an update and waits until its result is published.
func (p *Publisher) Wait(c update) {
	published := make(chan struct{})
	p.Do(c)
	p.Do(func(p *Publisher) {
		p.publish()
		close(published)
	})
	select {
	case <-published:
	case <-p.Done:
	}
}

// Flush waits until all queued updates are published and the Published hook has
// returned for them. Load may show an update slightly earlier.
func (p *Publisher) Flush() { p.Wait(func(*Publisher) {}) }

// Run is the publisher's goroutine. It applies all queued updates together and then
// publishes once. The ECS scopes are refined in the background, so that updates never
// wait for that.
func (p *Publisher) Run() {
	defer close(p.Done)
	votes := time.NewTicker(quorumInterval)
	defer votes.Stop()
	for {
		p.startRefining()
		select {
		case c := <-p.inbox:
			c(p)
			p.drain()
			p.publish()
			p.sendRow()
		case now := <-votes.C: // votes may have expired
			p.decideHealth(now)
			p.warmUp(now)
			p.publish()
		case s := <-p.refined:
			p.refine(s)
		case <-p.tableChecks():
			p.startRebuild()
		case r := <-p.rebuilt:
			p.finishRebuild(r)
		case <-p.lease.C:
			p.dirty = true
			p.publish()
		case <-p.Quit:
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
	if p.dirty && p.Wanted != nil {
		p.publishFrom(p.Current.Load())
	}
}

// publishFrom builds the new Live incrementally from base, which is either the current
// Live or the result of a rebuild.
func (p *Publisher) publishFrom(base *Live) {
	p.dirty = false
	start := time.Now()
	prev := p.Current.Load()
	orders := p.Intents()
	now := time.Now()
	outcome := intent.Fold(p.Wanted.WantedOf(orders))
	p.scheduleExpiry(outcome.Next)
	p.freeze(Frozen(&outcome), start)
	next := &Live{
		Folding: p.Wanted.Fold(&outcome, p.Verdicts, p.Addresses, p.leaving, now), Intents: orders, Outcome: &outcome, Texts: p.Texts(), changes: p.changes,
	}
	changes := p.changes
	changes.plan = changes.plan || base != prev // anything may have changed during a rebuild
	next.Snapshot = next.Since(base, changes)
	if !p.swap(base, next) {
		return
	}
	p.exact, p.changes = false, Changes{}
	p.metrics.published(next, time.Since(start))
	p.Published(prev, next)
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
	thawed := p.Frozen && !frozen
	p.Frozen = frozen
	if thawed {
		p.decideHealth(now)
	}
}

// swap builds the DNS view of next from that of base and makes next current. If that
// fails, it keeps the previous Live and returns false.
func (p *Publisher) swap(base, next *Live) bool {
	next.Number, next.At = 1, time.Now()
	next.Alone, next.Rejected, next.Durable = p.alone, p.Rejected, p.Durable
	if prev := p.Current.Load(); prev != nil {
		next.Number = prev.Number + 1
	}
	view, err := next.viewAfter(base, p.lifetimes)
	if err != nil { // a bug, because the compiler has already built these answers once
		p.log.Error("dns answers not built, keeping previous", "error", err)
		return false
	}
	next.View = view
	p.Prepare(next.Outcome)
	p.Swap(p.servedView(view))
	p.Current.Store(next)
	return true
}

// servedView returns the view from which queries are answered. It has no zones if this
// node's location is not in the plan.
func (p *Publisher) servedView(view *dnsserver.View) *dnsserver.View {
	if !p.Wanted.LeavesOut(p.Home) {
		return view
	}
	none, err := dnsserver.Build(dnsserver.Content{}, nil)
	if err != nil {
		return view
	}
	return none
}

// startRefining starts computing the minimal ECS scopes of the current snapshot, unless
// that is done or in progress.
func (p *Publisher) startRefining() {
	l := p.Current.Load()
	if l == nil || p.exact || p.refined != nil {
		return
	}
	refined := make(chan *routing.Snapshot, 1)
	p.refined, p.refining = refined, l
	go func() { refined <- l.Snapshot.Exact() }()
}

// refine makes a refined snapshot current. If a newer snapshot has been published in
// the meantime, the result is dropped and the newer one is refined next.
func (p *Publisher) refine(s *routing.Snapshot) {
	l := p.refining
	p.refined, p.refining = nil, nil
	if p.Current.Load() != l {
		return
	}
	p.exact = true
	if l.Generation == p.Wanted { // otherwise the last publish failed
		next := *l
		next.Snapshot = s
		p.swap(l, &next)
	}
}

// decideHealth re-evaluates the quorum for all targets.
func (p *Publisher) decideHealth(now time.Time) {
	if p.Wanted == nil {
		return
	}
	verdicts := make(map[healthprobe.TargetID]healthprobe.Decision, len(p.Wanted.Index.subjects))
	for _, r := range p.Quorum.Decide(now, p.Voters, p.Anchors, p.Wanted.Index.subjects) {
		if before, known := p.Verdicts[r.Target]; p.Frozen && known {
			r.Health, r.Failing, r.Since = before.Health, before.Failing, before.Since
		}
		verdicts[r.Target] = r
		if before := p.Verdicts[r.Target]; before.Health != r.Health || before.Failing != r.Failing {
			p.changes.targets = append(p.changes.targets, r.Target)
			p.dirty = true
		}
	}
	p.dirty = p.dirty || len(verdicts) != len(p.Verdicts)
	p.Verdicts = verdicts
}

// warmUp marks a location as changed if one of its gateways has reached the next step
// of its warm-up.
func (p *Publisher) warmUp(now time.Time) {
	l := p.Current.Load()
	if l == nil || l.Generation != p.Wanted {
		return
	}
	later := *l.Folding
	later.Folded, later.Verdicts = now, p.Verdicts
	for i := range l.Service.Regions {
		id := routing.LocationID(i)
		was, is := l.Snapshot.LocationState(id), later.Location(id)
		if was.Units != is.Units || !slices.Equal(was.Gateways, is.Gateways) {
			p.changes.locations, p.dirty = append(p.changes.locations, id), true
		}
	}
}

// Adopt makes g the plan to publish, and returns false if a newer one is already set.
// Plan versions are compared only here, on the publisher's goroutine.
func (p *Publisher) Adopt(g *Generation, durable bool, rejected string) bool {
	if p.Wanted != nil && p.Wanted.Version.Compare(g.Version) > 0 {
		p.metrics.stale.Inc()
		p.log.Warn("outdated plan ignored", "serial", g.Serial, "in_service", p.Wanted.Serial)
		return false
	}
	p.Wanted, p.Rejected, p.Durable, p.dirty, p.changes.plan = g, rejected, durable, true, true
	addrs, lasting := map[dnswire.Name]resolver.Answer{}, map[dnswire.Name]*Lifetime{} // only for the names that g needs
	for _, name := range g.ResolvedNames() {
		if a, known := p.Addresses[name]; known {
			addrs[name] = a
		}
		if lasting[name] = p.lifetimes[name]; lasting[name] == nil {
			lasting[name] = &Lifetime{}
		}
	}
	p.Addresses, p.lifetimes = addrs, lasting
	p.decideHealth(time.Now())
	p.CheckClientTable() // a learned table or a database may have arrived while g was compiled
	return true
}

// Annotate changes the metadata of the active plan without changing any answer.
func (p *Publisher) Annotate(source, rejected string, durable bool) {
	p.Rejected, p.Durable = rejected, durable
	l := p.Current.Load()
	if l == nil {
		return
	}
	next := *l
	next.Rejected, next.Durable = rejected, durable
	if l.Source != source && l.Generation == p.Wanted {
		g, f := *l.Generation, *l.Folding
		g.Source, f.Generation = source, &g
		p.Wanted, next.Folding = &g, &f
	}
	p.Current.Store(&next)
	p.metrics.annotated(&next)
}

// Observe counts this node's probe results.
func (p *Publisher) Observe(now time.Time, row healthprobe.Row) {
	p.Quorum.Stamp(&row)
	if _, err := p.Quorum.Receive(now, row); err != nil {
		p.log.Error("probe results rejected", "observer", row.Observer, "error", err)
	}
	p.decideHealth(now)
	p.row = &row
}

// sendRow sends this node's probe results to the other nodes, stamped with the current
// health statuses.
func (p *Publisher) sendRow() {
	if p.row != nil {
		p.Quorum.Stamp(p.row)
		p.Spread(*p.row)
		p.row = nil
	}
}

// ObserverRow is another node's probe results, with the time they were written on this
// node's clock.
type ObserverRow struct {
	Row healthprobe.Row
	At  time.Time
}

// ObserveOthers implements ObservePeers.
func (p *Publisher) ObserveOthers(rows []ObserverRow, gone []string) {
	news := len(gone) > 0
	for _, observer := range gone {
		p.Quorum.Remove(observer)
	}
	for i := range rows {
		updated, err := p.Quorum.Receive(rows[i].At, rows[i].Row)
		if err != nil {
			p.log.Warn("probe results rejected", "observer", rows[i].Row.Observer, "error", err)
		}
		news = news || updated
	}
	if news {
		p.decideHealth(time.Now())
	}
}

// IntentsChanged has the operators' orders folded again.
func (p *Publisher) IntentsChanged() { p.dirty = true }

// TextsChanged has the TXT records besides those of the plan published again.
func (p *Publisher) TextsChanged() { p.dirty = true }

// SetVoters implements UpdateVoters.
func (p *Publisher) SetVoters(voters []routing.LocationName, leaving map[string]bool) {
	if slices.Equal(voters, p.Voters) && maps.Equal(leaving, p.leaving) {
		return
	}
	p.changes.Nodes = p.changes.Nodes || !maps.Equal(leaving, p.leaving)
	p.Voters, p.leaving, p.dirty = voters, leaving, true
	p.decideHealth(time.Now())
}

// SetAlone implements SetIsolated.
func (p *Publisher) SetAlone(alone bool) {
	if p.alone != alone {
		p.alone, p.dirty = alone, true
		p.AloneNow.Store(alone)
	}
}

// SetAddresses implements UpdateAddresses.
func (p *Publisher) SetAddresses(name dnswire.Name, a resolver.Answer) {
	if known := p.Addresses[name].Addrs; len(a.Addrs) == 0 && len(known) > 0 {
		a.Addrs, a.Stale = known, true
	}
	if lasts := p.lifetimes[name]; lasts != nil {
		lasts.Store(&a.Lasts)
	}
	if known, present := p.Addresses[name]; present && known.Same(a) {
		return
	}
	p.Addresses = maps.Clone(p.Addresses)
	p.Addresses[name] = a
	p.changes.names, p.dirty = append(p.changes.names, name), true
}

// Load returns the current state, or nil if no plan has been applied yet.
func (p *Publisher) Load() *Live { return p.Current.Load() }

// Serving is like Load, but returns an api.Unavailable error instead of nil.
func (p *Publisher) Serving() (*Live, error) {
	if l := p.Current.Load(); l != nil {
		return l, nil
	}
	return nil, api.Errorf(api.Unavailable, "this node has no active plan yet")
}
