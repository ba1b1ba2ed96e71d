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
	fullLevel   = 0.95 // above this utilization, gateways relay requests and DNS moves clients away
	targetLevel = 0.9  // DNS moves clients away until utilization falls to this value
	returnLevel = 0.85 // clients move back as long as utilization stays below this value
)

const (
	// solveInterval is the minimum time between two runs of the solver.
	solveInterval = 3 * time.Second
	// steadyInterval is the minimum time between solver runs while the load is stable.
	steadyInterval = 15 * time.Second
	// minRelief is the smallest drop in a location's utilization that justifies moving clients.
	minRelief = 0.04
	// After an overload, clients move back in batches of returnStep hash slots. The first batch
	// waits for returnTTLs * max(TTL, minTTL).
	returnTTLs = 3
	returnStep = routing.Slots / 8
	minTTL     = 10 * time.Second
)

// shares holds the number of client hash slots that DNS moves away from each location.
type shares = map[routing.LocationName]uint16

// balancer decides what share of clients DNS moves away from each overloaded location. The same
// share applies to all profiles, because they use the same gateways.
type balancer struct {
	shed     shares // hash slots moved away from each location
	proposed shares // hash slots that would be moved for profiles in observe mode
	noRoom   map[routing.LocationName]bool
	solved   time.Time
	levels   rates     // expected utilization when the shares were last computed
	returnAt time.Time // earliest time for moving clients back; zero while their original locations lack capacity
}

func (b *balancer) restore(d *Decisions) {
	b.shed = shares{}
	for at, l := range d.Locations {
		if l.Shed > 0 {
			b.shed[at] = l.Shed
		}
	}
}

// step updates the share of clients moved away from each overloaded location. It stores the results
// in services and locations.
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
		l.Shed, l.NoRoom = b.shed[at], b.noRoom[at]
		locations[at] = l
	}
	for _, s := range services {
		for at, st := range s.sites {
			st.ShedLoad = b.shareOf(s, at)
		}
	}
}

func (b *balancer) shareOf(s *service, at routing.LocationName) uint16 {
	switch {
	case s.Fixed, s.Mode == routing.SteeringOff, len(s.Available) < 2, !slices.Contains(s.Available, at):
		return 0
	case s.applies():
		return b.shed[at]
	}
	return b.proposed[at]
}

// calibrateAll updates the demand estimates of all services. known is true if the estimates cover
// at least 80% of the traffic. regained is true if a location has become available again.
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

// release recomputes b.shed after a location has recovered from an outage, and moves clients back
// without the usual delay. The other locations may have been overloaded during the outage. If DNS
// kept moving their clients away, those clients could overload the recovered location.
func (b *balancer) release(services []*service, capacity rates) {
	var clients []Client
	for _, s := range services {
		if s.demand.steps > 0 {
			clients = append(clients, s.modelled(s.applies())...)
		}
	}
	s := newSolver(clients, capacity, targetLevel)
	b.proposed, b.noRoom = nil, nil
	b.shed = s.descend(nil, func(at int) (low, high uint16) { return 0, b.shed[s.names[at]] })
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
	ttl := minTTL
	for _, s := range services {
		if clients = append(clients, s.modelled(s.applies())...); s.applies() {
			ttl = max(ttl, s.TTL)
		}
	}
	b.proposed, b.noRoom = nil, map[routing.LocationName]bool{}
	loads := Loads(clients, b.shed)
	if relieves(loads, nil, capacity) {
		next := solveFrom(clients, capacity, targetLevel, b.shed)
		b.propose(services, next, capacity)
		if relieves(loads, Loads(clients, next), capacity) {
			b.shed, b.returnAt = next, time.Time{}
			return
		}
	}
	switch next := b.lowered(clients, capacity); {
	case maps.Equal(next, b.shed) || relieves(Loads(clients, next), loads, capacity):
		b.returnAt = time.Time{}
	case b.returnAt.IsZero():
		b.returnAt = now.Add(returnTTLs * ttl)
	case !now.Before(b.returnAt):
		b.shed, b.returnAt = next, now.Add(moveTime(ttl)+minSteps*time.Second)
	}
}

// propose fills b.proposed by simulating steering for the profiles that only observe it.
func (b *balancer) propose(services []*service, applied shares, capacity rates) {
	var clients []Client
	for _, s := range services {
		clients = append(clients, s.modelled(s.Mode != routing.SteeringOff)...)
	}
	if b.proposed = applied; slices.ContainsFunc(services, func(s *service) bool { return s.Mode == routing.SteeringObserve }) {
		b.proposed = Solve(clients, capacity, targetLevel)
	}
	for at, load := range Loads(clients, b.proposed) {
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

// lowered returns the value that b.shed will have after the next batch of clients moves back. It
// considers all locations together, because moving clients back to one location frees capacity in
// another.
func (b *balancer) lowered(clients []Client, capacity rates) shares {
	if len(b.shed) == 0 {
		return nil
	}
	level := returnLevel
	if !relieves(Loads(clients, nil), nil, capacity) { // no location would be overloaded if all clients moved back
		level = fullLevel
	}
	s := newSolver(clients, capacity, level)
	large := s.largest()
	next := s.descend(nil, func(at int) (low, high uint16) {
		shed := b.shed[s.names[at]]
		low = shed - min(shed, returnStep)
		if level == returnLevel && large != nil && large.slot < shed && slices.Contains(large.choices, at) {
			low = max(low, large.slot+1) // move a large resolver back only when there is capacity for all clients
		}
		return low, shed
	})
	for at, shed := range b.shed {
		if next[at] == 0 || next[at]+returnStep/4 <= shed {
			return next
		}
	}
	return b.shed
}
