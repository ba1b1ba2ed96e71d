package geo

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/oschwald/maxminddb-golang/v2"

	"meridian/routing"
)

// layout identifies the record schema of a database provider.
type layout uint8

const (
	layoutUnknown layout = iota
	// layoutMaxMind has nested fields, such as country.iso_code, subdivisions[0].iso_code and
	// location.latitude.
	layoutMaxMind
	// layoutDBIP has the top-level fields country_code, state1, latitude and longitude.
	layoutDBIP
	// layoutIPinfo has the top-level fields country (or country_code), region, lat and lng. The
	// coordinates are strings.
	layoutIPinfo
)

// String returns the name of the database provider.
func (l layout) String() string {
	return [...]string{"unknown", "MaxMind", "DB-IP", "IPinfo"}[l]
}

// record is the data of a network in a database. Its methods treat a field of the wrong type as missing.
type record struct{ maxminddb.Result }

// field returns the value at a path of map keys and list indexes, or nil.
func (r record) field(path ...any) (value any) {
	_ = r.DecodePath(&value, path...) // the file is verified, so an error means that the path has other types
	return value
}

func (r record) text(path ...any) string {
	text, _ := r.field(path...).(string)
	return text
}

// number returns a number, which IPinfo writes as text.
func (r record) number(path ...any) (float64, bool) {
	switch v := r.field(path...).(type) {
	case float64:
		return v, true
	case float32:
		return float64(v), true
	case string:
		f, err := strconv.ParseFloat(v, 64)
		return f, err == nil
	}
	return 0, false
}

// layout detects which provider's schema the record uses, or returns layoutUnknown.
func (r record) layout() layout {
	fields, _ := r.field().(map[string]any)
	for _, name := range []string{"country", "registered_country", "continent", "location", "subdivisions"} {
		switch fields[name].(type) {
		case map[string]any, []any:
			return layoutMaxMind
		}
	}
	switch {
	case fields["country"] != nil, fields["continent_code"] != nil, fields["lat"] != nil, fields["loc"] != nil:
		return layoutIPinfo
	case fields["country_code"] != nil, fields["latitude"] != nil:
		return layoutDBIP
	}
	return layoutUnknown
}

// names returns the country and the state in a record of layout l.
func (r record) names(l layout) (country, state string) {
	switch l {
	case layoutMaxMind:
		if state = r.text("subdivisions", 0, "iso_code"); state == "" {
			state = r.text("subdivisions", 0, "names", "en") // DB-IP City Lite has state names but no state codes
		}
		return r.text("country", "iso_code"), state
	case layoutIPinfo:
		return cmp.Or(r.text("country_code"), r.text("country")), r.text("region")
	}
	return r.text("country_code"), r.text("state1")
}

// point returns the coordinates in a record of layout l, if it has valid ones.
func (r record) point(l layout) (point, bool) {
	switch l {
	case layoutMaxMind:
		return r.pointAt([]any{"location", "latitude"}, []any{"location", "longitude"})
	case layoutIPinfo:
		if p, ok := r.pointAt([]any{"lat"}, []any{"lng"}); ok {
			return p, true
		}
	}
	return r.pointAt([]any{"latitude"}, []any{"longitude"})
}

func (r record) pointAt(latitudePath, longitudePath []any) (point, bool) {
	lat, ok := r.number(latitudePath...)
	lon, ok2 := r.number(longitudePath...)
	c := Coordinates{lat, lon}
	if !ok || !ok2 || c.Validate() != nil {
		return point{}, false
	}
	return pointOf(c), true
}

// maxRecords is the maximum number of different records in a database.
const maxRecords = 4 << 20

// recordReader converts the records of one database to facts. Many networks share a record, which
// is decoded only once.
type recordReader struct {
	from source
	// layout is the database's schema, detected from the first record that matches a known
	// provider.
	layout   layout
	facts    factList
	byOffset map[uintptr]uint32            // the ID in facts of each record that has been decoded
	byNames  map[[2]string]routing.GeoCode // caches geoCode, which searches the list of states
}

func newRecordReader(from source) *recordReader {
	return &recordReader{
		from: from, facts: newFactList(), byOffset: map[uintptr]uint32{}, byNames: map[[2]string]routing.GeoCode{},
	}
}

// id returns the ID of a network's location in r.facts.
func (r *recordReader) id(network maxminddb.Result) (uint32, error) {
	if err := network.Err(); err != nil {
		return 0, err
	}
	if id, ok := r.byOffset[network.Offset()]; ok {
		return id, nil
	}
	if len(r.byOffset) == maxRecords {
		return 0, fmt.Errorf("the file has more than %d different records", maxRecords)
	}
	data := record{network}
	if r.layout == layoutUnknown {
		r.layout = data.layout()
	}
	f := fact{geo: r.code(data.names(r.layout)), geoFrom: r.from, atFrom: r.from}
	f.at, f.located = data.point(r.layout)
	id := r.facts.id(f)
	r.byOffset[network.Offset()] = id
	return id, nil
}

// maxStateName is the length above which a state name is ignored.
const maxStateName = 62

// code converts a country and a state, as the file spells them, to a geographic code.
func (r *recordReader) code(country, state string) routing.GeoCode {
	if len(country) != 2 {
		return ""
	}
	if len(state) > maxStateName {
		state = ""
	}
	names := [2]string{country, state}
	code, ok := r.byNames[names]
	if !ok {
		code = geoCode(country, state)
		r.byNames[names] = code
	}
	return code
}
