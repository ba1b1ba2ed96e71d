package routing

import (
	"cmp"
	"slices"
)

// Health lowers the rank of an endpoint, but never excludes it. This file decides how far, for
// each address family, so that the endpoint that is most likely to work is used last of all.

// Resort says how likely a target that is down is to work nevertheless.
type Resort uint8

const (
	// Unresponsive means that nothing suggests that the target works.
	Unresponsive Resort = iota
	// Impaired means that a gateway responds, but fails its check. It can usually still serve or
	// relay some requests.
	Impaired
	// Held means that the target passes its probes again, but its return is being delayed.
	Held
	// Broken means that the target is known not to work, so even an unresponsive one is preferred.
	// That applies if its location has lost the address family, or if it is not checked and its neighbors
	// have stopped listening.
	Broken
)

// String returns the name in lower case.
func (r Resort) String() string { return [...]string{"unresponsive", "impaired", "held", "broken"}[r] }

// Compare orders two values from the least to the most likely to work.
func (r Resort) Compare(other Resort) int { return cmp.Compare(r.tier(), other.tier()) }

// Responds reports whether the target responds to its probes.
func (r Resort) Responds() bool { return r == Impaired || r == Held }

func (r Resort) tier() Tier { return [...]Tier{TierDegraded, tierImpaired, tierHeld, tierBroken}[r] }

// HealthDetail qualifies a Health.
type HealthDetail struct {
	// Resort applies if the Health is Down.
	Resort Resort
	// FamilyDown is indexed by Family. It is true if all addresses that a flattened host name has
	// in that family are down.
	FamilyDown [2]bool
}

// limits holds the best tier that health allows for each Family. TierOff means that there is no
// address of that family.
type limits [2]Tier

// limitsOf returns the limits of an address or a host name.
func limitsOf(h Health, d HealthDetail) (out limits) {
	for f := range out {
		switch {
		case h == Down:
			out[f] = d.Resort.tier()
		case d.FamilyDown[f]:
			out[f] = TierDegraded
		default:
			out[f] = TierAvailable
		}
	}
	return out
}

// limits returns the limits of a gateway set, given the result of resolveGateways.
func (gs *gatewaySet) limits(gateways []Gateway) (out limits) {
	for f := range out {
		best, all, working := TierOff, map[string]int{}, map[string]int{}
		for _, g := range gateways {
			if g.Host != "" || familyOf(g.Addr) == Family(f) {
				best, all[g.Node] = max(best, limitsOf(g.Health, g.Detail)[f]), max(1, g.Nodes)
				if g.Health != Down {
					working[g.Node] = all[g.Node]
				}
			}
		}
		if best == TierAvailable && total(working) < min(gs.minimum, total(all)) {
			best = tierImpaired
		}
		out[f] = best
	}
	return out
}

func total(nodes map[string]int) (sum int) {
	for _, n := range nodes {
		sum += n
	}
	return sum
}

// likeliest keeps the gateways that are most likely to work, of a list in which all are down.
func likeliest(all []member, resorts []Resort) (out []member) {
	for i, m := range all {
		if resorts[i] == slices.MaxFunc(resorts, Resort.Compare) {
			out = append(out, m)
		}
	}
	return out
}

// rankFamilies sets the tier of each of n's endpoints for each address family.
func (p *publisher) rankFamilies(n *profileNode, st *profileState) {
	for i := range st.endpoints {
		e := &st.endpoints[i]
		e.limits = p.limitsAt(n, i, e)
		for f := range e.tiers {
			e.tiers[f] = e.tierFor(Family(f))
		}
	}
}

// limitsAt returns the limits of whatever n's i-th endpoint points to.
func (p *publisher) limitsAt(n *profileNode, i int, e *endpointState) limits {
	id, isNode := n.static[i].node()
	switch {
	case n.Endpoints[i].Serve != ServeProbed:
		return limits{TierAvailable, TierAvailable}
	case !isNode:
		return limitsOf(e.input.Health, e.input.Detail)
	case p.next.nodes[id].gatewaySet != nil:
		return p.next.gatewaySetAt(id).limits
	}
	return p.next.profile[id].limits
}

// tierFor refines e.tier for one address family.
func (e *endpointState) tierFor(f Family) Tier {
	limit := e.limits[f]
	if limit == TierOff {
		limit = e.limits[1-f]
	}
	switch {
	case e.tier == TierOff, e.failed && e.tier == TierDegraded, limit == TierOff:
		return e.tier
	case e.tier > TierDegraded && limit != tierBroken:
		return min(e.tier, max(limit, tierFamilyDown))
	case limit > tierHeld: // some of its parts work, but fewer than it requires
		return tierImpaired
	}
	return limit
}

// addLimits includes an endpoint that returns the record types in a.
func (sum *summary) addLimits(e *endpointState, a Answers) {
	for f, has := range [...]bool{IPv4: a.IPv4, IPv6: a.IPv6} {
		if tier := e.tiers[f]; (has || a.CNAME) && tier >= TierDrill {
			sum.limits[f] = TierAvailable
		} else if has || a.CNAME {
			sum.limits[f] = max(sum.limits[f], tier)
		}
	}
}

// describeRank explains why health gives the endpoint a refinement of TierDegraded for a family.
// It returns "" for other tiers.
func (e *endpointState) describeRank(f Family) string {
	switch {
	case e.tiers[f] == e.tier:
		return ""
	case e.input.Role.isStandby() && e.tiers[f] != e.tierFor(f):
		return "is a standby, because only one location is active"
	case e.tier > TierDegraded:
		return "is down for one address family, which fails over separately"
	case e.tiers[f] == tierBroken:
		return "is known not to work, so other endpoints that are down are preferred"
	case e.tiers[f] == tierHeld:
		return "is down but passes its probes again, so it is preferred to other endpoints that are down"
	}
	return "is down but still responds, so it is preferred to endpoints that do not"
}

// EndpointHealth returns what the probes say about an endpoint, whatever its overrides are, as a
// whole and for each Family. A family in which it has no address has the health of the other.
func (s *Snapshot) EndpointHealth(id EndpointID) (Health, [2]Health) {
	e := s.endpoint(id)
	return e.limits.health(e.probed)
}

// EndpointHeld reports whether an endpoint is down, but passes its probes again.
func (s *Snapshot) EndpointHeld(id EndpointID) bool {
	return slices.Max(s.endpoint(id).limits[:]) == tierHeld
}

// LocationHealth is like EndpointHealth, for the gateways of a location.
func (s *Snapshot) LocationHealth(name LocationName) (Health, [2]Health) {
	id, known := s.location[name]
	for _, byHost := range []bool{false, true} {
		if at, named := s.gatewaySets[gatewaySetKey{location: id, byHost: byHost}]; known && named {
			return s.gatewaySetAt(at).limits.health(s.LocationStatus(name))
		}
	}
	return Unchecked, [2]Health{}
}

func (l limits) health(s Status) (whole Health, byFamily [2]Health) {
	switch s {
	case Online:
		whole = Up
	case Degraded:
		whole = Down
	case CheckingEndpoint, Disabled, Inactive, Stopped, Unmonitored:
	}
	for f, limit := range l {
		if byFamily[f] = whole; limit.isDown() {
			byFamily[f] = Down
		}
	}
	return whole, byFamily
}
