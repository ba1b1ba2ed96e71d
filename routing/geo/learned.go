package geo

import (
	"net/netip"
	"slices"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// area returns the record's geographic code and, if it has coordinates, the cell of the
// latitude/longitude grid that contains them.
func (f *fact) area() rtt.Area {
	switch {
	case f.located:
		at := f.at.coordinates()
		return rtt.Area{Code: f.code(), Cell: rtt.CellAt(at.Latitude, at.Longitude)}
	case f.code() == routing.World:
		return rtt.Area{}
	}
	return rtt.Area{Code: f.geo}
}

// overridden reports whether a geolocation record comes from an operator's override. Overrides are
// always the last entry in f.sources.
func (f *mergedLayers) overridden(known *fact) bool {
	return known.atFrom != 0 && int(known.atFrom) == len(f.sources)-1
}

// fixed reports whether an override or the operator's latency table covers a client group. Learned
// latency is then ignored for that group.
func (f *mergedLayers) fixed(j clientGroup, latency *latencyIndex) bool {
	known := &f.facts[j.fact]
	return f.overridden(known) || len(latency.times(known.code(), j.latency)) > 0
}

// route holds the preferred locations that were learned from round-trip times, and the location to
// measure next. It is an rtt.Route with location IDs instead of names. The zero value leaves a
// client's ranking of locations unchanged.
type route struct {
	prefer    [rtt.MaxPreferred]routing.LocationID
	preferred uint8 // number of locations in prefer
	explore   routing.LocationID
	explores  bool
}

// detail limits how much of a learned route is applied: how many preferred locations are kept, and
// whether the location to measure is kept. With less detail, more clients share the same route.
type detail struct {
	preferred uint8
	explores  bool
}

// details lists the ways to shorten learned routes, starting with the one that keeps the most.
// withLearned tries them in order until the number of client classes is within the limit.
func details() (out []detail) {
	for n := uint8(rtt.MaxPreferred); n > 0; n-- {
		out = append(out, detail{n, true})
	}
	return append(out, detail{1, false})
}

// reduce returns a copy of r with at most d.preferred preferred locations. Unless d.explores is
// set, it also drops the location to measure.
func (r route) reduce(d detail) route {
	r.preferred = min(r.preferred, d.preferred)
	clear(r.prefer[r.preferred:])
	if !d.explores {
		r.explore, r.explores = 0, false
	}
	return r
}

// apply returns a copy of base in which r's preferred locations rank first. The other locations
// keep their order, and those that were tied remain tied.
func (r route) apply(base routing.ClassInfo) routing.ClassInfo {
	prefer := r.prefer[:r.preferred]
	out := routing.ClassInfo{Geo: base.Geo, Rank: append(make([]routing.LocationID, 0, max(len(base.Rank), len(prefer))), prefer...)}
	for near := range base.Groups() {
		start := len(out.Rank)
		for _, id := range near {
			if slices.Contains(prefer, id) {
				continue
			}
			if len(out.Rank) > start {
				// The index fits in a uint16, because there are at most maxPlaces locations.
				out.Ties = append(out.Ties, uint16(len(out.Rank)))
			}
			out.Rank = append(out.Rank, id)
		}
	}
	// If the location to measure is already the clients' only first choice, there is no need to
	// redirect queries to it. Setting Explore would only create an extra class.
	alreadyFirst := len(out.Rank) > 0 && out.Rank[0] == r.explore && !slices.Contains(out.Ties, 1)
	if r.explores && !alreadyFirst {
		out.Explore, out.Explores = r.explore, true
	}
	return out
}

// variant pairs a client class with location preferences learned from round-trip times.
type variant struct {
	class routing.ClassID
	route route
}

// learnedLayer holds the working state of withLearned, which adjusts the clients' rankings of
// locations according to measured round-trip times.
type learnedLayer struct {
	table *rtt.Table
	ids   map[routing.LocationName]routing.LocationID
	// networks lists the prefixes that may have a learned route of their own. Index 0 holds the
	// zero prefix, which stands for all other addresses.
	networks []netip.Prefix
	// clients has one element for each element of classification.groups.
	clients  []groupInfo
	variants *interned[variant]
}

// groupInfo holds the data needed to find the learned route of a clientGroup.
type groupInfo struct {
	class routing.ClassID
	area  rtt.Area
	fixed bool
	// variant is the index in learnedLayer.variants of the group's default route. The default
	// applies to addresses whose network has no learned route of its own.
	variant uint32
}

// withLearned applies the location preferences of a learned table on top of base. Existing class
// IDs do not change.
func (f *mergedLayers) withLearned(base *classification, places []Place, latency *latencyIndex, table *rtt.Table) *classification {
	l := &learnedLayer{table: table, ids: placeIDs(places), networks: make([]netip.Prefix, 1), variants: newInterned[variant]()}
	l.addClients(f, base, latency)
	ipv4, ipv6 := l.indexNetworks()
	out := &classification{
		ipv4: stepsOf(overlay(base.ipv4.all(), ipv4.all(), l.variantOf)),
		ipv6: stepsOf(overlay(base.ipv6.all(), ipv6, l.variantOf)),
	}
	for _, d := range details() {
		var fits bool
		if out.grouping, fits = l.classify(base.grouping, d); fits {
			break
		}
	}
	return out
}

// addClients fills l.clients from base.groups. Each group's default route is the one that was
// learned for its geographic area.
func (l *learnedLayer) addClients(f *mergedLayers, base *classification, latency *latencyIndex) {
	routes := map[rtt.Area]route{}
	l.clients = make([]groupInfo, len(base.groups))
	for i, j := range base.groups {
		c := groupInfo{class: base.class[i], area: f.facts[j.fact].area(), fixed: f.fixed(j, latency)}
		v := variant{class: c.class}
		if !c.fixed && c.area != (rtt.Area{}) {
			var known bool
			if v.route, known = routes[c.area]; !known {
				v.route = l.route(netip.Prefix{}, c.area)
				routes[c.area] = v.route
			}
		}
		c.variant = l.variants.id(v)
		l.clients[i] = c
	}
}

// indexNetworks maps every address to the index in l.networks of its longest matching prefix. A
// 6to4 address is treated like its embedded IPv4 address, unless it matches a learned IPv6 network
// inside 2002::/16.
func (l *learnedLayer) indexNetworks() (ipv4 steps, ipv6 stepIterator) {
	var intervals familyIntervals
	for network := range l.table.Boundaries() {
		if checkPrefix(network) == nil {
			intervals.add(network, uint32(len(l.networks)))
			l.networks = append(l.networks, network)
		}
	}
	innermost := func(_, inner uint32) uint32 { return inner }
	ipv4 = flatten(intervals.ipv4, innermost)
	return ipv4, overlay(withSixToFour(steps{}.all(), ipv4.all()), flatten(intervals.ipv6, innermost).all(), func(embedded, own uint32) uint32 {
		if embedded != 0 && l.networks[own].Bits() <= sixToFourBits {
			return embedded
		}
		return own
	})
}

// sixToFourBits is the length of 2002::/16.
const sixToFourBits = 16

// variantOf looks up the learned route for the addresses that belong to both l.clients[group] and
// l.networks[network]. It returns an index into l.variants.
func (l *learnedLayer) variantOf(group, network uint32) uint32 {
	c := &l.clients[group]
	if network == 0 || c.fixed {
		return c.variant
	}
	return l.variants.id(variant{c.class, l.route(l.networks[network], c.area)})
}

func (l *learnedLayer) route(network netip.Prefix, area rtt.Area) (out route) {
	named := l.table.Route(network, area)
	for _, name := range named.Prefer {
		if id, known := l.ids[name]; known && name != "" {
			out.prefer[out.preferred] = id
			out.preferred++
		}
	}
	if named.Explore != "" {
		out.explore, out.explores = l.ids[named.Explore]
	}
	return out
}

// classify assigns a client class to each combination of base class and learned route. If the class
// limit is reached, the remaining combinations keep their base class and fits is false.
func (l *learnedLayer) classify(base *grouping, d detail) (_ *grouping, fits bool) {
	list, fits := base.list.clone(), true
	class := make([]routing.ClassID, len(l.variants.list))
	done := map[variant]routing.ClassID{}
	for i, v := range l.variants.list {
		v.route = v.route.reduce(d)
		id, ok := done[v]
		if !ok {
			if id, ok = list.intern(v.route.apply(base.info[v.class])); !ok {
				id, fits = v.class, false
			}
			done[v] = id
		}
		class[i] = id
	}
	return &grouping{class: class, info: list.info, degrees: base.degrees, list: list}, fits
}
