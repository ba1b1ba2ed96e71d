package routing

import "slices"

// tableKind determines which fields of a lookupTable are used.
type tableKind uint8

const (
	// tableFixed gives all clients the same result, lookupTable.fixed.
	tableFixed tableKind = iota
	// tableByClass chooses by the client's geographic or latency data. lookupTable.proj identifies
	// the mapping from each ClassID to an entry of lookupTable.options.
	tableByClass
	// tableWeighted chooses an entry of lookupTable.options in proportion to the endpoints'
	// weights.
	tableWeighted
	// tableSpread distributes clients evenly over the entries of lookupTable.options.
	tableSpread
	// tableRing picks one of the precomputed answers in lookupTable.windows at random.
	tableRing
	// tableByRange looks up the client's address in lookupTable.ranges.
	tableByRange
	// tableSplit hashes the client to choose one of the subtables in lookupTable.split.
	tableSplit
	// tableByFamily has one subtable for A queries and one for AAAA queries, in lookupTable.split.
	tableByFamily
	// tableSparing has one subtable for the clients that keep their usual endpoint and one for the
	// others, in lookupTable.split.
	tableSparing
)

// lookupTable holds the precomputed routing results of a profile, endpoint group or gateway set.
// Each result is either an answer or a reference to the next table. Identical profiles share a
// table, but use their own hash seeds.
type lookupTable struct {
	kind    tableKind
	ttl     uint32
	fixed   option
	proj    int32
	options []option
	hashes  []uint64
	weights *weights
	windows *windows
	ranges  *[2]ranges // indexed by Family
	split   *split
	// groups holds a subtable for each set of equally ranked endpoints in profileNode.groups.
	groups []*lookupTable
}

// weights holds the data for choosing an endpoint of a Weighted profile.
type weights struct {
	slots *slotTable
	// mask holds the endpoints that may be chosen. The field candidates lists the same endpoints.
	mask ordinalSet
	// cumulative[i] is the total weight of the endpoints in candidates[:i+1].
	cumulative []uint32

	candidates []uint8
}

// windows holds the precomputed DNS answers for each address Family. A query gets one of them at
// random.
type windows struct {
	ids    [2][]SetID
	reason [2]Reason
}

// split divides clients by their hash into ranges, each with its own lookup table. It is used while
// a drain or automatic steering moves some of an endpoint's clients elsewhere.
type split struct {
	// cuts holds the boundaries between the ranges, in ascending order. A client whose hash slot is
	// in [cuts[i-1], cuts[i]) uses parts[i].
	cuts []uint16

	parts []*lookupTable
	// sticky is true if a query without a client subnet is assigned to a range by its resolver's
	// address, rather than at random.
	sticky bool
	// drains is true if an endpoint is being drained. Every answer then applies to only one /24 or /48.
	drains bool
}

func fixedTable(o option) *lookupTable { return &lookupTable{kind: tableFixed, fixed: o} }

// makeTables builds the lookup table of a profile, with a subtable for each group of equally ranked
// endpoints.
func (p *publisher) makeTables(n *profileNode) *lookupTable {
	out := p.makeTable(n, nil)
	for _, members := range n.groups {
		out.groups = append(out.groups, p.makeTable(n, members))
	}
	return out
}

// makeTable builds the lookup table for profile n. If members is not nil, it instead builds the
// subtable that chooses among those equally ranked endpoints.
func (p *publisher) makeTable(n *profileNode, members []uint8) *lookupTable {
	first := p.makeFamilyTable(n, IPv4, members)
	if !p.next.profile[n.id].differsByFamily() {
		return first
	}
	return &lookupTable{kind: tableByFamily, split: &split{parts: []*lookupTable{first, p.makeFamilyTable(n, IPv6, members)}}, ttl: n.TTL}
}

// makeFamilyTable builds the lookup table that profile n uses for queries of address family f. If
// members is not nil, the table chooses only among those endpoints.
func (p *publisher) makeFamilyTable(n *profileNode, f Family, members []uint8) *lookupTable {
	cuts := p.cuts(n)
	// Usually no endpoint is partly drained or steered, so one table serves all clients.
	if len(cuts) == 0 {
		out := p.makePart(n, f, 0, members)
		out.ttl = n.TTL
		return out
	}
	s := &split{cuts: cuts, sticky: p.next.profile[n.id].sticky()}
	s.drains = slices.ContainsFunc(p.next.profile[n.id].endpoints, func(e endpointState) bool { return e.shed > 0 })
	for _, slot := range append([]uint16{0}, s.cuts...) {
		s.parts = append(s.parts, p.makePart(n, f, slot, members))
	}
	return &lookupTable{kind: tableSplit, split: s, ttl: n.TTL}
}

// cuts returns the sorted hash slots at which the clients of profile n must be split into separate
// lookup tables. A partial drain or automatic steering moves the clients below a certain slot away
// from an endpoint, and each of those slots is a cut.
func (p *publisher) cuts(n *profileNode) (cuts []uint16) {
	for i := range p.next.profile[n.id].endpoints {
		e := &p.next.profile[n.id].endpoints[i]
		for _, cut := range [...]uint16{e.shed, e.steered, e.steered - e.spared} {
			if cut > 0 && cut < Slots && e.tier == TierAvailable {
				cuts = append(cuts, cut)
			}
		}
	}
	slices.Sort(cuts)
	return slices.Compact(cuts)
}

// makePart builds the lookup table for the clients in a hash slot.
func (p *publisher) makePart(n *profileNode, f Family, slot uint16, members []uint8) *lookupTable {
	c := new(p.next.chooserAt(n, f, slot))
	switch {
	case c.topTier(members...) == TierOff:
		return fixedTable(p.next.emptyAnswer(c.n))
	case members != nil:
		return spreadTable(c, members)
	case c.sparesAny(slot):
		return p.sparingTable(c, slot, n.algorithm.table(p, c))
	}
	return c.n.algorithm.table(p, c)
}
