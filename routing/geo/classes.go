package geo

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"meridian/routing"
)

// snap rounds c to the center of a cell in a latitude/longitude grid. degrees is the cell width. If
// it is 0, c is returned unchanged.
func snap(c Coordinates, degrees float64) Coordinates {
	if degrees == 0 {
		return c
	}
	middle := func(v, most float64) float64 {
		return min(most, max(-most, (math.Floor(v/degrees)+0.5)*degrees))
	}
	return Coordinates{middle(c.Latitude, 90), middle(c.Longitude, 180)}
}

// maxPoints limits the number of distinct client positions for which locations are ranked.
const maxPoints = 50_000

// grids lists the precisions, in degrees, to which client coordinates can be rounded. 0 means no
// rounding. Coarser rounding lets more clients share one ranking of locations. If even the coarsest
// leaves too many positions or rankings, classify locates clients only by country and state.
func grids() []float64 { return []float64{0, 0.25, 0.5, 1, 2, 4, 8} }

// viewpoint holds the inputs for ranking locations for a client: its geographic code, its
// coordinates and its measured round-trip times.
type viewpoint struct {
	geo     routing.GeoCode
	at      Coordinates
	located bool
	// latency is the index in latencyIndex.sets of the round-trip times for the client's network.
	// It is 0 if there are none.
	latency uint32
}

// code returns the geographic code, or World if it is unknown.
func (f *fact) code() routing.GeoCode { return cmp.Or(f.geo, routing.World) }

// viewpoint returns the position from which locations are ranked for f's clients. The coordinates
// are rounded to a grid, and degrees is the width of its cells. If f has no coordinates or degrees
// is negative, the coordinates of the country or state are used.
func (f *fact) viewpoint(latency uint32, degrees float64) viewpoint {
	v := viewpoint{geo: f.code(), latency: latency}
	if f.located && degrees >= 0 {
		v.at, v.located = snap(f.at.coordinates(), degrees), true
		return v
	}
	v.at, v.located = Country(v.geo)
	return v
}

// classList assigns IDs to client classes. A class is a set of clients that are routed alike,
// because they have the same geographic code and ranking of locations (routing.ClassInfo).
type classList struct {
	ranker  *ranker
	latency *latencyIndex
	limit   int // maximum number of classes
	info    []routing.ClassInfo
	ids     map[string]routing.ClassID
	// ties holds each distinct set of locations that are tied in some class's ranking.
	ties map[string]bool
}

func newClassList(places []Place, latency *latencyIndex, limit int) *classList {
	c := &classList{
		ranker:  newRanker(places),
		latency: latency,
		limit:   limit,
		ids:     make(map[string]routing.ClassID),
		ties:    make(map[string]bool),
	}
	c.add(viewpoint{geo: routing.World})
	unroutable := c.info[unknownClass]
	unroutable.Unroutable = true
	c.info = append(c.info, unroutable)
	return c
}

// The classes that every table has. They have the same code and ranking.
const (
	unknownClass routing.ClassID = iota
	unroutableClass
)

// add ranks the locations for the clients described by v, and returns the ID of the resulting
// client class. It returns false if that would exceed the maximum number of classes.
func (c *classList) add(v viewpoint) (routing.ClassID, bool) {
	info := routing.ClassInfo{Geo: v.geo}
	info.Rank, info.Ties = c.ranker.rank(v.at, v.located, c.latency.times(v.geo, v.latency))
	return c.intern(info)
}

// intern returns the ID of the client class described by info, adding the class if it is new. It
// returns false if that would exceed the maximum number of classes.
func (c *classList) intern(info routing.ClassInfo) (routing.ClassID, bool) {
	c.limitTies(&info)
	name := append(make([]byte, 0, 64), info.Geo...)
	if info.Explores {
		name = binary.BigEndian.AppendUint16(append(name, 1), uint16(info.Explore))
	}
	name = append(name, 0)
	name = binary.AppendUvarint(name, uint64(len(info.Rank))) // the length separates Rank from Ties in the key
	for _, place := range info.Rank {
		name = binary.BigEndian.AppendUint16(name, uint16(place))
	}
	for _, at := range info.Ties {
		name = binary.BigEndian.AppendUint16(name, at)
	}
	id, ok := c.ids[string(name)]
	if !ok {
		if len(c.info) >= c.limit {
			return 0, false
		}
		id = routing.ClassID(len(c.info))
		c.info = append(c.info, info)
		c.ids[string(name)] = id
	}
	return id, true
}

// clone returns a copy of the list that can be extended with intern.
func (c *classList) clone() *classList {
	return &classList{limit: c.limit, info: slices.Clone(c.info), ids: maps.Clone(c.ids), ties: maps.Clone(c.ties)}
}

