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

// snap returns the middle of the cell around c in a grid of cells of that many
// degrees; c itself if degrees is 0.
func snap(c Coordinates, degrees float64) Coordinates {
	if degrees == 0 {
		return c
	}
	middle := func(v, most float64) float64 {
		return min(most, max(-most, (math.Floor(v/degrees)+0.5)*degrees))
	}
	return Coordinates{middle(c.Latitude, 90), middle(c.Longitude, 180)}
}

// maxPoints is the most different points for which places are ranked.
const maxPoints = 50_000

// grids returns the widths of cells, in degrees, to which the coordinates of
// clients are rounded: the finest that stays within the limits is used; 0 does
// not round. If all exceed them, clients are located by country and state only.
func grids() []float64 { return []float64{0, 0.25, 0.5, 1, 2, 4, 8} }

// viewpoint is everything that a client's ranking depends on, and its code.
type viewpoint struct {
	geo     routing.GeoCode
	at      Coordinates
	located bool
	latency uint32 // the set of times measured for its network, 0 none
}

// code returns the code of the clients with fact f, or World if it is unknown.
func (f *fact) code() routing.GeoCode { return cmp.Or(f.geo, routing.World) }

// where returns the viewpoint of clients with fact f: their coordinates in a
// grid, or else those of their code. Negative degrees ignore coordinates.
func (f *fact) where(latency uint32, degrees float64) viewpoint {
	v := viewpoint{geo: f.code(), latency: latency}
	if f.located && degrees >= 0 {
		v.at, v.located = snap(f.at.coordinates(), degrees), true
		return v
	}
	v.at, v.located = Country(v.geo)
	return v
}

// classList interns clients with equal data as classes.
type classList struct {
	ranker  *ranker
	latency *measured
	limit   int // classes
	info    []routing.ClassInfo
	ids     map[string]routing.ClassID
	ties    map[string]bool // groups of equally near places
}

func newClassList(places []Place, latency *measured, limit int) *classList {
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

// add returns the class of a viewpoint; false when there are too many.
func (c *classList) add(v viewpoint) (routing.ClassID, bool) {
	info := routing.ClassInfo{Geo: v.geo}
	info.Rank, info.Ties = c.ranker.rank(v.at, v.located, c.latency.times(v.geo, v.latency))
	return c.intern(info)
}

// intern returns the class with the given data, and false if there are too many.
func (c *classList) intern(info routing.ClassInfo) (routing.ClassID, bool) {
	c.limitTies(&info)
	name := append(make([]byte, 0, 64), info.Geo...)
	if info.Explores {
		name = binary.BigEndian.AppendUint16(append(name, 1), uint16(info.Explore))
	}
	name = append(name, 0)
	name = binary.AppendUvarint(name, uint64(len(info.Rank))) // where the ties begin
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

// clone returns a list with the same classes, to which intern can add others.
func (c *classList) clone() *classList {
	return &classList{limit: c.limit, info: slices.Clone(c.info), ids: maps.Clone(c.ids), ties: maps.Clone(c.ties)}
}

// joint is a fact together with the times measured for a network.
type joint struct{ fact, latency uint32 }

// limitTies ranks a class's equally near places by name if they would exceed
// the number of such groups that a client table may have.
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

// grouping is the result of classify.
type grouping struct {
	class   []routing.ClassID // by position in the joints, or in the variants of a learned table
	info    []routing.ClassInfo
	degrees float64    // the grid's width; negative: countries and states only
	list    *classList // the classes of info
}

// limits are the limits of classify.
type limits struct{ points, classes int }

// classify gives every joint a class, in the finest grid that is within the
// limits.
func classify(facts []fact, joints []joint, places []Place, latency *measured, most limits) (*grouping, error) {
	for _, degrees := range append(grids(), -1) {
		limit := most.points
		if degrees < 0 {
			limit = len(joints)
		}
		views, viewOf, ok := viewpoints(facts, joints, degrees, limit)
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

// addAll returns the class of views[i] for each i in viewOf, and false if there
// are too many classes.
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
	code     [8]byte // no code is longer
	latency  uint32
	lat, lon int16 // the cell, or math.MinInt16 for the point of the code
}

// viewpointKey returns the key of f.where(latency, degrees).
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

// viewpoints returns the different viewpoints of joints in a grid, and for each
// joint the position of its own. It returns false if there are more than limit.
func viewpoints(facts []fact, joints []joint, degrees float64, limit int) (views []viewpoint, viewOf []uint32, ok bool) {
	ids := make(map[viewpointKey]uint32, min(len(joints), limit, maxPoints))
	var examples []joint // by viewpoint
	viewOf = make([]uint32, len(joints))
	for i, j := range joints {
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
		views[i] = facts[j.fact].where(j.latency, degrees)
	}
	return views, viewOf, true
}
