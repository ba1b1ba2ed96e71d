package routing

import "cmp"

// defaultMaxReturn is the default number of endpoints in a MultiValue answer, as in Azure.
const defaultMaxReturn = 2

// multiValue returns up to MaxReturn endpoints of the queried address family. It takes consecutive
// entries from a circular list of the healthiest endpoints, starting at a random position.
func (c *chooser) multiValue(k *queryKey, t *Step) option {
	r, tiers := c.rings()
	f := r.family(k.family)
	n := r.ring[f].answers(r.size)
	start := reduceRange(Mix(k.draw^c.n.seed^saltRing), n)
	set := r.set(f, start)
	for _, e := range set.Endpoints {
		t.choose(uint8(e-c.n.first), "among the endpoints returned in rotation, starting at position %d", start+1)
	}
	return option{Choice(c.snapshot.dynamic.byKey[set.key()]), reasonOf(tiers[f])}
}

// rings returns a circular list of the healthiest endpoints for each address family, and the tier
// of each list. The families fail over independently.
func (c *chooser) rings() (r rings, tiers [2]Tier) {
	r = rings{size: cmp.Or(c.n.MaxReturn, defaultMaxReturn), location: NoLocation}
	var members [2][]uint8
	for i := range c.n.Endpoints {
		f := familyOf(c.n.Endpoints[i].Target.Addr)
		members[f] = append(members[f], uint8(i))
	}
	for f := range members {
		if len(members[f]) == 0 {
			continue
		}
		if tiers[f] = c.topTier(members[f]...); tiers[f] == TierOff {
			continue
		}
		var ms []member
		for _, e := range c.inTier(tiers[f], members[f]) {
			ms = append(ms, member{addr: c.n.Endpoints[e].Target.Addr, endpoint: c.n.first + EndpointID(e), hash: Mix(c.n.hashes[e] ^ c.n.seed)})
		}
		r.ring[f] = newRing(ms)
	}
	return r, tiers
}

func (p *publisher) multiValueTable(c *chooser) *lookupTable {
	r, tiers := c.rings()
	w := &windows{}
	for f := range w.ids {
		w.ids[f] = r.intern(&p.next.dynamic, Family(f))
		w.reason[f] = reasonOf(tiers[f])
	}
	return &lookupTable{kind: tableRing, windows: w}
}

// multiValue validates a MultiValue profile. Its endpoints must be IP addresses, so it supports neither
// host names, even flattened ones, nor locations or nested profiles.
func (c *checker) multiValue(p *Profile) {
	c.inRange(p, nil, "maxReturn", p.MaxReturn, 0, MaxReturn)
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if e.Target.Kind != TargetAddress {
			c.add(p, e, "target", e.Target.display(), "must be an IPv4 or IPv6 address in a MultiValue profile")
		}
	}
}
