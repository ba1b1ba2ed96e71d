package rtt

import (
	"cmp"
	"slices"
)

const (
	// minMembers is how many members of a group of networks must have measured a location before
	// the result can change the group's routing.
	minMembers = 3
	// maxMembers is the maximum number of members from which a group's round-trip time is computed.
	maxMembers = 32

	maxResolverGroups = 1 << 14
)

// memberLists collects the members of groups. It remembers the order of the
// groups, so that results do not depend on the iteration order of a map.
type memberLists struct {
	keys    []scopeKey
	members map[scopeKey][]*clients
}

func (l *memberLists) add(group scopeKey, member *clients) {
	if l.members == nil {
		l.members = map[scopeKey][]*clients{}
	}
	list := l.members[group]
	if list == nil {
		l.keys = append(l.keys, group)
	}
	l.members[group] = append(list, member)
}

// regroup rebuilds the groups and computes their round-trip times. Networks are grouped by address
// block and by resolver. Blocks are grouped by geographic area.
func (s *step) regroup() {
	var blocks, resolvers, areas memberLists
	for _, n := range s.networks {
		if n.isPostedRange() || len(n.times) == 0 {
			continue
		}
		blocks.add(scopeKey{n.key.prefix.block(), n.area, KindBlock}, n)
		for _, r := range n.resolvers {
			if r.network != 0 {
				resolvers.add(scopeKey{r.network, 0, KindResolver}, n)
			}
		}
	}
	for _, key := range blocks.keys {
		members := blocks.members[key]
		block := members[0] // a block with only one network needs no group of its own
		if len(members) > 1 || s.index[key] != nil {
			block = s.setMembers(key, members)
		}
		if key.area != 0 {
			areas.add(scopeKey{0, key.area, KindArea}, block)
		}
	}
	for _, key := range areas.keys {
		s.setMembers(key, areas.members[key])
	}
	s.regroupResolvers(&resolvers)

	s.groups = s.remove(s.groups, func(g *clients) bool {
		if g.restored {
			return s.now.since(g.seen) > lifetime
		}
		return blocks.members[g.key] == nil && areas.members[g.key] == nil && resolvers.members[g.key] == nil
	})
	s.locateGroups()
}

// locateGroups records the prefix lengths of all groups and the geographic area of each resolver.
// step.covering needs both to find the groups that contain a network or a resolver.
func (s *step) locateGroups() {
	for _, g := range s.groups {
		s.lengths.add(g.key.prefix)
		if g.key.kind == KindResolver {
			g.area = packArea(s.Prior(g.key.unpack()).Area)
		}
	}
}

func (s *step) regroupResolvers(resolvers *memberLists) {
	room := maxResolverGroups
	for _, g := range s.groups {
		if g.key.kind == KindResolver {
			room--
		}
	}
	for _, key := range resolvers.keys {
		members := independent(resolvers.members[key])
		if s.index[key] == nil {
			if len(members) < minMembers || room <= 0 {
				continue
			}
			room--
		}
		g := s.setMembers(key, members)
		g.weight = g.traffic // rerouting a resolver moves the traffic of all its clients
	}
}

// independent keeps at most minMembers networks from each IPv6 /32. One client may own a whole /32,
// and could otherwise outvote the other clients.
func independent(networks []*clients) []*clients {
	perBlock := map[prefixKey]int{}
	return slices.DeleteFunc(networks, func(n *clients) bool {
		if n.key.prefix.is4() {
			return false
		}
		perBlock[n.key.prefix.block()]++
		return perBlock[n.key.prefix.block()] > minMembers
	})
}

// setMembers creates or updates the group with the given key.
//
// It also sets the group's weight, an estimate of the traffic from networks that have never been
// measured but are rerouted together with the group. The estimate is the total traffic of the
// networks that have exactly one sample.
func (s *step) setMembers(key scopeKey, members []*clients) *clients {
	g := s.index[key]
	if g == nil {
		g = s.insert(key)
	}
	g.changed = g.changed || len(members) != len(g.members)
	g.members, g.restored, g.traffic, g.weight = members, false, 0, 0
	for _, m := range members {
		g.changed = g.changed || m.changed
		g.traffic += m.traffic
		if m.isGroup() || m.samples() == 1 {
			g.weight += m.weight
		}
	}
	if g.changed {
		g.combine()
	}
	return g
}

