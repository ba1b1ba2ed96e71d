package active

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/internal/backoff"
	"meridian/internal/network/arrivals"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/statefile"
	"meridian/node/decide/active/primary"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	stepInterval = 250 * time.Millisecond
	// recheckInterval is how often a suspect active location is probed, so that neither its failure nor
	// the end of a restart waits for a scheduled probe.
	recheckInterval = time.Second
	// unresponsiveTime is longer than a restart.
	unresponsiveTime = 30 * time.Second
)

// Options configures a Service.
type Options struct {
	Self    intent.Node
	Cluster members.Peers
	Live    func() *snapshot.Live
	// Publish applies the active locations to this node's DNS answers.
	Publish func(snapshot.ActiveLocations)
	// Backends returns the state of a profile's backends at this node's gateway.
	Backends      func(routing.ProfileName) pipeline.Readiness
	PrimaryProber healthprobe.Prober // runs the primaryCheck of endpoints
	Leaving       func() bool
	// Queries and Connections say when the name server and the gateway last had traffic.
	Queries, Connections func() arrivals.Times
	// Recheck probes the active locations of some profiles ahead of their schedule.
	Recheck func(map[routing.ProfileName]routing.LocationName)
	Prober  func() *healthprobe.Monitor // may return nil
	Event   func(kind, subject, format string, args ...any)
	Group   *lifecycle.Group
	State   *statefile.Dir
	Logger  *slog.Logger
}

// Service runs the elections of this node, and holds the gates of its gateway.
type Service struct {
	primary *primary.Checker
	opts    Options
	gates   sync.Map // maps routing.ProfileName to *gate
	wakeUp  chan struct{}
	looking atomic.Bool // see lookForSuccessors

	onDisk    atomic.Pointer[savedState] // the last value of saved that has reached the disk
	exchanges exchangeServer

	mu       sync.Mutex
	election *election.Election // nil before Start
	latest   outcome
	saved    savedState
	saving   <-chan struct{}       // nil unless a save is in progress
	voters   []election.Electorate // as last handed to the disk
	viewsOf  *snapshot.Live
	views    map[routing.ProfileName]*election.View
	closing  bool

	// These fields belong to the goroutine that runs follow.
	callers   map[cluster.NodeID]*caller
	followed  outcome
	published snapshot.ActiveLocations
	rechecked time.Time
}

// outcome is the result of a step. It is immutable.
type outcome struct {
	status       *election.Status
	results      map[routing.ProfileName]election.Result
	locations    int      // that vote
	unresponsive []string // those of them that have not replied for unresponsiveTime
	lacksWitness bool
	settled      bool
	news         uint64 // counts the changes that the other nodes should be called about
}

// New returns a Service and registers its call.
func New(o Options) *Service {
	s := &Service{opts: o, wakeUp: make(chan struct{}, 1), callers: map[cluster.NodeID]*caller{}}
	s.primary = primary.New(primary.Options{
		Location: routing.LocationName(o.Self.Location), Prober: o.PrimaryProber, Group: o.Group, Changed: s.Wake,
	})
	s.exchanges.serve = s.receive
	s.exchanges.register(o.Cluster)
	return s
}

// Start starts the elections, and waits until the other nodes have been asked who is active.
func (s *Service) Start() error {
	s.restore()
	s.mu.Lock()
	s.election = election.New(memberOf(s.opts.Cluster.ID(), &s.opts.Self), time.Now(), s.saved, s.voters)
	s.mu.Unlock()
	s.followed.results = map[routing.ProfileName]election.Result{}
	for name, saved := range s.saved {
		s.followed.results[name] = election.Result{Record: saved.Record}
	}
	ctx := s.opts.Group.Context()
	for s.follow() && !s.followed.settled && ctx.Err() == nil {
		s.sleep(ctx, true)
	}
	s.opts.Group.Go(func() {
		for ctx.Err() == nil {
			s.sleep(ctx, s.follow())
		}
		s.flush()
	})
	return nil
}

// Wake makes the Service look at the published state. It does not block.
func (s *Service) Wake() { lifecycle.Signal(s.wakeUp) }

