package routing

import "slices"

// MayStandIn reports whether a location may receive all clients that DNS sends to another one. It may
// not if data residency or a strict mapping keeps some of those clients out of it.
func (s *Structure) MayStandIn(substitute, original LocationName) bool {
	for _, id := range s.order {
		n := s.nodes[id].profile
		if !n.ConfinesByGeography() {
			continue
		}
		for _, area := range n.confinedAreas() {
			if s.leadsTo(n, area, original) && !s.leadsTo(n, area, substitute) {
				return false
			}
		}
	}
	return true
}

// confinedAreas lists the sets of endpoints that a client can be confined to.
func (n *profileNode) confinedAreas() (out [][]uint8) {
	if n.HasResidency() {
		for i := range n.territories {
			out = append(out, n.territories[i].members)
		}
		return out
	}
	for _, e := range n.all {
		out = append(out, []uint8{e})
	}
	return out
}

// leadsTo reports whether one of the endpoints, or a profile nested in it, belongs to a location.
func (s *Structure) leadsTo(n *profileNode, endpoints []uint8, location LocationName) bool {
	return slices.ContainsFunc(endpoints, func(e uint8) bool {
		child := s.nestedProfile(n, e)
		return n.Endpoints[e].Home() == location || child != nil && s.leadsTo(child, child.all, location)
	})
}
