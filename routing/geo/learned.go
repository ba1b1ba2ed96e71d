package geo

import (
	"net/netip"
	"slices"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// area returns the area of the clients with a fact.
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

// overridden reports whether an entry of geo.overrides covers the clients with a
// fact. The overrides are the last source, and always set atFrom.
func (f *folded) overridden(known *fact) bool {
	return known.atFrom != 0 && int(known.atFrom) == len(f.sources)-1
}

// fixed reports whether the operator decides for some clients, so that learned
// data does not apply to them.
func (f *folded) fixed(j joint, latency *measured) bool {
	known := &f.facts[j.fact]
	return f.overridden(known) || len(latency.times(known.code(), j.latency)) > 0
}

// route is an rtt.Route without the locations that the plan does not have. The
// zero route changes nothing.
type route struct {
	prefer    [rtt.MaxPreferred]routing.LocationID
	preferred uint8 // number of locations in prefer
	explore   routing.LocationID
	explores  bool
}

// detail is how much of a route is used.
type detail struct {
	preferred uint8
	explores  bool
}

// details lists the levels of detail, from complete to least. The first whose
// classes fit into a client table is used.
func details() (out []detail) {
	for n := uint8(rtt.MaxPreferred); n > 0; n-- {
		out = append(out, detail{n, true})
	}
	return append(out, detail{1, false})
}

// reduce returns r with no more than the given detail.
func (r route) reduce(d detail) route {
	r.preferred = min(r.preferred, d.preferred)
	clear(r.prefer[r.preferred:])
	if !d.explores {
		r.explore, r.explores = 0, false
	}
	return r
}

// apply returns a class with the preferred locations ranked first. The others keep
// their order and their ties.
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
				out.Ties = append(out.Ties, uint16(len(out.Rank))) //nolint:gosec // there are at most maxPlaces
			}
			out.Rank = append(out.Rank, id)
		}
	}
	// Exploring the location that these clients get anyway would only cost a class.
	alreadyFirst := len(out.Rank) > 0 && out.Rank[0] == r.explore && !slices.Contains(out.Ties, 1)
	if r.explores && !alreadyFirst {
		out.Explore, out.Explores = r.explore, true
	}
	return out
}

// variant is a class without learning, together with a learned route.
type variant struct {
	class routing.ClassID
	route route
}

// learnedLayer lays a learned table over the classes of a client table.
type learnedLayer struct {
	table    *rtt.Table
	ids      map[routing.LocationName]routing.LocationID
	networks []netip.Prefix // the table's boundaries; the first is the zero prefix
	clients  []jointClients // by joint
	variants *interned[variant]
}

// jointClients describes the clients of a joint.
type jointClients struct {
	class   routing.ClassID
	area    rtt.Area
	fixed   bool
	variant uint32 // of those outside all learned networks
}

// withLearned returns a classification in which clients are ranked by a learned
// table first. The classes of base keep their ids.
func (f *folded) withLearned(base *classification, places []Place, latency *measured, table *rtt.Table) *classification {
	l := &learnedLayer{table: table, ids: placeIDs(places), networks: make([]netip.Prefix, 1), variants: newInterned[variant]()}
	l.addClients(f, base, latency)
	ipv4, ipv6 := l.paintNetworks()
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

// addClients describes the clients of every joint.
func (l *learnedLayer) addClients(f *folded, base *classification, latency *measured) {
	routes := map[rtt.Area]route{}
	l.clients = make([]jointClients, len(base.joints))
	for i, j := range base.joints {
		c := jointClients{class: base.class[i], area: f.facts[j.fact].area(), fixed: f.fixed(j, latency)}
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

// paintNetworks returns, for every address, the position in l.networks of the
// smallest learned network around it. A 6to4 address belongs to the network of its
// IPv4 address, unless something was learned about its own.
func (l *learnedLayer) paintNetworks() (ipv4 steps, ipv6 walk) {
	var painted familyAreas
	for network := range l.table.Boundaries() {
		if checkPrefix(network) == nil {
			painted.add(network, uint32(len(l.networks)))
			l.networks = append(l.networks, network)
		}
	}
	innermost := func(_, inner uint32) uint32 { return inner }
	ipv4 = paint(painted.ipv4, innermost)
	return ipv4, overlay(tunnel(steps{}.all(), ipv4.all()), paint(painted.ipv6, innermost).all(), func(embedded, own uint32) uint32 {
		if embedded != 0 && l.networks[own].Bits() <= sixToFourBits {
			return embedded
		}
		return own
	})
}

// sixToFourBits is the length of 2002::/16.
const sixToFourBits = 16

// variantOf returns the variant of the clients of a joint in a learned network.
func (l *learnedLayer) variantOf(joint, network uint32) uint32 {
	c := &l.clients[joint]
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

// classify gives every variant a class. Those for which there is no room keep
// their class without learning, and fits is false.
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
