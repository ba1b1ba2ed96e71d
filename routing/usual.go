package routing

import "slices"

// A client's usual endpoint is the one that it gets when all endpoints are in service. A client that gets another
// one is displaced. Automatic steering moves displaced clients first (see Steered.Spared), because they have already
// lost their sessions and their nearest location.

// UsualLocation returns the location of the client's usual endpoint. It returns NoLocation if the routing method
// ranks several endpoints equally for the client. Of several nested profiles, it uses the one that the client gets.
// A nested profile that spans several locations therefore cannot tell which clients its parent has displaced.
func (s *Snapshot) UsualLocation(q *Query) LocationID {
	k := s.steeringKey(q)
	if k.addr.Is6() {
		k.family = IPv6
	}
	n := s.nodes[q.Profile].profile
	for child := s.nestedChoice(n, &k); child != nil; child = s.nestedChoice(n, &k) {
		n = child
	}
	if e, ok := s.usualEndpoint(n, &k); ok {
		return n.homes[e]
	}
	return NoLocation
}

// nestedChoice returns the profile that the client gets from n, unless that belongs to one location. It may be nil.
func (s *Snapshot) nestedChoice(n *profileNode, k *queryKey) *profileNode {
	spans := func(e uint8) bool { return n.homes[e] == NoLocation && s.nestedProfile(n, e) != nil }
	if !slices.ContainsFunc(n.all, spans) {
		return nil
	}
	if order, _ := s.failoverOrder(n, k, NoLocation); len(order) > 0 && spans(order[0]) {
		return s.nestedProfile(n, order[0])
	}
	return nil
}

// usualEndpoint returns the index of the client's usual endpoint, if it has one.
// The clients of a Weighted profile have none unless their queries carry a client subnet.
func (s *Snapshot) usualEndpoint(n *profileNode, k *queryKey) (_ uint8, ok bool) {
	if !n.Steerable() || n.Method == Weighted && !k.hasSubnet {
		return 0, false
	}
	c := s.usualChooser(n, k.family, func(e uint8) Choice { return Choice(e) })
	if c.topTier() == TierOff {
		return 0, false
	}
	o := n.algorithm.answer(&c, k, nil)
	return uint8(o.choice), o.isEndpoint()
}

// usualChooser returns a chooser for which all endpoints are in service. It gives choiceOf(e) for endpoint e.
func (s *Snapshot) usualChooser(n *profileNode, f Family, choiceOf func(e uint8) Choice) chooser {
	st := s.profile[n.id]
	c := chooser{family: f, snapshot: s, n: n, endpoints: slices.Clone(st.endpoints), slots: st.slots}
	for i := range c.endpoints {
		e := &c.endpoints[i]
		e.tier, e.choice, e.explorable = TierAvailable, choiceOf(uint8(i)), false
		if e.skipped[f] {
			e.tier = TierOff
		}
	}
	return c
}

// isEndpoint reports whether o is one endpoint, rather than a group of them or no answer.
func (o option) isEndpoint() bool {
	if id, isNode := o.choice.node(); isNode {
		_, isGroup := id.group()
		return !isGroup
	}
	return o.choice != noChoice
}

// spares reports whether endpoint e keeps its usual clients in a hash slot, but turns the others away.
func (c *chooser) spares(e uint8, slot uint16) bool {
	st := &c.snapshot.profile[c.n.id].endpoints[e]
	steered := c.endpoints[e].tier == TierSteered && st.tiers[c.family] == TierAvailable
	return steered && slot >= st.steered-st.spared
}

// spare makes the client's usual endpoint available again if it turns away only displaced clients.
func (c *chooser) spare(k *queryKey, slot uint16) {
	if !c.sparesAny(slot) {
		return
	}
	if usual, ok := c.snapshot.usualEndpoint(c.n, k); ok && c.spares(usual, slot) {
		c.endpoints[usual].tier = TierAvailable
		for e := range c.endpoints {
			c.endpoints[e].explorable = false
		}
	}
}

func (c *chooser) sparesAny(slot uint16) bool {
	return slices.ContainsFunc(c.n.all, func(e uint8) bool { return c.spares(e, slot) })
}

// sparingTable puts a table in front of others, which gives spared clients their usual endpoint. It is the
// precomputed form of spare.
func (p *publisher) sparingTable(c *chooser, slot uint16, others *lookupTable) *lookupTable {
	usual := p.next.usualChooser(c.n, c.family, func(e uint8) Choice {
		if c.spares(e, slot) {
			return c.endpoints[e].choice
		}
		return noChoice
	})
	parts := []*lookupTable{c.n.algorithm.table(p, &usual), others}
	return &lookupTable{kind: tableSparing, split: &split{parts: parts}}
}

// sparingPart returns the part of a tableSparing that applies to k, and the scope of that choice.
func (s *Snapshot) sparingPart(at nodeID, p *lookupTable, k *queryKey) (part *lookupTable, scope uint8) {
	usual, others := p.split.parts[0], p.split.parts[1]
	if s.nodes[at].profile.Method == Weighted && !k.hasSubnet {
		return others, 0
	}
	o, scope := s.step(at, usual, k)
	if o.isEndpoint() {
		return usual, scope
	}
	return others, scope
}