func (s *Service) sleep(ctx context.Context, inUse bool) {
	var tick <-chan time.Time
	if inUse {
		tick = time.After(stepInterval)
	}
	select {
	case <-tick:
	case <-s.wakeUp:
	case <-ctx.Done():
	}
}

// Of implements gateway.Options.ActivityOf.
func (s *Service) Of(host string) gateway.Activity {
	if l := s.opts.Live(); l != nil {
		if id, single := l.SingleActiveProfile(host); single && !l.DirectHost(host, routing.LocationName(s.opts.Self.Location)) {
			g := s.gate(l.Service.Plan.Profiles[id].Name)
			g.noteAsked()
			return g
		}
	}
	return nil
}

func (s *Service) gate(name routing.ProfileName) *gate {
	g, known := s.gates.Load(name)
	if !known {
		g, _ = s.gates.LoadOrStore(name, newGate(s.Wake))
	}
	return g.(*gate)
}

// IsLastGateway reports whether a profile is active in this node's location, and no other gateway serves it.
func (s *Service) IsLastGateway() bool {
	here := routing.LocationName(s.opts.Self.Location)
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, r := range s.latest.results {
		if r.Location == here && len(r.Serving) == 0 && s.views[name].HasGatewaysIn(here) {
			return true
		}
	}
	return false
}

// Withdraw tells the other gateways to stop relaying to this one, which is about to close its listeners.
func (s *Service) Withdraw(ctx context.Context) {
	s.mu.Lock()
	s.closing = true
	serves := s.latest.status != nil && slices.ContainsFunc(slices.Collect(maps.Values(s.latest.status.Profiles)),
		func(p election.ProfileStatus) bool { return p.Serving })
	s.mu.Unlock()
	if s.Wake(); serves {
		backoff.Sleep(ctx.Done(), callInterval)
	}
}

// follow runs a step and acts on its outcome. It reports whether any profile has singleActive.
func (s *Service) follow() (inUse bool) {
	s.primary.Follow(s.opts.Live())
	before, now := s.followed, s.step(nil)
	if now.status == nil {
		return false
	}
	s.followed = now
	s.updateCallers(len(now.results) > 0, now.news != before.news)
	s.lookForSuccessors(now.results)
	if active := activeLocations(now.results); !maps.Equal(active, s.published) {
		s.published = active
		s.opts.Publish(active)
	}
	s.announce(before.results, now.results)
	if time.Since(s.rechecked) >= recheckInterval {
		s.rechecked = time.Now()
		s.releaseStandbys(s.opts.Live())
		suspects := map[routing.ProfileName]routing.LocationName{}
		for name, r := range now.results {
			if r.Suspect {
				suspects[name] = r.Location
			}
		}
		if len(suspects) > 0 {
			s.opts.Recheck(suspects)
		}
	}
	return len(now.results) > 0
}

func activeLocations(results map[routing.ProfileName]election.Result) snapshot.ActiveLocations {
	out := snapshot.ActiveLocations{}
	for name, r := range results {
		out[name] = snapshot.ActiveLocation{
			Location: r.Location, ByMajority: r.ByMajority, NoMajority: r.NoMajority,
			Awaited: strings.Join(r.Awaited, ", "), Deposed: r.Deposed, Preferred: r.Preferred,
			Switching: r.Phase != election.Complete, Unsaved: r.Unsaved,
		}
	}
	return out
}

// step gives the election some input, if record is not nil, and applies its results to the gates. The
// outcome has no status before Start, and without a plan.
func (s *Service) step(record func(*election.Election, time.Time)) outcome {
	l, known, leaving := s.opts.Live(), s.opts.Cluster.Known(), s.opts.Leaving()
	backends := map[routing.ProfileName]pipeline.Readiness{}
	if l != nil {
		for _, id := range l.SingleActiveProfiles() {
			name := l.Service.Plan.Profiles[id].Name
			backends[name] = s.opts.Backends(name)
		}
	}
	s.mu.Lock()
	var overdue []*ticket
	if s.election != nil && l != nil {
		if record != nil {
			record(s.election, time.Now())
		}
		overdue = s.stepLocked(l, known, leaving, backends)
	}
	out := s.latest
	s.mu.Unlock()
	for _, t := range overdue {
		t.end(true)
	}
	return out
}

