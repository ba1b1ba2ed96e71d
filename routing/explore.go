package routing

import (
	"math"
	"slices"
)

// Exploration sends a small share of a client's queries to a location other than its nearest, so
// that the round-trip time to that location can be measured. ClassInfo.Explore names the location,
// and Plan.Exploration sets the share. An explored answer has the usual TTL and ECS scope, so a resolver
// gives it to all its clients in that scope until it expires. A gateway that is warming up gets only its
// current share of these answers.

// explorationThreshold scales a share between 0 and 1 to the range of a uint64.
func explorationThreshold(share float64) uint64 {
	switch {
	case share >= 1:
		return math.MaxUint64
	case share > 0:
		return uint64(share * (1 << 64))
	}
	return 0
}

// explores reports whether a query may be sent to another location to measure latency. This is
// decided once per query, even for nested profiles. It is always false if q.Draw is 0.
// A nested profile explores only its own endpoints, so clients stay within their residency boundary.
func (s *Structure) explores(q *Query) bool {
	return s.exploreThreshold != 0 && !q.NoExploration && Mix(q.Draw*saltExplore) > ^s.exploreThreshold
}

// applyExploration picks between two routing results. It returns the argument exploring if the
// query was selected to measure another location's latency, and the argument usual otherwise.
//
// It sets k.explored if the query was redirected. It sets k.diverges if the two results differ and
// at least one needs a further table lookup.
func (k *queryKey) applyExploration(usual, exploring option) option {
	if usual == exploring {
		return usual
	}
	k.diverges = k.diverges || (usual.choice|exploring.choice)&nodeBit != 0
	if !k.explore {
		return usual
	}
	k.explored = true
	return exploring
}

// markExplorable marks the endpoints that clients may be redirected to in order to measure latency.
// A measurement must not put a client at risk, so the endpoint has to be fully available and have
// every address family that the profile returns.
func (p *publisher) markExplorable(n *profileNode, st *profileState) {
	st.explorable = !n.confinesClients() && st.topTier == TierAvailable
	for i := range st.endpoints {
		e := &st.endpoints[i]
		has, drilled := p.answersOf(e.choice), e.input.InDrill || n.homes[i] != NoLocation && p.next.locations[n.homes[i]].InDrill
		healthy := e.tiers == [2]Tier{TierAvailable, TierAvailable} && !e.failed
		e.explorable = healthy && e.shed+e.steered == 0 && !drilled && p.targetExplorable(n.static[i]) && has.covers(st.answers)
		st.explorable = st.explorable && (e.explorable || e.tier != TierAvailable)
	}
}

// targetExplorable reports whether an endpoint's gateways or nested profile are healthy enough to
// receive clients for latency measurement.
func (p *publisher) targetExplorable(target Choice) bool {
	id, isNode := target.node()
	switch {
	case !isNode:
		return true
	case p.next.nodes[id].gatewaySet != nil:
		return !p.next.gatewaySetAt(id).failsOpen
	}
	return p.next.profile[id].explorable
}

// canExplore reports whether clients may be redirected to a location to measure its latency.
// members holds the indexes of the endpoints in that location.
func (c *chooser) canExplore(members []uint8) bool {
	candidates := c.inTier(TierAvailable, members)
	return len(candidates) > 0 && !slices.ContainsFunc(candidates, func(e uint8) bool { return !c.endpoints[e].explorable })
}

// explore redirects a query to the location info.Explore to measure its latency. It returns the
// normal result, usual, if the query was not selected for measurement or the location is not fully
// available.
func (c *chooser) explore(info *ClassInfo, usual option, k *queryKey, t *Step) option {
	if !info.Explores || c.snapshot.exploreThreshold == 0 {
		return usual
	}
	members := c.n.endpointsIn([]LocationID{info.Explore})
	if len(members) == 0 {
		return usual
	}
	name := c.snapshot.plan.Locations[info.Explore].Name
	if !c.canExplore(members) {
		t.note("%s gets no exploration queries because it is not fully available", name)
		return usual
	}
	o := c.groupOption(members, TierAvailable)
	if o == usual {
		return usual
	}
	t.note("%.3g%% of this client's queries are sent to %s to measure its latency", 100*c.snapshot.plan.Exploration, name)
	if t != nil {
		t.Explore = name
		for i := range t.Candidates {
			t.Candidates[i].Chosen = t.Candidates[i].Chosen && !k.explore
		}
	}
	if !k.explore {
		return usual
	}
	t.choose(c.inTier(TierAvailable, members)[0], "chosen for this query to measure its latency")
	k.explored = true
	return o
}

// addExploration fills p.explore with the location that each class of clients is sent to for
// latency measurement. Each location is stored as an index into the slice available. Clients are
// redirected only to the locations listed in explorable.
func (s *Structure) addExploration(p *projection, available, explorable []LocationID) {
	if len(explorable) == 0 {
		return
	}
	for class := range p.options {
		info := &s.clients.info[class]
		if !info.Explores || !slices.Contains(explorable, info.Explore) {
			continue
		}
		if option := uint16(slices.Index(available, info.Explore)); option != p.options[class] {
			if p.explore == nil {
				p.explore = slices.Clone(p.options)
			}
			p.explore[class] = option
		}
	}
}

// outcomes returns a number for each client class, such that classes with the same number are
// routed identically. This covers both normal queries and those redirected to measure latency.
func (p *projection) outcomes() []uint16 {
	if p.explore == nil {
		return p.options
	}
	out, numbers := make([]uint16, len(p.options)), map[[2]uint16]uint16{}
	for class := range out {
		pair := [2]uint16{p.options[class], p.explore[class]}
		number, known := numbers[pair]
		if !known {
			number = uint16(len(numbers))
			numbers[pair] = number
		}
		out[class] = number
	}
	return out
}
