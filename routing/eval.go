package routing

import "slices"

// eval makes the routing choice of the profile or gateway set id, without using the precomputed
// lookup tables. For a profile, it normally applies the routing method. If members is not nil, it
// instead chooses among those equally ranked endpoints. It records its reasons in t, which may be
// nil.
//
// Explain uses eval, and tests check that Decide agrees with it.
func (s *Snapshot) eval(id nodeID, members []uint8, k *queryKey, t *Step) option {
	n := s.nodes[id].profile
	if n == nil {
		return s.evalGatewaySet(id, k, t)
	}
	c := s.chooserFor(n, k)
	switch {
	case members != nil:
		return c.spread(members, k, t)
	case c.topTier() == TierOff:
		o := s.emptyAnswer(n)
		t.note("no endpoint can be returned (%s)", o.reason)
		return o
	}
	return n.algorithm.answer(&c, k, t)
}

// evalGatewaySet picks one of a gateway set's answers at random.
func (s *Snapshot) evalGatewaySet(id nodeID, k *queryKey, t *Step) option {
	st := s.gatewaySetAt(id)
	f := st.rings.family(k.family)
	n := st.rings.ring[f].answers(st.rings.size)
	if n == 0 {
		return off()
	}
	i := reduceRange(Mix(k.draw^s.nodes[id].gatewaySet.seed^saltRing), n)
	t.note("picked answer %d of %d at random", i+1, n)
	for _, m := range st.rings.ring[f] {
		if m.warmup > 0 {
			t.note("%s is warming up and appears in %d/%d of the answers", m.label(), m.warmup, WarmupSteps)
		}
	}
	set := st.rings.set(f, i)
	return option{Choice(s.dynamic.byKey[set.key()]), ReasonAvailable}
}

// chooser applies a routing method to the endpoints of one profile. It sees the endpoints as one
// client does. For example, a partly drained endpoint has a lower Tier only if this client is in
// the drained share.
type chooser struct {
	family    Family
	snapshot  *Snapshot
	n         *profileNode
	endpoints []endpointState
	// slots assigns clients to endpoints by weight. It is set only for the Weighted method.
	slots *slotTable
	// territory, if not nil, is the data residency area to use instead of the client's own.
	territory *territory
}

// chooserFor returns a chooser that selects among the endpoints of profile n for query k. An
// endpoint that is drained for this client is lowered to TierDrill, so it is used only as a last
// resort.
func (s *Snapshot) chooserFor(n *profileNode, k *queryKey) chooser {
	slot := k.shedSlot(n.seed, s.profile[n.id].sticky())
	c := s.chooserAt(n, k.family, slot)
	c.spare(k, slot)
	return c
}

func (s *Snapshot) chooserAt(n *profileNode, f Family, slot uint16) chooser {
	c := chooser{family: f, snapshot: s, n: n, endpoints: s.profile[n.id].endpoints, slots: s.profile[n.id].slots}
	copied, open := false, slices.ContainsFunc(c.endpoints, endpointState.failsOpen)
	for i := range c.endpoints {
		var tier Tier
		switch e := &c.endpoints[i]; {
		// Strict Geographic profiles check the address family later, in mappedOption.
		case e.locationDown && !open, e.skipped[f] && (n.Method != Geographic || !n.Strict):
			tier = TierOff
		case open && e.failsOpen():
			tier = TierDegraded
		case e.tiers[f] != e.tier:
			tier = e.tiers[f]
		case slot < e.shed && e.tier == TierAvailable:
			tier = TierDrill
		case slot < e.steered && e.tier == TierAvailable:
			tier = TierSteered
		default:
			continue
		}
		if !copied {
			c.endpoints, copied = slices.Clone(c.endpoints), true
		}
		c.endpoints[i].tier = tier
	}
	return c
}

// topTier returns the best availability tier among the endpoints whose indexes are in members. If
// members is empty, it considers all endpoints.
func (c *chooser) topTier(members ...uint8) Tier {
	top := TierOff
	if len(members) == 0 {
		for i := range c.endpoints {
			top = max(top, c.endpoints[i].tier)
		}
	}
	for _, e := range members {
		top = max(top, c.endpoints[e].tier)
	}
	return top
}

// inTier filters the endpoint indexes in members, keeping those in the given availability tier.
func (c *chooser) inTier(tier Tier, members []uint8) []uint8 {
	out := make([]uint8, 0, len(members))
	for _, e := range members {
		if c.endpoints[e].tier == tier {
			out = append(out, e)
		}
	}
	return out
}

// candidates returns the indexes of the endpoints that the routing method may choose, which are
// those in the best availability tier.
func (c *chooser) candidates() []uint8 { return c.inTier(c.topTier(), c.n.all) }

// option returns the result of choosing endpoint e.
func (c *chooser) option(e uint8) option {
	return option{c.endpoints[e].choice, reasonOf(c.endpoints[e].tier)}
}

// groupOption returns the routing result for the equally ranked endpoints in members. If only one
// of them is in the given availability tier, it is chosen directly. Otherwise the result refers to
// the whole group, and a further lookup picks one endpoint.
func (c *chooser) groupOption(members []uint8, tier Tier) option {
	first, count := uint8(0), 0
	for _, e := range members {
		if c.endpoints[e].tier == tier {
			if count++; count == 1 {
				first = e
			}
		}
	}
	if count == 1 {
		return c.option(first)
	}
	return option{nodeChoice(groupBit | nodeID(c.n.groupOf(members))), reasonOf(tier)}
}

func reasonOf(t Tier) Reason {
	switch t {
	case TierAvailable, TierSteered:
		return ReasonAvailable
	case TierDrill:
		return ReasonDrill
	case tierBroken, TierDegraded, tierFamilyDown, tierImpaired, tierHeld:
		return ReasonFailOpen
	default:
		return ReasonOff
	}
}
