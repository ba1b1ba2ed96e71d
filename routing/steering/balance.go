package steering

import (
	"maps"
	"math"
	"slices"
	"time"

	"meridian/routing"
)

// Utilization thresholds, as fractions of a location's capacity. The gaps between them prevent
// oscillation.
const (
	// Above fullLevel, gateways relay requests to other locations and DNS moves clients away.
	fullLevel = 0.95
	// DNS moves clients away until the utilization falls to targetLevel.
	targetLevel = 0.9
	// Clients move back as long as the utilization stays below returnLevel.
	returnLevel = 0.85
)

const (
	// solveInterval is the minimum time between two computations of how many clients to move.
	solveInterval = 3 * time.Second
	// steadyInterval replaces solveInterval while the load is stable.
	steadyInterval = 15 * time.Second
	// minRelief is the smallest drop in a location's utilization that justifies moving clients.
	minRelief = 0.04
	// After an overload, clients move back in batches. returnStep is the size of a batch, where
	// routing.Slots means all clients. The first batch waits for returnTTLs * Service.FollowTime.
	returnTTLs = 3
	returnStep = routing.Slots / 8
	// estimateLife is how long an estimate can keep clients away from a location that has room. It
	// doubles with each expiry up to maxDoublings times, because the clients may really not fit.
	estimateLife = 2 * time.Minute
	maxDoublings = 5
)

// balancer decides what share of clients DNS moves away from each overloaded location. The same
// share applies to all profiles, because they use the same gateways.
type balancer struct {
	// shed says which clients DNS currently moves away from each location.
	shed map[routing.LocationName]shedding
	// proposed says which would be moved if steering also applied to the profiles in observe mode,
	// whose decisions are only reported.
	proposed map[routing.LocationName]shedding
	noRoom   map[routing.LocationName]bool
	solved   time.Time
	// levels holds each location's estimated utilization at the last solver run, where 1 is full
	// capacity.
	levels rates
	// returnAt is the earliest time at which the next batch of clients may move back. It is zero
	// while the locations that they left have no capacity for them.
	returnAt time.Time
	// expireAt is when the estimates for the moved clients expire. It is zero unless only these
	// estimates keep the clients from returning. expiries counts the recent expiries.
	expireAt, expired time.Time
	expiries          int
}

func (b *balancer) restore(d *Decisions) {
	b.shed = map[routing.LocationName]shedding{}
	for at, l := range d.Locations {
		if l.Shed > 0 {
			b.shed[at] = shedding{l.Cutoff, l.Shed}
		}
	}
}

// revise returns the cutoffs in force, after dropping those that no longer move a client.
func (b *balancer) revise(clients []Client, capacity rates) cutoffs {
	current := make(cutoffs, len(b.shed))
	for at, s := range b.shed {
		current[at] = s.cutoff
	}
	var revised cutoffs
	if len(current) > 0 {
		s := newSolver(clients, capacity, targetLevel)
		s.reset(current, anyCutoff)
		revised = s.cutoffs()
	}
	if !maps.Equal(revised, current) {
		b.shed = sheddings(clients, revised)
	}
	return revised
}

// step updates the share of clients that DNS moves away from each overloaded location. It writes
// the results into the elements of its services and locations arguments.
func (b *balancer) step(in *Input, services []*service, locations map[routing.LocationName]Location) {
	services = slices.DeleteFunc(slices.Clone(services), (*service).dnsOnly)
	capacity := rates{}
	for at, l := range locations {
		if l.Capacity > 0 {
			capacity[at] = l.Capacity
		}
	}
	if len(capacity) == 0 {
		*b = balancer{}
		for _, s := range services {
			s.demand = demand{}
		}
	} else if known, regained := calibrateAll(in, services); !in.Frozen {
		if regained && len(b.shed)+len(b.noRoom) > 0 {
			b.release(services, capacity)
		} else if known && b.due(in.Now, services, locations) {
			b.solve(in.Now, services, capacity)
		}
	}
	for at, l := range locations {
		l.KeepsExcess = slices.ContainsFunc(services, func(s *service) bool { return s.keepsExcess(at) })
		l.Shed, l.Cutoff, l.NoRoom = b.shed[at].share, b.shed[at].cutoff, b.noRoom[at]
		locations[at] = l
	}
	for _, s := range services {
		for at, st := range s.sites {
			shed := b.sheddingOf(s, at)
			st.ShedLoad, st.Cutoff = shed.share, shed.cutoff
		}
	}
}

