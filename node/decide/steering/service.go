package steering

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/random"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing/forecast"
	"meridian/routing/steering"
)

const (
	interval    = time.Second
	callTimeout = 2 * time.Second
	// decisionLifetime leaves another node enough time to take over.
	decisionLifetime = 3 * members.TakeoverAge
)

// Options configures a Service.
type Options struct {
	Gates   *Gates
	Cluster members.Peers
	Owners  members.Owners
	Live    func() *snapshot.Live
	// Clients returns the recent clients of all name servers.
	Clients func(context.Context, *snapshot.Live) []forecast.Clients
	// Loads returns the reports in the responses to this node's probes.
	Loads func() map[healthprobe.TargetID]healthprobe.LoadReport
	// Publish applies new shares to this node's DNS answers.
	Publish func(steering.Shares)
	Event   func(kind, subject, format string, args ...any)
	Group   *lifecycle.Group
	Logger  *slog.Logger

	Random random.Source // may be nil
}

// Service exchanges this node's measurements for decisions, and makes them if it is the owner.
type Service struct {
	opts    Options
	owner   owner
	outbox  outbox
	metrics *metrics
	sample  atomic.Pointer[clientSample]
	// waitingSince is set while this node needs decisions and gets none.
	waitingSince atomic.Pointer[time.Time]

	// These fields belong to tick.
	taken, received time.Time
	route           ownerRoute
	decidedBy       cluster.NodeID
	shares          steering.Shares
	announced       map[steering.Target]string
}

// New returns a Service and registers its calls.
func New(o Options) *Service {
	s := &Service{opts: o, taken: time.Now(), outbox: outbox{posted: reports{}}, metrics: newMetrics(o.Gates)}
	callExchange.Handle(o.Cluster, s.owner.exchange)
	callForward.Handle(o.Cluster, s.forward)
	callDescribe.Handle(o.Cluster, s.describe)
	return s
}

// Start starts the background tasks.
func (s *Service) Start() {
	s.opts.Group.Every("steering", interval, s.tick)
	s.opts.Group.Every("steering clients", interval, s.refreshClients)
}

// Deciding reports whether this node is the owner and has decisions for the others to fetch.
func (s *Service) Deciding() bool { return len(s.owner.latest().Profiles) > 0 }

// Owner returns the node that makes the decisions, or "" if there is none yet.
func (s *Service) Owner() cluster.NodeID { return cmp.Or(s.candidates()...) }

// candidates lists the nodes that can make the decisions, in order of preference.
func (s *Service) candidates() []cluster.NodeID {
	return s.opts.Owners.Candidates(members.WholeCluster, func(n members.Registration, r members.Report) bool {
		return n.State == intent.Active && r.Hash != "" && r.Refused == "" && !r.Unassigned
	})
}

func (s *Service) tick() {
	l, now := s.opts.Live(), time.Now()
	if l == nil || now.Sub(s.taken) < interval/2 { // after a slow call, the next tick follows immediately
		return
	}
	gates := s.opts.Gates
	m := measurements{Location: gates.location, Usage: gates.take(now, now.Sub(s.taken))}
	s.taken = now
	s.metrics.add(l, m.Usage)
	d := s.decide(l, m)
	if d == nil {
		s.outbox.sent = nil
	}
	switch {
	case d != nil:
		s.received = now
		s.waitingSince.Store(nil)
	case time.Since(s.received) < decisionLifetime:
		d = gates.Decisions()
	default:
		d = &steering.Decisions{}
	}
	gates.follow(s.opts.Live(), d)
	if shares := d.Shares(); !maps.Equal(shares, s.shares) {
		s.shares = shares
		s.opts.Publish(shares)
	}
	s.announce(l, d)
}

// decide returns the owner's decisions, or nil if there are no new ones.
func (s *Service) decide(l *snapshot.Live, m measurements) *steering.Decisions {
	self, id, earlier := s.opts.Cluster.ID(), s.Owner(), s.opts.Gates.Decisions()
	m.Reports = s.outbox.take(probedReports(l, s.opts.Loads()), id, time.Now())
	if id == self {
		s.decidedBy = self
		s.owner.takeOver(earlier)
		s.owner.receive(self, m)
		return s.owner.step(l, s.gateways(), s.sample.Load())
	}
	s.owner.resign()
	if len(m.Usage)+len(m.Reports)+len(earlier.Profiles) == 0 && !s.opts.Cluster.Reports()[id].Steering {
		s.waitingSince.Store(nil)
		return nil
	}
	if s.waitingSince.CompareAndSwap(nil, new(time.Now())); id == "" {
		return nil
	}
	if id != s.decidedBy && len(earlier.Profiles) > 0 {
		m.Earlier = earlier
	}
	d, err := s.callOwner(id, m)
	if err != nil {
		s.opts.Logger.Debug("steering decisions not received", "owner", string(id), "error", err)
		return nil
	}
	s.decidedBy = id
	return d
}

// gateways lists the nodes whose gateways are in contact and in service.
func (s *Service) gateways() (out []members.Registration) {
	for n, r := range members.InContact(s.opts.Cluster, time.Now()) {
		if n.CanTakeOver() && r.Readiness.Gateway == "" {
			out = append(out, n)
		}
	}
	return out
}
