package routing

import (
	"cmp"
	"net/netip"
	"slices"
)

// Boundary is the set of locations that may handle a request under a profile's data residency
// rules. A nil Boundary allows every location. Callers must not modify a Boundary.
type Boundary struct {
	Profile ProfileID
	// Code is the geographic area that the boundary applies to. It is empty if the client matches
	// no endpoint's geographic mapping.
	Code GeoCode

	Locations []LocationName // sorted

	// territory lists the allowed endpoints in failover order. It is nil if Code is empty.
	territory *territory
}

// Allows reports whether a location is within the boundary.
func (b *Boundary) Allows(l LocationName) bool { return b == nil || slices.Contains(b.Locations, l) }

// boundaries holds the data residency boundaries of one profile, by client area and by location.
type boundaries struct {
	profile *profileNode
	// byTerritory holds the boundary of each geographic area in profile.territories. An extra entry
	// at the end is for clients outside all of those areas.
	byTerritory []Boundary
	// byLocation maps each location to the intersection of all boundaries that contain it.
	byLocation map[LocationName]*Boundary
}

// HasResidency reports whether any profile enforces data residency.
func (s *Structure) HasResidency() bool { return len(s.boundaries) > 0 }

// Boundary returns the locations that may handle a request, or nil if the profile has no residency.
// reached is the location that received the request. Boundary ignores health and does not allocate.
//
// The result is the client's own boundary. If the client's country is unknown, DNS may have routed
// by another address, such as the resolver's. The result is then the intersection of all boundaries
// that contain the receiving location.
func (s *Structure) Boundary(profile ProfileID, client netip.Addr, reached LocationName) *Boundary {
	all := s.boundaries[profile]
	if all == nil {
		return nil
	}
	chain := s.chainAt(s.clients.Find(client))
	own := &all.byTerritory[all.profile.territoryOf(chain)]
	if chain[0] != World {
		return own
	}
	return cmp.Or(all.byLocation[reached], own)
}

// Locates reports whether the geographic area of a client is known.
func (s *Structure) Locates(client netip.Addr) bool {
	return s.chainAt(s.clients.Find(client))[0] != World
}

func (s *Structure) chainAt(b BlockID) []GeoCode {
	return s.chains[s.clients.info[s.clients.Class(b)].Geo]
}

// findBoundaries computes the locations that each profile can return (s.reachable) and its data
// residency boundaries (s.boundaries). If a profile's only endpoint is a nested profile, the parent
// inherits the child's boundaries.
func (s *Structure) findBoundaries() {
	if !slices.ContainsFunc(s.plan.Profiles, func(p Profile) bool { return p.HasResidency() }) {
		return
	}
	s.reachable, s.boundaries = make([][]LocationName, len(s.plan.Profiles)), map[ProfileID]*boundaries{}
	for _, id := range s.order {
		n := s.nodes[id].profile
		s.reachable[id] = s.locationsOf(n, n.all)
		if n.HasResidency() {
			s.boundaries[id] = s.boundariesOf(n)
		} else if len(n.Endpoints) == 1 {
			if child := s.nestedProfile(n, 0); child != nil && s.boundaries[child.id] != nil {
				s.boundaries[id] = s.boundaries[child.id]
			}
		}
	}
}

// locationsOf returns the sorted locations of the given endpoints, including those in nested
// profiles.
// An endpoint's endpointLocation counts too, although it does not tie the endpoint to that location.
func (s *Structure) locationsOf(n *profileNode, endpoints []uint8) (out []LocationName) {
	for _, e := range endpoints {
		at := n.Endpoints[e].Home()
		if child := s.nestedProfile(n, e); child != nil {
			out = append(out, s.reachable[child.id]...)
		} else {
			at = cmp.Or(at, n.Endpoints[e].Location)
		}
		if at != "" {
			out = append(out, at)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (s *Structure) boundariesOf(n *profileNode) *boundaries {
	out := &boundaries{profile: n, byLocation: map[LocationName]*Boundary{}}
	for i := range n.territories {
		t := &n.territories[i]
		out.byTerritory = append(out.byTerritory, Boundary{n.id, t.code, s.locationsOf(n, t.members), t})
	}
	smallestFirst := func(a, b Boundary) int { return len(a.Locations) - len(b.Locations) }
	for _, b := range slices.SortedStableFunc(slices.Values(out.byTerritory), smallestFirst) {
		for _, l := range b.Locations {
			if common := out.byLocation[l]; common != nil {
				common.Locations = slices.DeleteFunc(common.Locations, func(o LocationName) bool { return !b.Allows(o) })
			} else {
				out.byLocation[l] = &Boundary{n.id, b.Code, slices.Clone(b.Locations), b.territory}
			}
		}
	}
	out.byTerritory = append(out.byTerritory, Boundary{Profile: n.id})
	return out
}

// StaysWithin reports whether resolving a profile's DNS name always yields a location that b
// allows, even after a failover. gateway is the location that sends the query. The query must use
// the client subnet that ResidentClient returns.
func (s *Structure) StaysWithin(b *Boundary, profile ProfileID, gateway LocationName) bool {
	reach := s.reachable[profile]
	if all := s.boundaries[profile]; all != nil && all.byLocation[gateway] != nil {
		reach = all.byTerritory[all.profile.territoryAt[all.byLocation[gateway].Code]].Locations
	}
	return !slices.ContainsFunc(reach, func(l LocationName) bool { return !b.Allows(l) })
}

// ResidentClient returns the EDNS client subnet that a gateway should send when it resolves a
// profile's name. The subnet keeps the answer inside the smallest data residency boundary that
// contains the gateway's location.
//
// usual is the subnet that the gateway would normally send. If it is not suitable, ResidentClient
// searches all known client networks for one that is. ok is false if it finds none.
func (s *Structure) ResidentClient(profile ProfileID, usual netip.Prefix, gateway LocationName) (_ netip.Prefix, ok bool) {
	all := s.boundaries[profile]
	if all == nil || all.byLocation[gateway] == nil {
		return usual, true
	}
	want := all.profile.territoryAt[all.byLocation[gateway].Code]
	if usual.IsValid() && all.profile.territoryOf(s.chainAt(s.clients.Find(usual.Addr()))) == want {
		return usual, true
	}
	for b := range BlockID(s.clients.Len()) {
		if chain := s.chainAt(b); chain[0] != World && all.profile.territoryOf(chain) == want {
			return s.clients.Prefix(b), true
		}
	}
	return usual, false
}

// Closed reports whether all endpoints inside the data residency boundary b are disabled.
func (s *Snapshot) Closed(b *Boundary) bool {
	if b == nil || b.territory == nil {
		return false
	}
	return !slices.ContainsFunc(b.territory.members, func(e uint8) bool {
		state, child := &s.profile[b.Profile].endpoints[e], s.nestedProfile(s.nodes[b.Profile].profile, e)
		return state.tier != TierOff || state.status == Stopped && (child == nil || s.profile[child.id].missingAddress)
	})
}

// BestWithin returns the location of the healthiest endpoint in a residency boundary, even if that
// endpoint is down or in a drill. The first endpoint wins a tie. The result is "" if all endpoints
// are disabled.
func (s *Snapshot) BestWithin(b *Boundary) (best LocationName) {
	if b.territory == nil {
		return ""
	}
	top := TierOff
	for _, l := range s.leaves(s.nodes[b.Profile].profile, b.territory.members) {
		if l.tier > top && b.Allows(l.home) {
			best, top = l.home, l.tier
		}
	}
	return best
}