// combine computes a group's round-trip times, giving each member equal weight.
//
// Plain medians would be biased, because each location is measured by different members. The most
// used location therefore serves as a reference, and is stored first. Every other location is
// compared with the reference, using only the members that have measured both.
func (c *clients) combine() {
	reference := mostUsed(c.members)
	var pairs []seriesPair
	var others []locationID
	for _, m := range c.members {
		if m.seriesTo(reference) == nil {
			continue
		}
		for i := range m.times {
			if id := m.times[i].location; id != reference && len(others) < maxSeries-1 && !slices.Contains(others, id) {
				others = append(others, id)
			}
		}
	}

	pairs = pairUp(pairs, c.members, reference, reference)
	base := summarizePairs(pairs, 0, func(p seriesPair) float32 { return p.other.ms })
	base.low, base.high = base.ms, base.ms
	c.times = append(slices.Grow(c.times[:0], 1+len(others)), base)
	for _, id := range others {
		pairs = pairUp(pairs, c.members, reference, id)
		c.times = append(c.times, summarizePairs(pairs, base.ms, seriesPair.difference))
	}
}

// mostUsed finds the busiest location of each member, and returns the most common one.
func mostUsed(members []*clients) (best locationID) {
	votes := map[locationID]int{}
	for _, m := range members {
		id := m.busiest().location
		if votes[id]++; votes[id] > votes[best] {
			best = id
		}
	}
	return best
}

// seriesPair holds one group member's round-trip times to two locations: the location that the
// group uses most (reference), and one that is being compared with it (other).
type seriesPair struct{ reference, other *series }

// difference returns how many milliseconds slower p.other is than p.reference. For a single network
// it compares the lower quartiles, which outliers and brief slowdowns do not affect. For a group it
// compares the medians.
func (p seriesPair) difference() float32 {
	if p.other.members == 0 {
		return p.other.low - p.reference.low
	}
	return p.other.ms - p.reference.ms
}

// pairUp returns the round-trip times to the locations reference and other, for each member that
// has measured both. It keeps only the maxMembers most recently updated pairs. The result reuses
// buffer.
func pairUp(buffer []seriesPair, members []*clients, reference, other locationID) []seriesPair {
	pairs := buffer[:0]
	for _, m := range members {
		if p := (seriesPair{m.seriesTo(reference), m.seriesTo(other)}); p.reference != nil && p.other != nil {
			pairs = append(pairs, p)
		}
	}
	if len(pairs) > maxMembers {
		slices.SortFunc(pairs, func(a, b seriesPair) int {
			return cmp.Compare(max(b.reference.updated, b.other.updated), max(a.reference.updated, a.other.updated))
		})
	}
	return pairs[:min(len(pairs), maxMembers)]
}

// summarizePairs combines the members' round-trip times to one location into statistics for the
// whole group. Each member's time is offset + value(pair).
//
// In the result, ms is the median. high is an upper bound and low a lower bound. Each bound holds
// for two thirds of the members, or for minMembers members if that is more.
func summarizePairs(pairs []seriesPair, offset float32, value func(seriesPair) float32) series {
	n := len(pairs)
	out := series{location: pairs[0].other.location, members: uint16(n)}
	values, dates := make([]float32, 0, maxMembers), make([]timestamp, 0, maxMembers)
	for _, p := range pairs {
		values, dates = append(values, max(offset+value(p), sampleValue(1).ms())), append(dates, p.other.checked)
		out.samples += p.other.samples
		out.networks += p.other.networks
		out.updated = max(out.updated, p.other.updated)
	}
	slices.Sort(values)
	slices.Sort(dates)
	quorum := min(n, max(minMembers, (2*n+2)/3))
	out.ms, out.low, out.high = values[(n-1)/2], values[n-quorum], values[quorum-1]
	out.checked = dates[n/2]
	return out
}
