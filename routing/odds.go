package routing

// Chance is a possible answer to a query, and how likely it is.
type Chance struct {
	Set         SetID // NoSet if there is no answer
	Reason      Reason
	Probability float64 // greater than 0 and at most 1
}

// Odds calls yield with every answer that Decide can return for q, and its probability over all
// values of q.Draw. The probabilities are computed from the lookup tables, and add up to 1. An
// answer that is reached by several paths is yielded once for each path.
func (s *Snapshot) Odds(q *Query, yield func(Chance)) {
	var k queryKey
	k.set(q)
	s.locate(&k)
	o := oddsWalker{s, &k, yield}
	at := nodeID(q.Profile)
	share := 0.0
	if s.exploreThreshold != 0 && !q.NoExploration && s.clients.info[k.class].Explores {
		share = min(s.plan.Exploration, 1)
	}
	if share < 1 {
		o.read(at, s.tables[at], slotRange{0, Slots}, Chance{Probability: 1 - share})
	}
	if share > 0 {
		k.explore = true
		o.read(at, s.tables[at], slotRange{0, Slots}, Chance{Probability: share})
	}
}

// oddsWalker visits every path that a decision can take.
type oddsWalker struct {
	*Snapshot
	key   *queryKey
	yield func(Chance)
}

// slotRange is the half-open range of hash slots [from, to).
type slotRange struct{ from, to uint16 }

// read visits every possible result of lookup table p. c holds the probability of reaching p. Only
// clients that hash into the slot range in are considered, because an earlier table may have sent
// the others elsewhere.
func (o *oddsWalker) read(at nodeID, p *lookupTable, in slotRange, c Chance) {
	switch {
	case p.kind == tableByFamily:
		o.read(at, p.split.parts[o.key.family], in, c)
	case p.kind == tableSplit:
		o.split(at, p.split, in, c)
	case p.kind == tableSparing:
		part, _ := o.sparingPart(at, p, o.key)
		o.read(at, part, in, c)
	case p.kind == tableRing:
		o.ring(at, p, in, c)
	case p.kind == tableWeighted && !o.key.hasSubnet:
		before := uint32(0)
		total := float64(p.weights.cumulative[len(p.weights.cumulative)-1])
		for i, sum := range p.weights.cumulative {
			o.follow(at, p.options[p.weights.candidates[i]], in, c, float64(sum-before)/total)
			before = sum
		}
	case p.kind == tableSpread && !o.key.hasSubnet:
		for _, next := range p.options {
			o.follow(at, next, in, c, 1/float64(len(p.options)))
		}
	default:
		next, _ := o.step(at, p, o.key)
		o.follow(at, next, in, c, 1)
	}
}

func (o *oddsWalker) ring(at nodeID, p *lookupTable, in slotRange, c Chance) {
	f := o.key.family
	if len(p.windows.ids[f]) == 0 {
		f = 1 - f
	}
	for _, id := range p.windows.ids[f] {
		o.follow(at, option{Choice(id), p.windows.reason[f]}, in, c, 1/float64(len(p.windows.ids[f])))
	}
	if len(p.windows.ids[f]) == 0 {
		o.follow(at, off(), in, c, 1)
	}
}

func (o *oddsWalker) split(at nodeID, p *split, in slotRange, c Chance) {
	if o.key.hasSubnet || p.sticky {
		o.read(at, p.part(o.key.shedSlot(o.seeds[at], p.sticky)), in, c)
		return
	}
	from := uint16(0)
	for i, part := range p.parts {
		to := uint16(Slots)
		if i < len(p.cuts) {
			to = p.cuts[i]
		}
		if here := (slotRange{max(from, in.from), min(to, in.to)}); here.from < here.to {
			next := c
			next.Probability *= float64(here.to-here.from) / float64(in.to-in.from)
			o.read(at, part, here, next)
		}
		from = to
	}
}

// follow yields the routing result next if it is a final answer, and otherwise visits the table
// that it points to. part is the probability that the current table chooses next.
func (o *oddsWalker) follow(at nodeID, next option, in slotRange, c Chance, part float64) {
	if part == 0 {
		return
	}
	c.Probability *= part
	c.Reason = max(c.Reason, next.reason)
	id, isNode := next.choice.node()
	if !isNode {
		c.Set = SetID(next.choice)
		o.yield(c)
		return
	}
	if i, isGroup := id.group(); isGroup {
		o.read(at, o.tables[at].groups[i], in, c)
		return
	}
	o.read(id, o.tables[id], slotRange{0, Slots}, c)
}
