package routing

import "cmp"

// defaultMaxReturn is Azure's.
const defaultMaxReturn = 2

// multiValue answers up to MaxReturn consecutive candidates of the question's
// family from a drawn start of a fixed shuffled ring.
func (c *contest) multiValue(k *key, t *Step) option {
	r, tiers := c.rings()
	f := r.family(k.family)
	n := r.ring[f].answers(r.size)
	start := below(mix(k.draw^c.n.seed^saltRing), n)
	set := r.set(f, start)
	for _, e := range set.Endpoints {
		t.choose(uint8(e-c.n.first), "among the endpoints returned in rotation, starting at position %d", start+1)
	}
	return option{Choice(c.snapshot.dynamic.byKey[set.key()]), reasonOf(tiers[f])}
}

// rings returns the rings of both families and their tiers: each family fails
// over on its own.
func (c *contest) rings() (r rings, tiers [2]Tier) {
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
		if tiers[f] = c.top(members[f]...); tiers[f] == TierOff {
			continue
		}
		var ms []member
		for _, e := range c.at(tiers[f], members[f]) {
			ms = append(ms, member{addr: c.n.Endpoints[e].Target.Addr, endpoint: c.n.first + EndpointID(e), hash: mix(c.n.hashes[e] ^ c.n.seed)})
		}
		r.ring[f] = newRing(ms)
	}
	return r, tiers
}

func (p *publisher) multiValuePick(c *contest) *pick {
	r, tiers := c.rings()
	w := &windows{}
	for f := range w.ids {
		w.ids[f] = r.intern(&p.next.dynamic, Family(f))
		w.reason[f] = reasonOf(tiers[f])
	}
	return &pick{kind: pickRing, windows: w}
}

func (c *checker) multiValue(p *Profile) {
	c.within(p, nil, "maxReturn", p.MaxReturn, 0, MaxReturn)
	for i := range p.Endpoints {
		e := &p.Endpoints[i]
		if e.Target.Kind != TargetAddress {
			c.add(p, e, "target", e.Target.display(), "must be an IPv4 or IPv6 address in a MultiValue profile")
		}
	}
}
