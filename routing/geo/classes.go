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

// snap moves c to the center of its grid cell. degrees is the cell width. If it is 0, c is returned
// unchanged.
func snap(c Coordinates, degrees float64) Coordinates {
	if degrees == 0 {
		return c
	}
	middle := func(v, most float64) float64 {
		return min(most, max(-most, (math.Floor(v/degrees)+0.5)*degrees))
	}
	return Coordinates{middle(c.Latitude, 90), middle(c.Longitude, 180)}
}

// maxPoints limits the number of distinct client positions (viewpoints) for which locations are
// ranked.
const maxPoints = 50_000

// grids lists the cell widths, in degrees, to which client coordinates can be rounded. A width of 0
// means no rounding. classify uses the finest grid that stays within its limits. If none does, it
// locates clients only by country and state.
func grids() []float64 { return []float64{0, 0.25, 0.5, 1, 2, 4, 8} }

// viewpoint holds the properties of a client that determine its class.
type viewpoint struct {
	geo     routing.GeoCode
	at      Coordinates
	located bool
	latency uint32 // index into latencyIndex.sets, or 0 if the client's network has no measurements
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

// classList assigns class IDs, so that clients with the same ClassInfo share a class.
type classList struct {
	ranker  *ranker
	latency *latencyIndex
	limit   int // maximum number of classes
	info    []routing.ClassInfo
	ids     map[string]routing.ClassID
	ties    map[string]bool // groups of equally near places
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
	return c
}

// add returns the class of a viewpoint, or false if the limit of classes is reached.
func (c *classList) add(v viewpoint) (routing.ClassID, bool) {
	info := routing.ClassInfo{Geo: v.geo}
	info.Rank, info.Ties = c.ranker.rank(v.at, v.located, c.latency.times(v.geo, v.latency))
	return c.intern(info)
}

// intern returns the ID for info, or false if the limit of classes is reached.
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
		if len(c.info) == c.limit {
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

// clientGroup identifies the addresses that share a geolocation record (fact) and a set of latency
// measurements. Both fields are indexes.
type clientGroup struct{ fact, latency uint32 }

// limitTies enforces routing.MaxTies, the limit on groups of equally near locations. If a class
// would exceed the limit, its ties are removed and the order of Rank decides.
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

// grouping holds the client classes that classify has assigned.
type grouping struct {
	class   []routing.ClassID // class IDs, indexed by client group (or by variant, once learned latency is applied)
	info    []routing.ClassInfo
	degrees float64    // the grid's cell width, or negative if only countries and states are used
	list    *classList // kept so that more classes can be added later
}

// limits holds the maximum numbers of viewpoints and classes.
type limits struct{ points, classes int }

// classify assigns a class to every client group, using the finest grid that stays within the
// limits.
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

// addAll assigns a class to every viewpoint, and returns the class of each client group. The
// viewpoint of group i is views[viewOf[i]]. It returns false if there are too many classes.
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

// viewpointKey identifies a viewpoint within one grid, and is quicker to hash.
type viewpointKey struct {
	code     [8]byte // fits the longest code
	latency  uint32
	lat, lon int16 // the grid cell; lat is math.MinInt16 if only the country or state is used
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
	var examples []clientGroup // one group for each viewpoint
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
