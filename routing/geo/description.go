package geo

import (
	"net/netip"
	"strings"

	"meridian/routing"
)

// Description is the known location of an address, with its source.
type Description struct {
	// Geo is the geographic code of the address, or routing.World if it is unknown.
	Geo routing.GeoCode
	// GeoSource says where Geo came from: "embedded" for the built-in table, the name of a database
	// file, or "overrides". It is empty if no source has a code for the address.
	GeoSource string
	// Coordinates is the position of the address, or nil if it is unknown.
	Coordinates *Coordinates
	// CoordinatesSource says where Coordinates came from. It has the same values as GeoSource, plus
	// "country" and "state" when the default coordinates for Geo are used.
	CoordinatesSource string
}

// Describe returns the location data for an address. For a client subnet, pass its first address.
// IPv4-mapped addresses are treated as IPv4, but 6to4 and Teredo addresses are looked up unchanged
// (see Unwrap).
func (s *Source) Describe(a netip.Addr) Description {
	a = a.Unmap().WithZone("")
	d := Description{Geo: routing.World}
	if !a.IsValid() {
		return d
	}
	f := s.current.Load()
	d.fill(f, f.find(a))
	return d
}

// find returns the geolocation record for an address, which must not be IPv4-mapped.
func (f *mergedLayers) find(a netip.Addr) fact {
	family := f.ipv6
	if a.Is4() {
		family = f.ipv4
	}
	return f.facts[family.find(keyOf(a))]
}

func (d *Description) fill(f *mergedLayers, known fact) {
	if known.geo != "" {
		d.Geo, d.GeoSource = known.geo, f.sources[known.geoFrom]
	}
	v := known.viewpoint(0, 0)
	if !v.located {
		return
	}
	d.Coordinates, d.CoordinatesSource = &v.at, f.pointSource(known)
}

// pointSource returns the value of Description.CoordinatesSource for a geolocation record.
func (f *mergedLayers) pointSource(known fact) string {
	switch {
	case known.located:
		return f.sources[known.atFrom]
	case strings.Contains(string(known.geo), "-"):
		return "state"
	default:
		return "country"
	}
}
