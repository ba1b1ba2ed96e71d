package route53

import (
	"cmp"
	"net/netip"
	"slices"

	"meridian/routing"
)

// cidrBlock is one entry of list-cidr-blocks, which does not name its collection.
type cidrBlock struct {
	CidrBlock    netip.Prefix
	LocationName string

	at position
}

func (t *translator) indexBlocks(l *Listing) {
	t.blocks, t.collections = map[string][]cidrBlock{}, map[string]map[string]bool{}
	for _, b := range l.blocks {
		t.blocks[b.LocationName] = append(t.blocks[b.LocationName], b)
	}
	for i := range l.Sets {
		if c := l.Sets[i].CidrRoutingConfig; c != nil {
			if t.collections[c.LocationName] == nil {
				t.collections[c.LocationName] = map[string]bool{}
			}
			t.collections[c.LocationName][c.CollectionID] = true
		}
	}
}

// blocksOf returns the client networks of a record.
func (t *translator) blocksOf(g *Group, c *CidrRoutingConfig) (out []netip.Prefix) {
	blocks := t.blocks[c.LocationName]
	for _, b := range blocks {
		if b.at.collection == "" && (len(t.collections[c.LocationName]) > 1 || b.at.file != blocks[0].at.file) {
			g.Refuse(`several CIDR collections have the location %q; add "CollectionId" beside "CidrBlocks" in each listing`, c.LocationName)
		}
		if b.at.collection == "" || b.at.collection == c.CollectionID {
			out = append(out, b.CidrBlock.Masked())
		}
	}
	if out == nil {
		g.Refuse("IP-based routing needs the blocks of location %q; add the output of aws route53 list-cidr-blocks --collection-id %q", c.LocationName, c.CollectionID)
	}
	return out
}

func (t *translator) ipBased(g *Group, endpoints []endpoint) *profile {
	owners, fallback := map[netip.Prefix]int{}, -1
	for i, s := range g.sets {
		if s.CidrRoutingConfig.LocationName == "*" {
			fallback = i
			continue
		}
		for _, block := range t.blocksOf(g, s.CidrRoutingConfig) {
			if other, taken := owners[block]; taken && other != i {
				g.Refuse("the CIDR block %s belongs to two records", block)
			}
			owners[block] = i
		}
	}
	assignRanges(endpoints, owners)
	var reachable []endpoint
	for i, e := range endpoints {
		if e.subnets != nil || i == fallback {
			reachable = append(reachable, e)
		} else {
			g.Approximate("record %q is left out, because other records cover all its clients", e.name)
		}
	}
	p := newProfile(routing.Subnet, reachable...)
	p.noDefault = fallback < 0
	return p
}

// assignRanges cuts the blocks into disjoint ranges, and gives each to the owner of its narrowest block.
func assignRanges(endpoints []endpoint, owners map[netip.Prefix]int) {
	var starts []netip.Addr
	for block := range owners {
		starts = append(starts, block.Addr(), cmp.Or(routing.LastAddr(block).Next(), block.Addr()))
	}
	slices.SortFunc(starts, netip.Addr.Compare)
	starts = slices.Compact(starts)
	for i, first := range starts {
		for bits := first.BitLen(); bits >= 0; bits-- {
			block := netip.PrefixFrom(first, bits).Masked()
			if owner, found := owners[block]; found {
				r := routing.AddrRange{First: first, Last: routing.LastAddr(block)}
				if i+1 < len(starts) && block.Contains(starts[i+1]) {
					r.Last = starts[i+1].Prev()
				}
				endpoints[owner].subnets = append(endpoints[owner].subnets, r)
				break
			}
		}
	}
}
