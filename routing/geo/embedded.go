package geo

import (
	_ "embed"
	"iter"

	"meridian/routing"
	"meridian/routing/geo/internal/compact"
)

//go:generate go run ./gen regions.bin

// regionTable has countries, the states of Australia, Canada and the United States, and approximate
// coordinates within large countries.
//
//go:embed regions.bin
var regionTable []byte

// builtInSource marks geolocation data that comes from the built-in table.
const builtInSource source = 0

// Origin describes the source of the built-in table.
type Origin = compact.Header

// BuiltInOrigin returns the built-in table's source, licence, build date and size.
func BuiltInOrigin() (Origin, error) { return compact.ParseHeader(regionTable) }

// builtInLayer decodes the built-in table into a map from addresses to geolocation records.
func builtInLayer() (*layer, error) {
	t, err := compact.Decode(regionTable)
	if err != nil {
		return nil, err
	}
	l := &layer{ipv4: rangeSteps(t.IPv4), ipv6: rangeSteps(t.IPv6), facts: make([]fact, 1, len(t.Areas)+1)}
	for _, a := range t.Areas {
		l.facts = append(l.facts, fact{
			geo: routing.GeoCode(a.Code), geoFrom: builtInSource,
			at: point{a.Point[0], a.Point[1]}, located: a.Point != compact.Point{}, atFrom: builtInSource,
		})
	}
	return l, nil
}

func rangeSteps(ranges iter.Seq[compact.Range]) steps {
	var out stepWriter
	for r := range ranges {
		out.push(key{hi: r.Start}, uint32(r.Area))
	}
	return out.close()
}
