package active

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/healthprobe"
	"meridian/internal/backoff"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/statefile"
	"meridian/node/decide/active/primary"
	"meridian/node/decide/active/replication"
	"meridian/node/state/election"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

const (
	stepInterval = 250 * time.Millisecond
	// recheckInterval is how often a suspect active location is probed, so that neither its failure nor
	// the end of a restart waits for a scheduled probe.
	recheckInterval = time.Second
	// proposalInterval is how long a proposal may take before it is repeated.
	proposalInterval = time.Second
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
	Join          []string // the addresses in cluster.join
	// Recheck probes the active locations of some profiles ahead of their schedule.
	Recheck func(map[routing.ProfileName]routing.LocationName)
	Prober  func() *healthprobe.Monitor // may return nil
	Event   func(kind, subject, format string, args ...any)
	Record  func(api.Event) // for the commands that this node accepts
	Group   *lifecycle.Group
	State   *statefile.Dir
	Logger  *slog.Logger
}

// Service runs the elections of this node, and holds the gates of its gateway.
type Service struct {
	opts      Options
	primary   *primary.Checker
	replica   *replication.Group
	gates     sync.Map // maps routing.ProfileName to *gate
	wakeUp    chan struct{}
	exchanges exchangeServer
	resolving atomic.Bool // see resolveDoubts

	mu         sync.Mutex
	election   *election.Election // nil before Start
	latest     outcome
	saved      election.Saved // as last handed to the disk
	proposed   election.Records
	proposedAt time.Time
	viewsOf    *snapshot.Live
	views      map[routing.ProfileName]*election.View
	closing    bool

	// These fields belong to the goroutine that runs follow.
	callers   map[cluster.NodeID]*caller
	followed  outcome
	published snapshot.ActiveLocations
	rechecked time.Time
}

// outcome is the result of a step. It is immutable.
type outcome struct {
	status     *election.Status
	leaseUntil time.Time
	results    results
	quorum     election.Quorum
	settled    bool
}

type results = map[routing.ProfileName]election.Result

// New returns a Service and registers its call.
func New(o Options) *Service {
	s := &Service{opts: o, wakeUp: make(chan struct{}, 1), callers: map[cluster.NodeID]*caller{}}
	s.primary = primary.New(primary.Options{
		Location: routing.LocationName(o.Self.Location), Prober: o.PrimaryProber, Group: o.Group, Changed: s.Wake,
	})
	s.replica = replication.New(replication.Options{
		Self: memberOf(o.Cluster.ID(), &o.Self), Send: o.Cluster.Call, Calls: o.Cluster,
		State: o.State, Tasks: o.Group, Logger: o.Logger, Changed: s.Wake,
	})
	s.exchanges.serve = s.receive
	s.exchanges.register(o.Cluster)
	return s
}

// Start starts the elections, and waits until the other nodes have been asked who is active.
func (s *Service) Start() error {
	saved := s.restore()
	s.replica.Restore()
	s.mu.Lock()
	s.election = election.New(memberOf(s.opts.Cluster.ID(), &s.opts.Self), time.Now(), saved)
	s.mu.Unlock()
	s.followed.results = results{}
	for name, r := range saved.State.Records {
		s.followed.results[name] = election.Result{Location: r.Location}
	}
	ctx := s.opts.Group.Context()
	for s.follow() && !s.followed.settled && ctx.Err() == nil {
		s.sleep(ctx, true)
	}
	s.opts.Group.Go(func() {
		for ctx.Err() == nil {
			s.sleep(ctx, s.follow())
		}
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
		if id, single := l.SingleActiveProfile(host); single && !l.IsDirect(host) {
			return s.gate(l.Service.Plan.Profiles[id].Name)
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

// follow runs a step and acts on its outcome. It reports whether the node needs the Raft group.
func (s *Service) follow() (inUse bool) {
	s.primary.Follow(s.opts.Live())
	before, now := s.followed, s.step(nil)
	if now.status == nil {
		return false
	}
	s.followed = now
	s.updateCallers(now.status.InUse, before.status == nil || now.status.Sequence != before.status.Sequence)
	s.resolveDoubts(now)
	if active := now.activeLocations(); !maps.Equal(active, s.published) {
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
	return now.status.InUse
}

func (o *outcome) activeLocations() snapshot.ActiveLocations {
	out := snapshot.ActiveLocations{}
	for name, r := range o.results {
		out[name] = snapshot.ActiveLocation{
			Location: r.Location, ByMajority: o.quorum.ByMajority, TwoLocations: o.hasTwoLocations(),
			Obstacle: r.Obstacle, Awaited: r.Awaited, Deposed: r.Deposed, Holds: r.Holds,
			Switching: r.Switchover.To != "", Outdated: r.Outdated,
		}
	}
	return out
}

func (o *outcome) hasTwoLocations() bool { return len(o.quorum.Locations.List()) == 2 }

func (s *Service) outcome() outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}
