package geo

import (
	"strconv"

	"meridian/routing"
	"meridian/routing/geo/internal/mmdbfile"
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

// record holds the top-level database fields of all supported providers.
type record struct {
	country, registeredCountry, continent, location, subdivisions mmdbfile.Value
	countryCode, continentCode, state1, region                    mmdbfile.Value
	latitude, longitude, lat, lng, loc                            mmdbfile.Value
}

func (r *record) read(v mmdbfile.Value) {
	*r = record{}
	for name, value := range v.Fields() {
		if !r.setNested(name, value) {
			r.setFlat(name, value)
		}
	}
}

// setNested stores a field of the MaxMind layout. It returns false for any other field name.
func (r *record) setNested(name []byte, value mmdbfile.Value) bool {
	switch string(name) {
	case "country":
		r.country = value
	case "registered_country":
		r.registeredCountry = value
	case "continent":
		r.continent = value
	case "location":
		r.location = value
	case "subdivisions":
		r.subdivisions = value
	default:
		return false
	}
	return true
}

// setFlat stores a field of the DB-IP or IPinfo layout.
func (r *record) setFlat(name []byte, value mmdbfile.Value) {
	switch string(name) {
	case "country_code":
		r.countryCode = value
	case "continent_code":
		r.continentCode = value
	case "state1":
		r.state1 = value
	case "region":
		r.region = value
	case "latitude":
		r.latitude = value
	case "longitude":
		r.longitude = value
	case "lat":
		r.lat = value
	case "lng":
		r.lng = value
	case "loc":
		r.loc = value
	}
}

// layout detects which provider's schema the record uses, or returns layoutUnknown.
func (r *record) layout() layout {
	switch {
	case r.country.IsContainer(), r.registeredCountry.IsContainer(), r.continent.IsContainer(),
		r.location.IsContainer(), r.subdivisions.IsContainer():
		return layoutMaxMind
	case r.country.Exists(), r.continentCode.Exists(), r.lat.Exists(), r.loc.Exists():
		return layoutIPinfo
	case r.countryCode.Exists(), r.latitude.Exists():
		return layoutDBIP
	}
	return layoutUnknown
}

// names returns the country and the state in a record of layout l.
func (r *record) names(l layout) (country, state []byte) {
	switch l {
	case layoutMaxMind:
		largest := r.subdivisions.First()
		if state = largest.Field("iso_code").Text(); len(state) == 0 {
			state = largest.Field("names").Field("en").Text() // DB-IP City Lite has state names but no state codes
		}
		return r.country.Field("iso_code").Text(), state
	case layoutIPinfo:
		if country = r.countryCode.Text(); len(country) == 0 {
			country = r.country.Text()
		}
		return country, r.region.Text()
	}
	return r.countryCode.Text(), r.state1.Text()
}

// point returns the coordinates in a record of layout l, if it has valid ones.
func (r *record) point(l layout) (point, bool) {
	switch l {
	case layoutMaxMind:
		return readPoint(r.location.Field("latitude"), r.location.Field("longitude"))
	case layoutIPinfo:
		if p, ok := readPoint(r.lat, r.lng); ok {
			return p, true
		}
	}
	return readPoint(r.latitude, r.longitude)
}

func readPoint(latitude, longitude mmdbfile.Value) (point, bool) {
	lat, ok := readNumber(latitude)
	lon, ok2 := readNumber(longitude)
	c := Coordinates{lat, lon}
	if !ok || !ok2 || c.Validate() != nil {
		return point{}, false
	}
	return pointOf(c), true
}

// readNumber reads a number, which IPinfo writes as text.
func readNumber(v mmdbfile.Value) (float64, bool) {
	if text := v.Text(); len(text) > 0 {
		f, err := strconv.ParseFloat(string(text), 64)
		return f, err == nil
	}
	return v.Float()
}

// recordReader converts the raw records of one database to fact structs and assigns them IDs. It
// ignores fields that have the wrong type or are out of range.
type recordReader struct {
	from source
	// layout is the database's schema, detected from the first record that matches a known
	// provider.
	layout layout
	record record // the record being read
	codes  *interned[routing.GeoCode]
	// byNames maps a country and a state, concatenated as the file spells them, to an index into
	// codes.
	byNames map[string]uint32
	packed  *interned[packedFact]
}

// packedFact is a compact geolocation record that is quick to hash. This matters for the hundreds
// of thousands of records in a city database.
type packedFact struct {
	// code is the index of the geographic code in recordReader.codes.
	code    uint16
	located uint16 // 1 if the coordinates are known
	at      point
}

func newRecordReader(from source, records int) *recordReader {
	return &recordReader{
		from: from, codes: newInterned[routing.GeoCode](), byNames: make(map[string]uint32), packed: newInternedFor[packedFact](records),
	}
}

// id converts a record and returns its index in the list that r.facts returns.
func (r *recordReader) id(v mmdbfile.Value) uint32 {
	r.record.read(v)
	if r.layout == layoutUnknown {
		r.layout = r.record.layout()
	}
	f := packedFact{code: uint16(r.code(r.record.names(r.layout)))}
	if at, ok := r.record.point(r.layout); ok {
		f.at, f.located = at, 1
	}
	return r.packed.id(f)
}

// maxStateName is the length above which a state name is ignored.
const maxStateName = 62

// code converts a country and a state to a geographic code, and returns its index in r.codes.
func (r *recordReader) code(country, state []byte) uint32 {
	if len(country) != 2 {
		return 0
	}
	if len(state) > maxStateName {
		state = nil
	}
	var buffer [2 + maxStateName]byte
	names := append(append(buffer[:0], country...), state...)
	id, ok := r.byNames[string(names)]
	if !ok {
		id = r.codes.id(geoCode(string(country), string(state)))
		r.byNames[string(names)] = id
	}
	return id
}

// facts returns the distinct geolocation records that were read. Index 0 is the empty record.
func (r *recordReader) facts() []fact {
	out := make([]fact, len(r.packed.list))
	for i := 1; i < len(out); i++ {
		f := r.packed.list[i]
		out[i] = fact{geo: r.codes.list[f.code], at: f.at, located: f.located == 1, geoFrom: r.from, atFrom: r.from}
	}
	return out
}