func (b *balancer) sheddingOf(s *service, at routing.LocationName) shedding {
	switch {
	case s.Fixed, s.Mode == routing.SteeringOff, len(s.Available) < 2, !slices.Contains(s.Available, at):
		return shedding{}
	case s.keepsExcess(at):
		return shedding{min(b.shed[at].cutoff, routing.Slots), b.shed[at].share}
	case s.applies():
		return b.shed[at]
	}
	return b.proposed[at]
}

// calibrateAll updates the estimated request rates of the clients of all services. known is true if
// the estimates cover at least 80% of the traffic. regained is true if a location has become
// available again.
func calibrateAll(in *Input, services []*service) (known, regained bool) {
	var measured, unknown float64
	for _, s := range services {
		regained = s.calibrate(in) || regained
		for _, st := range s.sites {
			if s.demand.steps >= minSteps {
				measured += st.arrived
			} else {
				unknown += st.arrived
			}
		}
	}
	return unknown <= measured/4, regained
}

// release immediately moves clients back to their preferred locations, as far as capacity allows.
//
// It is used when a location recovers from an outage that overloaded the other locations. If DNS
// kept moving clients away from those, the recovered location could be overloaded in turn.
func (b *balancer) release(services []*service, capacity rates) {
	var clients []Client
	for _, s := range services {
		if s.demand.steps > 0 {
			clients = append(clients, s.modelled(s.applies())...)
		}
	}
	s := newSolver(clients, capacity, targetLevel)
	b.proposed, b.noRoom = nil, nil
	b.shed = sheddings(clients, s.descend(nil, func(at int) (low, high uint16) { return 0, b.shed[s.names[at]].cutoff }))
}

// due reports whether the solver should run now. The solver runs only while a location is
// overloaded or is moving traffic away.
func (b *balancer) due(now time.Time, services []*service, locations map[routing.LocationName]Location) bool {
	if now.Sub(b.solved) < solveInterval {
		return false
	}
	levels, busy, changed := make(rates, len(locations)), len(b.shed)+len(b.noRoom) > 0, now.Sub(b.solved) >= steadyInterval
	for at, l := range locations {
		for _, s := range services {
			if g := s.demand.groups[at]; g != nil && l.Capacity > 0 {
				levels[at] += g.arrived / l.Capacity
			}
		}
		busy = busy || levels[at] > fullLevel || l.Leaving > minRate
		changed = changed || math.Abs(levels[at]-b.levels[at]) >= minRelief/2
	}
	if !busy || !changed {
		return false
	}
	b.solved, b.levels = now, levels
	return true
}

