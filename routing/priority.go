package routing

import "slices"

// priority answers the candidate with the lowest number; equals share.
func (c *contest) priority(_ *key, t *Step) option {
	for e := range c.n.Endpoints {
		if t == nil {
			break
		}
		t.remark(uint8(e), "priority %d", c.n.Endpoints[e].Priority)
	}
	top := c.top()
	i := slices.IndexFunc(c.n.order, func(e uint8) bool { return c.endpoints[e].tier == top })
	best := c.n.order[i]
	t.choose(best, "the candidate with the lowest priority number")
	return c.equal(c.n.peers[best], top)
}

func (p *publisher) priorityPick(c *contest) *pick { return fixedPick(c.priority(nil, nil)) }

// prepareOrder sorts the endpoints of a Priority profile. Endpoints without a
// priority come after all others, in list order, as Azure's order of creation.
func (n *profileNode) prepareOrder(slotTables) {
	next := MaxPriority
	for i := range n.Endpoints {
		if n.Endpoints[i].Priority == 0 {
			next++
			n.Endpoints[i].Priority = next
		}
	}
	number := func(e uint8) int { return n.Endpoints[e].Priority }
	n.order = slices.Clone(n.everyone)
	slices.SortStableFunc(n.order, func(a, b uint8) int { return number(a) - number(b) })
	n.setPeers(number)
}

// sameNumbers lists the endpoints of each priority.
func (n *profileNode) sameNumbers([][]LocationID) [][]uint8 { return slices.Clone(n.peers) }
