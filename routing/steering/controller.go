package steering

import (
	"cmp"
	"maps"
	"math"
	"time"

	"meridian/routing"
	"meridian/routing/outlier"
)

const (
	// rateSpan is the averaging period for request rates. resultSpan is the averaging period for
	// request outcomes, such as errors and latency.
	rateSpan   = 2 * time.Second
	resultSpan = 10 * time.Second
	// idleTime is how long the state of a profile is kept if it has no traffic and no detected
	// problem.
	idleTime = 2 * time.Minute
)

// Controller decides how much traffic to move away from each location of a cluster. It is not safe
// for concurrent use.
type Controller struct {
	services map[routing.ProfileName]*service
	balancer balancer
	last     *Decisions
	at       time.Time
}

// service holds the state that the Controller keeps for one routing profile.
type service struct {
	Service
	detector outlier.Detector
	sites    map[routing.LocationName]*site
	demand   demand
	// used is when the profile last had traffic or a detected problem.
	used time.Time
	// served is when a gateway last received a request for the profile.
	served time.Time
	// reported is when the input last contained a Report for the profile.
	reported time.Time
	// measured is how long the Controller has been measuring the profile's requests.
	measured time.Duration
}

// site holds the measurements and the steering decision for one profile in one location.
type site struct {
	Move
	// arrived and relayed are moving averages of Usage.Arrived and Usage.Relayed, in requests per
	// second.
	arrived, relayed float64
	excess           float64 // is a slower moving average of Usage.Excess
	// results is a moving average of the requests served here and their outcomes, per second.
	results     outlier.Totals
	avoidance   avoidance
	overflow    outlier.Overflow
	hadRequests bool
	// load is a moving average of the utilization that the location submits in Report.Load.
	load float64
	// lastSession is when a request last had a cookie.
	lastSession time.Time
}

// NewController returns a Controller that continues with earlier decisions, which may be those
// of another node.
func NewController(now time.Time, earlier *Decisions) *Controller {
	c := &Controller{services: map[routing.ProfileName]*service{}, last: earlier, at: now.Add(-time.Second)}
	c.balancer.restore(earlier)
	for name, p := range earlier.Profiles {
		s := c.service(name, now)
		s.demand.inherited = p.Demand
		for at, slowAfter := range p.SlowAfterIn {
			if _, moves := p.Moves[at]; !moves {
				s.detector.Restore(now, string(at), outlier.State{}, slowAfter)
			}
		}
		for at, m := range p.Moves {
			s.restore(now, at, m, p.SlowAfterIn[at])
		}
	}
	return c
}

// Inherit continues the moves that another Controller has begun, for example on the other side of a
// partition, unless this one has its own.
func (c *Controller) Inherit(now time.Time, other *Decisions) {
	for name, p := range other.Profiles {
		for at, m := range p.Moves {
			if s := c.service(name, now); m.inEffect() && !s.site(at).inEffect() && s.site(at).Phase != outlier.Undone {
				s.restore(now, at, m, p.SlowAfterIn[at])
			}
		}
	}
}

func (s *service) restore(now time.Time, at routing.LocationName, m Move, slowAfter time.Duration) {
	s.detector.Restore(now, string(at), m.State, slowAfter)
	s.sites[at] = &site{
		Move: m, load: m.Load, avoidance: avoidance{usual: trickleBase, moved: m.ShedFailures > 0, lastSufficient: now},
	}
	if m.KeepsExcess {
		s.sites[at].overflow.Keep(now)
	}
	if m.Reported {
		s.reported = now
	} else {
		s.served = now
	}
}

func (c *Controller) service(name routing.ProfileName, now time.Time) *service {
	if c.services[name] == nil {
		c.services[name] = &service{Name: name, sites: map[routing.LocationName]*site{}, used: now}
	}
	return c.services[name]
}

func (s *service) site(at routing.LocationName) *site {
	if s.sites[at] == nil {
		s.sites[at] = &site{}
	}
	return s.sites[at]
}

// Tracks reports whether the Controller has state for a profile.
func (c *Controller) Tracks(name routing.ProfileName) bool { return c.services[name] != nil }

// Step processes the latest measurements and returns the new decisions.
func (c *Controller) Step(in *Input) *Decisions {
	elapsed := max(in.Now.Sub(c.at), time.Millisecond)
	var active []*service
	for i := range in.Services {
		s := c.service(in.Services[i].Name, in.Now)
		s.Service = in.Services[i].checked()
		if s.measure(in.Now, elapsed); in.Now.Sub(s.used) < idleTime || s.hasSilentSite(in) {
			s.detect(in, elapsed, c.last)
			s.judgeOverflow(in, elapsed)
			active = append(active, s)
		}
	}
	clear(c.services)
	out := &Decisions{}
	if len(active) > 0 {
		out.Locations, out.Profiles = c.loads(in, active), map[routing.ProfileName]Profile{}
	}
	c.balancer.step(in, active, out.Locations)
	for _, s := range active {
		c.services[s.Name], out.Profiles[s.Name] = s, s.decisions(in.Now)
	}
	c.last, c.at = out, in.Now
	return out
}

// hasSilentSite reports whether a location that had requests is out of contact. The profile may then only
// look idle, and its state is needed to tell the return of the clients from an overload.
func (s *service) hasSilentSite(in *Input) bool {
	for at, st := range s.sites {
		if st.hadRequests && in.Sites[at].Silent {
			return true
		}
	}
	return false
}

