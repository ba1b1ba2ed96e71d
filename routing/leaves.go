package routing

import (
	"cmp"
	"slices"
)

// leaf is an endpoint that does not point to a nested profile. It includes the location and
// availability that the endpoint inherits from parent profiles.
type leaf struct {
	id EndpointID
	// home is the endpoint's own or inherited location, or empty if it has none.
	home LocationName
	// tier is the worst availability tier among the endpoint and its parent endpoints. It is at
	// most TierDrill if any of them is being drained or is in a drill.
	tier Tier
}

// leaves lists the given endpoints of a profile, replacing nested profiles by their endpoints.
func (s *Snapshot) leaves(root *profileNode, endpoints []uint8) (out []leaf) {
	seen := map[leaf]bool{}
	var visit func(*profileNode, []uint8, leaf)
	visit = func(n *profileNode, endpoints []uint8, parent leaf) {
		for _, e := range endpoints {
			state := &s.profile[n.id].endpoints[e]
			l := leaf{n.first + EndpointID(e), cmp.Or(n.Endpoints[e].Home(), parent.home), min(parent.tier, state.tier)}
			if state.shed > 0 || state.input.InDrill || n.homes[e] != NoLocation && s.locations[n.homes[e]].InDrill {
				l.tier = min(l.tier, TierDrill)
			}
			if child := s.nestedProfile(n, e); child == nil {
				out = append(out, l)
			} else if !seen[l] {
				seen[l] = true
				visit(child, child.all, l)
			}
		}
	}
	visit(root, endpoints, leaf{tier: TierAvailable})
	return out
}

// HomeOf returns the location that the profile's answer id sends clients to, or "" if the answer
// belongs to no location.
func (s *Snapshot) HomeOf(profile ProfileID, id SetID) LocationName {
	set, n := s.set(id), s.nodes[profile].profile
	if set.Location != NoLocation {
		return s.plan.Locations[set.Location].Name
	}
	var best leaf
	for _, l := range s.leaves(n, n.all) {
		if l.home != "" && l.tier > best.tier && slices.Contains(set.Endpoints, l.id) {
			best = l
		}
	}
	return best.home
}

// Chosen lists the endpoints that a profile's answers can lead to, for either address family. It
// replaces nested profiles by their endpoints, and ignores drains and steering. It leaves out
// profiles that confine their clients, because those are not meant to fail over freely.
func (s *Snapshot) Chosen(profile ProfileID) (out []EndpointID) {
	for _, f := range []Family{IPv4, IPv6} {
		seen := map[*profileNode]bool{}
		var visit func(*profileNode)
		visit = func(n *profileNode) {
			if seen[n] = true; n.confinesClients() {
				return
			}
			for _, e := range s.chosenOf(n, f) {
				if child := s.nestedProfile(n, e); child == nil {
					out = append(out, n.first+EndpointID(e))
				} else if !seen[child] {
					visit(child)
				}
			}
		}
		visit(s.nodes[profile].profile)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// chosenOf returns the indexes of the endpoints of n that some client gets.
func (s *Snapshot) chosenOf(n *profileNode, f Family) []uint8 {
	c := s.chooserAt(n, f, Slots)
	switch top := c.topTier(); {
	case top == TierOff:
		return nil
	case n.Method == Priority:
		return c.inTier(top, n.order)[:1]
	}
	return c.candidates()
}
