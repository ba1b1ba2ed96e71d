package steering

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"meridian/cluster"
	"meridian/node/base/members"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

// silentAfter is how long the request rates of a node are used.
const silentAfter = 3 * interval

// idleRate is the average of requests per second below which results are too old to be shown.
const idleRate = 0.001

var errNotOwner = errors.New("this node does not make the steering decisions")

// owner collects the measurements of all nodes and runs the controller.
type owner struct {
	decisions atomic.Pointer[steering.Decisions] // nil unless this node is the owner

	mu         sync.Mutex
	controller *steering.Controller
	nodes      map[cluster.NodeID]*received
	reports    reports
	since      time.Time // when the other nodes were first asked to call
	stepped    time.Time
	model      clientModel
}

// received holds the latest rates of a node, and its samples since the last step.
type received struct {
	measurements
	at time.Time
}

func (o *owner) latest() *steering.Decisions {
	if d := o.decisions.Load(); d != nil {
		return d
	}
	return &steering.Decisions{}
}

// takeOver makes this node the owner, unless it already is.
func (o *owner) takeOver(earlier *steering.Decisions) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); o.controller == nil {
		o.controller, o.nodes, o.since, o.stepped = steering.NewController(now, earlier), map[cluster.NodeID]*received{}, now, now
		o.reports = reports{}
		o.decisions.Store(earlier)
	}
}

// Measurements returns the recent traffic of the cluster, or nil unless this node is the owner.
func (s *Service) Measurements() []steering.Measurement {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	if s.owner.controller == nil {
		return nil
	}
	return s.owner.controller.Measurements()
}

func (o *owner) resign() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.controller, o.nodes, o.reports, o.model = nil, nil, nil, clientModel{}
	o.decisions.Store(nil)
}

// exchange handles callExchange.
func (o *owner) exchange(_ context.Context, from cluster.NodeID, m measurements) (*steering.Decisions, error) {
	if !o.receive(cmp.Or(m.From, from), m) {
		return nil, errNotOwner
	}
	return cmp.Or(m.Earlier, o.decisions.Load()), nil // inherited moves appear only with the next step
}

// receive stores measurements. It returns false if this node is not making decisions.
func (o *owner) receive(from cluster.NodeID, m measurements) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.controller == nil || time.Since(o.stepped) > members.TakeoverAge {
		return false
	}
	if m.Usage == nil {
		m.Usage = usage{}
	}
	if m.Earlier != nil {
		o.controller.Inherit(time.Now(), m.Earlier)
	}
	if before := o.nodes[from]; before != nil {
		for name, unused := range before.Usage {
			if unused == nil || unused.Samples == (outlier.Samples{}) {
				continue
			}
			if m.Usage[name] == nil {
				m.Usage[name] = &steering.Usage{}
			}
			m.Usage[name].Add(&unused.Samples)
		}
	}
	o.reports.merge(m.Reports, time.Now())
	o.nodes[from] = &received{m, time.Now()}
	return true
}

// step runs the controller once.
func (o *owner) step(l *snapshot.Live, gateways []members.Registration, sample *clientSample) *steering.Decisions {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, last := time.Now(), o.latest()
	if o.stepped = now; len(last.Profiles) == 0 {
		o.since = now
	}
	o.reports.expire(now)
	used, reported := o.takeUsage(now), o.reports.byProfile()
	in := steering.Input{Now: now, Frozen: snapshot.Frozen(l.Outcome), Sites: o.sites(l, gateways, now)}
	for id := range routing.ProfileID(len(l.Service.Plan.Profiles)) {
		if p := &l.Service.Plan.Profiles[id]; used[p.Name] != nil || reported[p.Name] != nil || o.controller.Tracks(p.Name) {
			in.Services = append(in.Services, steering.Service{
				Name: p.Name, Mode: l.SteeringMode(id), TTL: time.Duration(p.TTL) * time.Second, FollowTime: l.Service.FollowTime(id),
				Fixed: !l.Steerable(id), Direct: isDirect(l, id),
				HasStandby: hasStandby(l, id),
				Available:  locationsWhere(l, id, snapshot.Assessment.TakesClients), Bypassed: locationsWhere(l, id, isBypassed),
				Usage: used[p.Name], Reports: reported[p.Name],
			})
		}
	}
	o.model.addClients(l, sample, in.Services)
	d := o.controller.Step(&in)
	addFailures(d, o.controller.Measurements())
	o.decisions.Store(d)
	return d
}

