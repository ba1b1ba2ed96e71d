package geotest

import (
	"cmp"
	"context"
	"math"
	"net/netip"
	"slices"

	"meridian/routing"
	"meridian/routing/geo"
	"meridian/routing/geo/rtt"
)

// Atlas locates clients in a few networks.
type Atlas struct{}

type knownNetwork struct {
	prefix string
	code   routing.GeoCode
}

// knownNetworks lists the only networks that have a location, sorted by address.
func knownNetworks() []knownNetwork {
	return []knownNetwork{
		{"8.8.8.0/24", "US"}, {"133.0.0.0/8", "JP"}, {"194.25.0.0/16", "DE"}, {"2003::/19", "DE"},
	}
}

func (Atlas) Start()                                    {}
func (Atlas) Shutdown(context.Context) error            { return nil }
func (Atlas) Databases() []geo.Database                 { return nil }
func (Atlas) Describe(netip.Addr) (out geo.Description) { return out }

// Table ranks the places by their distance from each country, treating coordinates as planar.
func (Atlas) Table(places []geo.Place, _ *geo.LatencyTable, learned *rtt.Table) (*routing.ClientTable, error) {
	if learned.Len() > 0 {
		return learnedTable(places, learned)
	}
	classes := []routing.ClassInfo{{Geo: routing.World, Rank: ranked(places, geo.Coordinates{})}}
	var blocks []routing.Block
	for _, p := range knownNetworks() {
		at, _ := geo.Country(p.code)
		blocks = append(blocks, routing.Block{Prefix: netip.MustParsePrefix(p.prefix), Class: routing.ClassID(len(classes))})
		classes = append(classes, routing.ClassInfo{Geo: p.code, Rank: ranked(places, at)})
	}
	return routing.NewClientTable(slices.Values(blocks), classes)
}

// Times estimates round-trip times as one millisecond per degree of distance.
func (Atlas) Times(places []geo.Place, _ *geo.LatencyTable, _ *rtt.Table) func(netip.Addr) []float64 {
	return func(client netip.Addr) []float64 {
		_, from := locate(client)
		return timesFrom(places, from)
	}
}

func timesFrom(places []geo.Place, from geo.Coordinates) []float64 {
	out := make([]float64, len(places))
	for i := range places {
		if ms := degrees(&places[i], from); !math.IsInf(ms, 1) {
			out[i] = ms
		}
	}
	return out
}

func degrees(to *geo.Place, from geo.Coordinates) float64 {
	if to.Coordinates == nil {
		return math.Inf(1)
	}
	return math.Hypot(to.Coordinates.Latitude-from.Latitude, to.Coordinates.Longitude-from.Longitude)
}

func ranked(places []geo.Place, from geo.Coordinates) []routing.LocationID {
	away := func(id routing.LocationID) float64 { return degrees(&places[id], from) }
	var out []routing.LocationID
	for i := range places {
		out = append(out, routing.LocationID(i))
	}
	slices.SortStableFunc(out, func(a, b routing.LocationID) int { return cmp.Compare(away(a), away(b)) })
	return out
}