func (s *Service) stepLocked(
	l *snapshot.Live, known []members.Registration, leaving bool, backends map[routing.ProfileName]pipeline.Readiness,
) (overdue []*ticket) {
	if s.viewsOf == nil || l.Number > s.viewsOf.Number {
		before := s.views
		s.viewsOf, s.views = l, viewsOf(l)
		for name := range before {
			if s.views[name] == nil {
				s.gate(name).liftFence()
			}
		}
	}
	all, saveDeadline := membersOf(known), time.Now().Add(maxSaveWait)
	for changed := true; changed; { // a node's own status and saves are part of its input
		now := time.Now()
		for name := range s.views {
			failure, _ := s.primary.Failure(name)
			s.election.SetChecks(name, election.LocationsOf(s.primary.Passing(name)...), failure != "")
		}
		results, local := s.election.Step(now, all, s.views), map[routing.ProfileName]election.Local{}
		for name, r := range results {
			g := s.gate(name).set(now, &r, peersOf(r.Serving, known), s.views[name].Delay)
			local[name] = election.Local{
				Ready: backends[name] == pipeline.Ready, Broken: backends[name] == pipeline.Broken,
				Busy: g.busy, Serving: g.open && !s.closing,
			}
			overdue = append(overdue, g.overdue...)
		}
		var status *election.Status
		status, changed = s.election.Publish(leaving, func(name routing.ProfileName) election.Local { return local[name] })
		s.latest = outcome{
			status: status, results: results, settled: s.election.Settled(), news: s.latest.news,
			locations: s.election.Locations(), unresponsive: s.election.Unresponsive(unresponsiveTime),
			lacksWitness: s.election.LacksWitness(),
		}
		if changed {
			s.latest.news++
			s.Wake()
		} else {
			changed = s.saveChanges(saveDeadline)
		}
	}
	return overdue
}

func viewsOf(l *snapshot.Live) map[routing.ProfileName]*election.View {
	out := map[routing.ProfileName]*election.View{}
	for _, id := range l.SingleActiveProfiles() {
		out[l.Service.Plan.Profiles[id].Name] = l.ElectionView(id)
	}
	return out
}

func memberOf(id cluster.NodeID, n *intent.Node) election.Member {
	return election.Member{
		ID: election.NodeID(id), Location: routing.LocationName(n.Location),
		Gateway: n.Has(intent.RoleGateway), NameServer: n.Has(intent.RoleDNS),
		Voter: n.Has(intent.RoleProbe) && !n.Disposable(),
	}
}

// membersOf lists the nodes, oldest first. Nodes that come and go vote only in a location without others.
// Only nodes with the probe role vote, so a location without such a node has no vote.
func membersOf(known []members.Registration) []election.Member {
	sorted := slices.SortedFunc(slices.Values(known), func(a, b members.Registration) int {
		return cmp.Or(cmp.Compare(a.Registered, b.Registered), cmp.Compare(a.ID, b.ID))
	})
	out, hasVoter := make([]election.Member, len(sorted)), map[routing.LocationName]bool{}
	for i := range sorted {
		out[i] = memberOf(sorted[i].ID, &sorted[i].Node)
		hasVoter[out[i].Location] = hasVoter[out[i].Location] || out[i].Voter
	}
	for i := range out {
		out[i].Voter = out[i].Voter || !hasVoter[out[i].Location] && sorted[i].Has(intent.RoleProbe)
	}
	return out
}

func peersOf(ids []election.NodeID, known []members.Registration) (out []gateway.Peer) {
	for i := range known {
		if n := &known[i]; slices.Contains(ids, election.NodeID(n.ID)) {
			out = append(out, gateway.Peer{Node: n.Name, Location: n.Place})
		}
	}
	return out
}
