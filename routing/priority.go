package routing

import "slices"

// priority chooses the endpoint with the lowest priority number among those in the best
// availability tier. If several have that number, clients are spread evenly over them.
func (c *chooser) priority(_ *queryKey, t *Step) option {
	for e := range c.n.Endpoints {
		if t == nil {
			break
		}
		t.remark(uint8(e), "priority %d", c.n.Endpoints[e].Priority)
	}
	if c.endpoints[0].input.Role == NoMajority {
		t.note("this node is out of contact with too many locations, so it cannot know which one is active")
		return option{noChoice, ReasonNoMajority}
	}
	top := c.topTier()
	if top == TierOff { // the active location has no address of this family
		return option{noChoice, ReasonNoMatch}
	}
	i := slices.IndexFunc(c.n.order, func(e uint8) bool { return c.endpoints[e].tier == top })
	best := c.n.order[i]
	t.choose(best, "the candidate with the lowest priority number")
	return c.groupOption(c.n.peers[best], top)
}

func (p *publisher) priorityTable(c *chooser) *lookupTable { return fixedTable(c.priority(nil, nil)) }

// prepareOrder sorts the endpoints by priority. Endpoints without a priority come last, in list
// order. This matches Azure, which ranks them in the order in which they were created.
func (n *profileNode) prepareOrder(slotTables) {
	next := MaxPriority
	for i := range n.Endpoints {
		if n.Endpoints[i].Priority == 0 {
			next++
			n.Endpoints[i].Priority = next
		}
	}
	number := func(e uint8) int { return n.Endpoints[e].Priority }
	n.order = slices.Clone(n.all)
	slices.SortStableFunc(n.order, func(a, b uint8) int { return number(a) - number(b) })
	n.setPeers(number)
}

// priorityGroups returns the sets of endpoints that have the same priority.
func (n *profileNode) priorityGroups([][]LocationID) [][]uint8 { return slices.Clone(n.peers) }