// addFailures sets steering.Profile.Failed.
func addFailures(d *steering.Decisions, all []steering.Measurement) {
	for i := range all {
		m, p := &all[i], d.Profiles[all[i].Profile]
		move, found := p.Moves[m.Location]
		if !found {
			continue
		}
		if p.Failed == nil {
			p.Failed = map[routing.LocationName]float64{}
			d.Profiles[m.Profile] = p
		}
		if move.Reported && m.Report.Errors != nil {
			p.Failed[m.Location] = *m.Report.Errors
		} else if m.Served.Requests > idleRate {
			p.Failed[m.Location] = (m.Served.Errors + m.Served.Abandoned) / m.Served.Requests
		}
	}
}

// takeUsage adds up the usage of each location's nodes, and consumes their samples.
func (o *owner) takeUsage(now time.Time) map[routing.ProfileName]map[routing.LocationName]*steering.Usage {
	out := map[routing.ProfileName]map[routing.LocationName]*steering.Usage{}
	for id, n := range o.nodes {
		if now.Sub(n.at) > silentAfter {
			delete(o.nodes, id)
			continue
		}
		for name, u := range n.Usage {
			if u == nil {
				continue
			}
			if out[name] == nil {
				out[name] = map[routing.LocationName]*steering.Usage{}
			}
			if sum := out[name][n.Location]; sum == nil {
				out[name][n.Location] = new(*u)
			} else {
				sum.Arrived, sum.Relayed, sum.Excess = sum.Arrived+u.Arrived, sum.Relayed+u.Relayed, sum.Excess+u.Excess
				sum.Sessions, sum.Diverts = sum.Sessions || u.Sessions, sum.Diverts || u.Diverts
				sum.Add(&u.Samples)
			}
			u.Samples = outlier.Samples{}
		}
	}
	return out
}

// sites describes the locations. Idle nodes get a moment to learn that they should call.
func (o *owner) sites(l *snapshot.Live, gateways []members.Registration, now time.Time) map[routing.LocationName]steering.Site {
	out := map[routing.LocationName]steering.Site{}
	for i := range l.Service.Regions {
		r, site := &l.Service.Regions[i], steering.Site{Silent: true}
		for _, n := range gateways {
			if n.Place == r.Name {
				site.Silent = site.Silent && o.nodes[n.ID] == nil && now.Sub(o.since) > silentAfter
				site.Capacity += float64(r.UnitRPS)
			}
		}
		site.Capacity = max(site.Capacity, float64(r.UnitRPS)) // 0 would mean no limit
		out[r.Name] = site
	}
	return out
}

func isBypassed(a snapshot.Assessment) bool { return a.Application == snapshot.BackendsDown }

// locationsWhere lists the locations of a profile whose assessments match.
func locationsWhere(l *snapshot.Live, id routing.ProfileID, match func(snapshot.Assessment) bool) (out []routing.LocationName) {
	for at, a := range l.AssessProfile(id) {
		if at != "" && match(a) {
			out = append(out, at)
		}
	}
	slices.Sort(out)
	return out
}

// isDirect returns steering.Service.Direct.
func isDirect(l *snapshot.Live, id routing.ProfileID) bool {
	for _, e := range l.Endpoints(l.Tree(id)...) {
		if e.Target.Kind == routing.TargetLocation || e.Target.Kind == routing.TargetGateway {
			return false
		}
	}
	return true
}

func hasStandby(l *snapshot.Live, id routing.ProfileID) bool {
	return slices.ContainsFunc(l.Tree(id), func(part routing.ProfileID) bool { return l.Service.Plan.Profiles[part].Method == routing.Priority })
}
