package routing

import (
	"net/netip"
	"slices"
)

// Alternatives lists the healthy, enabled locations for a client in failover order, starting with
// the one that DNS currently returns. Locations without the client's address family come last,
// because the client can reach them only if another gateway relays its requests.
//
// from is the location that received the request, or NoLocation. The result includes only locations
// that data residency allows (see Boundary). A strict Geographic profile further limits the result
// to the endpoint that contains the receiving location. It does not select that endpoint by the
// client's address, because DNS may have routed by the resolver's address.
func (s *Snapshot) Alternatives(profile ProfileID, client netip.Addr, from LocationID) []LocationID {
	k := s.keyOf(client)
	return s.alternatives(profile, &k, from)
}

// LastResorts is like Alternatives, but includes the locations that are down, after the others.
func (s *Snapshot) LastResorts(profile ProfileID, client netip.Addr, from LocationID) []LocationID {
	k := s.keyOf(client)
	k.anyHealth = true
	return s.alternatives(profile, &k, from)
}

func (s *Snapshot) keyOf(client netip.Addr) queryKey {
	return queryKey{class: s.clients.Class(s.clients.Find(client)), addr: client, hasSubnet: true, block: blockOf(client)}
}

func (s *Snapshot) alternatives(profile ProfileID, k *queryKey, from LocationID) []LocationID {
	families := [...]Family{IPv4, IPv6}
	if k.addr.Is6() {
		slices.Reverse(families[:])
	}
	var out []LocationID
	for _, k.family = range families {
		out, _ = s.appendAlternatives(out, s.nodes[profile].profile, k, from, NoLocation)
	}
	b := s.boundaryFrom(profile, k.addr, from)
	return slices.DeleteFunc(out, func(l LocationID) bool { return !b.Allows(s.plan.Locations[l].Name) })
}

// boundaryFrom is like Boundary, but takes the receiving location as an ID, which may be
// NoLocation.
func (s *Structure) boundaryFrom(profile ProfileID, client netip.Addr, from LocationID) *Boundary {
	if from == NoLocation {
		return s.Boundary(profile, client, "")
	}
	return s.Boundary(profile, client, s.plan.Locations[from].Name)
}

// appendAlternatives appends the healthy locations of profile n to out in failover order. from is
// the location that received the request, and home is the default location for endpoints that have
// none. exhausted is true if failover may continue with the parent profile's next endpoint. An endpoint
// with both a target and a location stands for the gateways of that location.
func (s *Snapshot) appendAlternatives(out []LocationID, n *profileNode, k *queryKey, from, home LocationID) (_ []LocationID, exhausted bool) {
	order, exhausted := s.failoverOrder(n, k, from)
	if k.steering && !n.Steerable() && len(order) > 1 {
		order, exhausted = order[:1], false
	}
	for _, e := range order {
		if n.Method == Geographic && n.Strict && !s.leadsTo(n, from, e) && s.leadsTo(n, from, n.all...) {
			return out, false
		}
		l := n.homes[e]
		if l == NoLocation {
			l = home
		}
		if child := s.nestedProfile(n, e); child != nil {
			var more bool
			if out, more = s.appendAlternatives(out, child, k, from, l); !more {
				return out, false
			}
		} else if l != NoLocation && s.locations[l].Switch == On && !slices.Contains(out, l) {
			out = append(out, l)
		}
	}
	return out, exhausted
}

// failoverOrder returns the indexes of n's healthy, enabled endpoints in the order in which a
// client would fail over to them. exhausted is false if a healthy endpoint remains that the routing
// method does not allow for this client.
func (s *Snapshot) failoverOrder(n *profileNode, k *queryKey, from LocationID) (order []uint8, exhausted bool) {
	// MultiValue returns several addresses at a time, so it has no failover order.
	if n.Method == MultiValue {
		return nil, true
	}
	c := s.chooserFor(n, k)
	if n.HasResidency() {
		c.territory = s.boundaryFrom(n.id, k.addr, from).territory
	}
	c.endpoints = slices.Clone(c.endpoints)
	for e := range c.endpoints {
		// Replace the endpoint's answer with its index, so that the result of the routing method
		// shows which endpoint was chosen.
		c.endpoints[e].choice = Choice(e)
		c.endpoints[e].tier = k.failoverTier(c.endpoints[e].tier)
	}
	for c.topTier() > TierDegraded {
		choice := n.algorithm.answer(&c, k, nil).choice
		if id, isNode := choice.node(); isNode {
			group, _ := id.group()
			choice = c.spread(n.groups[group], k, nil).choice
		}
		if choice == noChoice || c.endpoints[choice].tier <= TierDegraded {
			return order, false
		}
		if c.endpoints[choice].status != Disabled && (!k.steering || c.endpoints[choice].tier == TierAvailable) {
			order = append(order, uint8(choice))
		}
		c.endpoints[choice].tier = TierDegraded
	}
	return order, true
}

// failoverTier returns the tier at which failoverOrder ranks an endpoint.
func (k *queryKey) failoverTier(t Tier) Tier {
	switch {
	case k.steering && t == TierSteered:
		return TierAvailable
	case t.isDown() && k.anyHealth:
		return TierDrill
	case t.isDown():
		return TierDegraded
	}
	return t
}

// nestedProfile returns the profile that endpoint e refers to, or nil.
func (s *Structure) nestedProfile(n *profileNode, e uint8) *profileNode {
	if id, isNode := n.static[e].node(); isNode {
		return s.nodes[id].profile
	}
	return nil
}

// leadsTo reports whether any of the given endpoints of n belongs to location l, either directly or
// through a nested profile.
func (s *Snapshot) leadsTo(n *profileNode, l LocationID, endpoints ...uint8) bool {
	return l != NoLocation && slices.ContainsFunc(endpoints, func(e uint8) bool {
		child := s.nestedProfile(n, e)
		return n.homes[e] == l || child != nil && s.leadsTo(child, l, child.all...)
	})
}
