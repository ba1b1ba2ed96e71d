package routing

import (
	"cmp"
	"fmt"
	"slices"
)

// weighted chooses by weight among the endpoints in the best availability tier. It hashes the
// client subnet, so that a client keeps its endpoint. Without a client subnet, it chooses at
// random.
func (c *chooser) weighted(k *queryKey, t *Step) option {
	candidates := c.candidates()
	for e, w := range c.slots.weight {
		t.remark(uint8(e), "weight %d%s", w, c.explainCapacity(e))
	}
	if len(candidates) == 1 {
		t.choose(candidates[0], "the only candidate")
		return c.option(candidates[0])
	}
	if k.hasSubnet {
		slot, mask := k.slot(c.n.seed, saltSlot), maskOf(candidates)
		e := c.slots.pick(slot, &mask)
		t.choose(e, "owns the client's hash slot (%d of %d)", slot, Slots)
		return c.option(e)
	}
	cum := c.cumulativeWeights(candidates)
	i := weightAt(cum, k.hash(c.n.seed, saltSlot))
	t.choose(candidates[i], "picked at random with weight %d of %d", c.slots.weight[candidates[i]], cum[len(cum)-1])
	return c.option(candidates[i])
}

// cumulativeWeights returns the running totals of the candidates' weights.
func (c *chooser) cumulativeWeights(candidates []uint8) []uint32 {
	cum, sum := make([]uint32, len(candidates)), uint32(0)
	for i, e := range candidates {
		sum += uint32(c.slots.weight[e])
		cum[i] = sum
	}
	return cum
}

// weightAt maps a uniform random number to an index in the cumulative weights.
func weightAt(cum []uint32, word uint64) int {
	point := uint32(reduceRange(word, int(cum[len(cum)-1])))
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

func (*publisher) weightedTable(c *chooser) *lookupTable {
	candidates := c.candidates()
	if len(candidates) == 1 {
		return fixedTable(c.option(candidates[0]))
	}
	p := &lookupTable{kind: tableWeighted, options: make([]option, 0, len(c.n.all))}
	p.weights = &weights{c.slots, maskOf(candidates), c.cumulativeWeights(candidates), candidates}
	for _, e := range c.n.all {
		p.options = append(p.options, c.option(e))
	}
	return p
}

// explainCapacity returns trace text that shows how the weight of endpoint e follows from its
// number of gateways. It returns "" if the weight does not depend on capacity.
func (c *chooser) explainCapacity(e int) string {
	endpoint := &c.n.Endpoints[e]
	if !c.n.ByCapacity || endpoint.Target.Kind != TargetLocation {
		return ""
	}
	text := fmt.Sprintf(": %d × %.4g gateways", weightOf(endpoint), float64(c.snapshot.unitsOf(c.n, e))/WarmupSteps)
	if endpoint.Unit > 1 {
		text += fmt.Sprintf(" × %d", endpoint.Unit)
	}
	return text
}

// unitsOf returns the capacity of endpoint e. Each gateway adds WarmupSteps, or less while it warms
// up. An endpoint that does not point to a location counts as one gateway.
func (s *Snapshot) unitsOf(n *profileNode, e int) int {
	if n.Endpoints[e].Target.Kind != TargetLocation {
		return WarmupSteps
	}
	return cmp.Or(s.locations[n.targetLocations[e]].Units, WarmupSteps)
}

// slotsOf returns the table that divides clients among the endpoints of a Weighted profile, or nil
// for other methods. If n.ByCapacity is set, the weights depend on the current number of gateways.
func (p *publisher) slotsOf(n *profileNode) *slotTable {
	if n.slots == nil || !n.ByCapacity {
		return n.slots
	}
	endpoints := p.next.capacityWeights(n)
	if p.prev != nil && p.prev.profile[n.id].slots.hasWeights(endpoints) {
		return p.prev.profile[n.id].slots
	}
	return p.slotTables.get(endpoints)
}

// capacityWeights returns a copy of n's endpoints with their weights multiplied by capacity, and
// scaled so that the largest is MaxWeight. Each endpoint gets at least 2/Slots of the clients,
// because a location without traffic would never scale out.
func (s *Snapshot) capacityWeights(n *profileNode) []Endpoint {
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

func (n *profileNode) prepareSlots(tables slotTables) { n.slots = tables.get(n.Endpoints) }