// gain returns the weight of a new value in an exponential moving average whose time constant is
// span. elapsed is the time since the previous value.
func gain(elapsed, span time.Duration) float64 {
	return -math.Expm1(-elapsed.Seconds() / span.Seconds())
}

// measure adds the latest request rates and outcomes to the moving averages of each location.
// elapsed is the time since the previous measurement.
func (s *service) measure(now time.Time, elapsed time.Duration) {
	for at := range s.Usage {
		s.site(at).hadRequests = true
		s.used, s.served = now, now
	}
	if len(s.Reports) > 0 {
		s.used, s.reported = now, now
	}
	s.measured += elapsed
	// The division corrects the startup bias of a moving average that begins at zero.
	fast, slow := gain(elapsed, rateSpan), gain(elapsed, resultSpan)/gain(s.measured, resultSpan)
	var idle Usage
	for at, st := range s.sites {
		u := cmp.Or(s.Usage[at], &idle)
		if st.Diverts = u.Diverts; u.Sessions {
			st.lastSession = now
		}
		st.arrived += fast * (u.Arrived - st.arrived)
		st.relayed += fast * (u.Relayed - st.relayed)
		st.excess += slow * (u.Excess - st.excess)
		st.results.Add(&st.results, -slow)
		st.results.Add(&u.Served.Totals, slow/elapsed.Seconds())
	}
}

// judgeOverflow finds the locations whose excess requests are rejected by the others.
func (s *service) judgeOverflow(in *Input, elapsed time.Duration) {
	var idle Usage
	for at, st := range s.sites {
		switch {
		case !s.applies() || in.Sites[at].Capacity == 0:
			st.KeepsExcess = false
		case !in.Frozen:
			st.KeepsExcess = st.overflow.Step(in.Now, elapsed, &cmp.Or(s.Usage[at], &idle).Samples)
		}
	}
}

func (s *service) keepsExcess(at routing.LocationName) bool {
	return s.sites[at] != nil && s.sites[at].KeepsExcess
}

// dnsOnly reports whether the profile's traffic bypasses the gateways, so that it can be steered
// only through DNS. This is always true for a profile that has no gateway endpoints and has
// recently received a Report, even if a few of its requests reach a gateway.
func (s *service) dnsOnly() bool {
	if s.Direct && s.used.Sub(s.reported) < idleTime {
		return true
	}
	return s.served.IsZero() || s.used.Sub(s.served) > idleTime && len(s.Reports) > 0
}

// applies reports whether the decisions for the profile take effect.
func (s *service) applies() bool { return s.Mode == routing.SteeringApply }

func (s *service) decisions(now time.Time) Profile {
	p := Profile{SlowAfterIn: make(map[routing.LocationName]time.Duration, len(s.sites)), Demand: s.demand.summary()}
	for at, st := range s.sites {
		p.SlowAfterIn[at] = s.detector.SlowAfter(string(at))
		if excluded := s.detector.Excluded(string(at)); excluded != nil {
			if p.Excluded == nil {
				p.Excluded = map[routing.LocationName][]string{}
			}
			p.Excluded[at] = excluded
		}
		if m := st.Move; m != (Move{Reported: m.Reported}) {
			if p.Moves == nil {
				p.Moves = map[routing.LocationName]Move{}
			}
			m.Reported = s.dnsOnly()
			p.Moves[at] = m
		}
		if st.Phase == outlier.Avoided {
			s.used = now
		}
	}
	return p
}

// loads adds up the requests that arrive at each location.
func (c *Controller) loads(in *Input, services []*service) map[routing.LocationName]Location {
	out := map[routing.LocationName]Location{}
	for at, given := range in.Sites {
		l := Location{Capacity: given.Capacity, Silent: given.Silent, Full: c.last.Locations[at].Full}
		if !valid(l.Capacity) {
			l.Capacity = 0
		}
		var excess float64
		for _, s := range services {
			if st := s.sites[at]; st != nil {
				excess += st.excess
				leaving := min(st.relayed, st.arrived)
				if s.applies() {
					leaving += (st.arrived - leaving) * st.Relay
				}
				l.Load, l.Leaving = l.Load+st.arrived-leaving, l.Leaving+leaving
			}
		}
		if !in.Frozen {
			l.Full = l.overloaded(excess)
		}
		out[at] = l
	}
	return out
}

// overloaded returns the next value of Full. Bursts can exceed the capacity although the average
// load does not, so it also considers the rate of requests for which the gateways had no room.
// The status warns once that rate exceeds 2% of the capacity.
func (l *Location) overloaded(excess float64) bool {
	const minExcess = 0.02
	if l.Full {
		return l.Capacity > 0 && (l.Load > targetLevel*l.Capacity || excess > minExcess/2*l.Capacity)
	}
	return l.Capacity > 0 && (l.Load > l.Capacity || excess > minExcess*l.Capacity)
}

// Measurement describes the recent traffic of a profile in a location.
type Measurement struct {
	Target
	// Arrived is the number of requests per second that came directly from clients.
	Arrived float64
	// Served counts the requests served here and their outcomes, per second. It includes requests
	// relayed from other locations.
	Served outlier.Totals
	Report Report
}

// Measurements returns the traffic of each profile in each location, averaged over about the last
// ten seconds. The order is unspecified.
func (c *Controller) Measurements() (out []Measurement) {
	for s := range maps.Values(c.services) {
		for at, st := range s.sites {
			out = append(out, Measurement{Target{s.Name, at}, st.arrived, st.results, s.Reports[at]})
		}
	}
	return out
}
