package routing

import (
	"cmp"
	"fmt"
	"slices"
)

// weighted answers the first preference of the client's slot among the
// candidates or, if there is no client subnet, draws by weight.
func (c *contest) weighted(k *key, t *Step) option {
	candidates := c.candidates()
	for e, w := range c.slots.weight {
		t.remark(uint8(e), "weight %d%s", w, c.capacity(e))
	}
	if len(candidates) == 1 {
		t.choose(candidates[0], "the only candidate")
		return c.option(candidates[0])
	}
	if k.subnet {
		slot, mask := k.slot(c.n.seed, saltSlot), maskOf(candidates)
		e := c.slots.pick(slot, &mask)
		t.choose(e, "owns the client's hash slot (%d of %d)", slot, Slots)
		return c.option(e)
	}
	cum := c.cumulate(candidates)
	i := weightAt(cum, k.deal(c.n.seed, saltSlot))
	t.choose(candidates[i], "picked at random with weight %d of %d", c.slots.weight[candidates[i]], cum[len(cum)-1])
	return c.option(candidates[i])
}

// cumulate returns the sums of the candidates' weights.
func (c *contest) cumulate(candidates []uint8) []uint32 {
	cum, sum := make([]uint32, len(candidates)), uint32(0)
	for i, e := range candidates {
		sum += uint32(c.slots.weight[e])
		cum[i] = sum
	}
	return cum
}

// weightAt returns the place in cum that a uniform word falls on.
func weightAt(cum []uint32, word uint64) int {
	point := uint32(below(word, int(cum[len(cum)-1])))
	lo, hi := 0, len(cum)-1
	for lo < hi {
		if mid := (lo + hi) / 2; cum[mid] <= point {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo
}

func (*publisher) weightedPick(c *contest) *pick {
	candidates := c.candidates()
	if len(candidates) == 1 {
		return fixedPick(c.option(candidates[0]))
	}
	p := &pick{kind: pickWeighted, options: make([]option, 0, len(c.n.everyone))}
	p.weights = &weights{c.slots, maskOf(candidates), c.cumulate(candidates), candidates}
	for _, e := range c.n.everyone {
		p.options = append(p.options, c.option(e))
	}
	return p
}

// capacity explains the weight of an endpoint that is a location, if it follows
// from the number of gateways.
func (c *contest) capacity(e int) string {
	of := &c.n.Endpoints[e]
	if !c.n.ByCapacity || of.Target.Kind != TargetLocation {
		return ""
	}
	text := fmt.Sprintf(": %d × %.4g gateways", weightOf(of), float64(c.snapshot.unitsOf(c.n, e))/WarmupSteps)
	if of.Unit > 1 {
		text += fmt.Sprintf(" × %d", of.Unit)
	}
	return text
}

// unitsOf returns the gateways of endpoint e that count, in WarmupSteps of one;
// an endpoint that is no location counts as one.
func (s *Snapshot) unitsOf(n *profileNode, e int) int {
	if n.Endpoints[e].Target.Kind != TargetLocation {
		return WarmupSteps
	}
	return cmp.Or(s.locations[n.stands[e]].Units, WarmupSteps)
}

// slotsOf returns the slots in force: those of the plan's weights, or of weights
// multiplied by capacity.
func (p *publisher) slotsOf(n *profileNode) *slotTable {
	if n.slots == nil || !n.ByCapacity {
		return n.slots
	}
	endpoints := p.next.weighed(n)
	if p.prev != nil && p.prev.profile[n.id].slots.weighs(endpoints) {
		return p.prev.profile[n.id].slots
	}
	return p.tables.of(endpoints)
}

// weighed returns the endpoints of n with weights by capacity. The greatest is
// MaxWeight and the others are in proportion to it, but have two slots at least:
// a location that no client is sent to would seem to need no more gateways.
func (s *Snapshot) weighed(n *profileNode) []Endpoint {
	out := slices.Clone(n.Endpoints)
	product, greatest, total := make([]uint64, len(out)), uint64(1), 0
	for e := range out {
		product[e] = uint64(weightOf(&out[e])) * uint64(max(1, out[e].Unit)) * uint64(s.unitsOf(n, e))
		greatest = max(greatest, product[e])
	}
	for e := range out {
		out[e].Weight = int((product[e]*MaxWeight + greatest/2) / greatest)
		total += out[e].Weight
	}
	for e := range out {
		out[e].Weight = max(out[e].Weight, 1+2*total/Slots)
	}
	return out
}

func (n *profileNode) prepareSlots(tables slotTables) { n.slots = tables.of(n.Endpoints) }
