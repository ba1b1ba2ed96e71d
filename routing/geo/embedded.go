package geo

import (
	_ "embed"
	"fmt"
	"iter"

	"meridian/routing"
	"meridian/routing/geo/internal/compact"
)

//go:generate go run ./gen regions regions.bin
//go:generate go run ./gen countries country.bin

//go:embed regions.bin
var regionTable []byte

//go:embed country.bin
var countryTable []byte

// BuiltIn names one of the location tables that are embedded in the program.
// The zero value means Regions.
type BuiltIn string

// The built-in tables.
const (
	// Regions has countries, the states of Australia, Canada and the United
	// States, and approximate coordinates within large countries.
	Regions BuiltIn = "regions"
	// Countries locates clients only by country. It preserves the DNS answers of releases that
	// predate the Regions table.
	// The country is the one in which a network's owner is registered, which need not be where its clients
	// are.
	Countries BuiltIn = "countries"
)

// builtInSource marks geolocation data that comes from the built-in table.
const builtInSource source = 0

// Origin describes the source of a built-in table.
type Origin = compact.Header

// Origin returns the table's source, licence, build date and size.
func (b BuiltIn) Origin() (Origin, error) {
	file, err := b.file()
	if err != nil {
		return Origin{}, err
	}
	return compact.ParseHeader(file)
}

func (b BuiltIn) file() ([]byte, error) {
	switch b {
	case Regions, "":
		return regionTable, nil
	case Countries:
		return countryTable, nil
	}
	return nil, fmt.Errorf("geo: built-in table %q: must be %s or %s", string(b), Regions, Countries)
}

// layer decodes the built-in table into a map from addresses to geolocation records.
func (b BuiltIn) layer() (*layer, error) {
	file, err := b.file()
	if err != nil {
		return nil, err
	}
	t, err := compact.Decode(file)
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