// solve moves clients away immediately if that relieves an overloaded location. Otherwise it
// gradually moves clients back.
func (b *balancer) solve(now time.Time, services []*service, capacity rates) {
	var clients []Client
	var follow time.Duration
	for _, s := range services {
		if clients = append(clients, s.modelled(s.applies())...); s.applies() {
			follow = max(follow, s.FollowTime)
		}
	}
	b.proposed, b.noRoom = nil, map[routing.LocationName]bool{}
	current := b.revise(clients, capacity)
	loads := Loads(clients, current)
	if relieves(loads, nil, capacity) {
		next := solveFrom(clients, capacity, targetLevel, current)
		b.propose(services, next, capacity)
		if relieves(loads, Loads(clients, next), capacity) {
			b.shed, b.returnAt = sheddings(clients, next), time.Time{}
			return
		}
	}
	next := lowered(clients, capacity, current)
	blocked := maps.Equal(next, current) || relieves(Loads(clients, next), loads, capacity)
	if b.expires(now, blocked && hasRoom(current, loads, capacity)) {
		for _, s := range services {
			s.demand.expire()
		}
	}
	switch {
	case blocked:
		b.returnAt = time.Time{}
	case b.returnAt.IsZero():
		b.returnAt = now.Add(returnTTLs * follow)
	case !now.Before(b.returnAt):
		b.shed, b.returnAt = sheddings(clients, next), now.Add(moveTime(follow)+minSteps*time.Second)
	}
}

// hasRoom reports whether a location that turns clients away could take more.
func hasRoom(current cutoffs, loads, capacity rates) bool {
	for at := range current {
		if loads[at] < returnLevel*capacity[at] {
			return true
		}
	}
	return false
}

// expires reports whether the estimates for the moved clients expire now. doubtful says whether only
// these estimates keep the clients from returning.
func (b *balancer) expires(now time.Time, doubtful bool) bool {
	if now.Sub(b.expired) > 2*estimateLife<<maxDoublings {
		b.expiries = 0
	}
	switch {
	case !doubtful:
		b.expireAt = time.Time{}
	case b.expireAt.IsZero():
		b.expireAt = now.Add(estimateLife << min(b.expiries, maxDoublings))
	case !now.Before(b.expireAt):
		b.expireAt, b.expired, b.expiries = time.Time{}, now, b.expiries+1
		return true
	}
	return false
}

// propose computes the share of clients that would move if steering also applied to the profiles in
// observe mode, and stores it in b.proposed. It marks the locations that would still be overloaded
// in b.noRoom. applied is the solution for only the profiles in apply mode.
func (b *balancer) propose(services []*service, applied cutoffs, capacity rates) {
	var clients []Client
	for _, s := range services {
		clients = append(clients, s.modelled(s.Mode != routing.SteeringOff)...)
	}
	proposed := applied
	if slices.ContainsFunc(services, func(s *service) bool { return s.Mode == routing.SteeringObserve }) {
		proposed = Solve(clients, capacity, targetLevel)
	}
	b.proposed = sheddings(clients, proposed)
	for at, load := range Loads(clients, proposed) {
		b.noRoom[at] = capacity[at] > 0 && load > capacity[at]
	}
}

// relieves reports whether changing the loads from before to after noticeably helps at least one
// overloaded location.
func relieves(before, after, capacity rates) bool {
	for at, c := range capacity {
		if before[at] > fullLevel*c && before[at]-after[at] >= minRelief*c {
			return true
		}
	}
	return false
}

// lowered returns the cutoffs that follow the current ones when the next batch of clients moves back. It
// considers all locations together, because moving clients back to one location frees capacity in
// another.
func lowered(clients []Client, capacity rates, current cutoffs) cutoffs {
	if len(current) == 0 {
		return nil
	}
	level := returnLevel
	if !relieves(Loads(clients, nil), nil, capacity) { // no location would be overloaded if all clients moved back
		level = fullLevel
	}
	s := newSolver(clients, capacity, level)
	large := s.largest()
	next := s.descend(nil, func(at int) (low, high uint16) {
		cutoff := current[s.names[at]]
		low = cutoff - min(cutoff, returnStep)
		if level == returnLevel && large != nil && large.rank(at) < cutoff && slices.Contains(large.choices, at) {
			// Keep the busiest resolver away until there is enough capacity for all clients to move
			// back.
			low = max(low, large.rank(at)+1)
		}
		return low, cutoff
	})
	for at, cutoff := range current {
		if next[at] == 0 || next[at]+returnStep/4 <= cutoff {
			return next
		}
	}
	return current
}