// clientGroup identifies the addresses that share a geolocation record and a set of measured
// round-trip times. fact is an index into mergedLayers.facts, and latency is an index into
// latencyIndex.sets.
type clientGroup struct{ fact, latency uint32 }

// limitTies keeps the number of distinct sets of equally ranked locations within routing.MaxTies.
// If info would exceed that limit, info.Ties is cleared, so that its locations are ranked strictly
// in the order of info.Rank.
func (c *classList) limitTies(info *routing.ClassInfo) {
	if len(info.Ties) == 0 {
		return
	}
	for near := range info.Groups() {
		if len(near) == 1 {
			continue
		}
		key := fmt.Sprint(near)
		if !c.ties[key] && len(c.ties) == routing.MaxTies {
			info.Ties = nil
			return
		}
		c.ties[key] = true
	}
}

// grouping is the result of dividing clients into classes that are routed alike.
type grouping struct {
	// class holds the class ID of each element of classification.groups. After learned latency has
	// been applied, it is indexed like learnedLayer.variants instead.
	class []routing.ClassID
	info  []routing.ClassInfo
	// degrees is the precision to which client coordinates were rounded. It is negative if clients
	// were located only by country and state.
	degrees float64
	// list assigned the class IDs. It is kept so that more classes can be added later.
	list *classList
}

// limits holds the maximum numbers of distinct client positions (points) and of client classes.
type limits struct{ points, classes int }

// classify ranks the locations for each group of clients, and puts groups with the same geographic
// code and ranking into one class. It rounds client coordinates only as much as is needed to stay
// within the limits in most.
func classify(facts []fact, groups []clientGroup, places []Place, latency *latencyIndex, most limits) (*grouping, error) {
	for _, degrees := range append(grids(), -1) {
		limit := most.points
		if degrees < 0 {
			limit = len(groups)
		}
		views, viewOf, ok := viewpoints(facts, groups, degrees, limit)
		if !ok {
			continue
		}
		list := newClassList(places, latency, most.classes)
		if class, ok := list.addAll(views, viewOf); ok {
			return &grouping{class, list.info, degrees, list}, nil
		}
	}
	return nil, fmt.Errorf("geo: the latency table divides clients into more than %d groups; list fewer networks in it", most.classes)
}

// addAll adds a class for each client position in views, and returns the class of each group of
// clients. Group i is at views[viewOf[i]]. It returns false if there are too many classes.
func (c *classList) addAll(views []viewpoint, viewOf []uint32) ([]routing.ClassID, bool) {
	byView := make([]routing.ClassID, len(views))
	for i, v := range views {
		var ok bool
		if byView[i], ok = c.add(v); !ok {
			return nil, false
		}
	}
	out := make([]routing.ClassID, len(viewOf))
	for i, view := range viewOf {
		out[i] = byView[view]
	}
	return out, true
}

// viewpointKey is a compact map key for a client's rounded position. It is quicker to hash than the
// viewpoint struct that it stands for.
type viewpointKey struct {
	// code is the geographic code, such as "US-WA", padded with zero bytes.
	code    [8]byte
	latency uint32
	// lat and lon are the row and column of the client's cell in a latitude/longitude grid. lat is
	// math.MinInt16 if the client is located only by country or state.
	lat, lon int16
}

// viewpointKey returns the key of f.viewpoint(latency, degrees).
func (f *fact) viewpointKey(latency uint32, degrees float64) viewpointKey {
	k := viewpointKey{latency: latency, lat: math.MinInt16}
	copy(k.code[:], f.code())
	switch {
	case !f.located || degrees < 0:
	case degrees == 0:
		k.lat, k.lon = f.at.lat, f.at.lon
	default:
		at := f.at.coordinates()
		k.lat, k.lon = int16(math.Floor(at.Latitude/degrees)), int16(math.Floor(at.Longitude/degrees))
	}
	return k
}

// viewpoints returns the distinct client positions after rounding to a grid. Group i is at
// views[viewOf[i]]. ok is false if the number of positions exceeds limit.
func viewpoints(facts []fact, groups []clientGroup, degrees float64, limit int) (views []viewpoint, viewOf []uint32, ok bool) {
	ids := make(map[viewpointKey]uint32, min(len(groups), limit, maxPoints))
	// examples holds the first group found at each distinct position.
	var examples []clientGroup
	viewOf = make([]uint32, len(groups))
	for i, j := range groups {
		k := facts[j.fact].viewpointKey(j.latency, degrees)
		id, known := ids[k]
		if !known {
			if len(examples) == limit {
				return nil, nil, false
			}
			id, examples = uint32(len(examples)), append(examples, j)
			ids[k] = id
		}
		viewOf[i] = id
	}
	views = make([]viewpoint, len(examples))
	for i, j := range examples {
		views[i] = facts[j.fact].viewpoint(j.latency, degrees)
	}
	return views, viewOf, true
}
