package geo

import (
	"fmt"
	"net/netip"
	"strings"

	"meridian/routing"
)

// Description is the known location of an address, with its source.
type Description struct {
	Address netip.Addr   `json:"address"`
	Inner   netip.Addr   `json:"inner,omitzero"`   // the IPv4 address inside a 6to4 or Teredo address
	Special netip.Prefix `json:"special,omitzero"` // the special-purpose range that contains the address
	// Geo is the geographic code of the address, or routing.World if it is unknown.
	Geo routing.GeoCode `json:"geo"`
	// GeoSource says where Geo came from: "embedded" for the built-in table, the name of a database
	// file, or "overrides". It is empty if no source has a code for the address.
	GeoSource string `json:"geoSource"`
	// Coordinates is the position of the address, or nil if it is unknown.
	Coordinates *Coordinates `json:"coordinates"`
	// CoordinatesSource says where Coordinates came from. It has the same values as GeoSource, plus
	// "country" and "state" when the default coordinates for Geo are used.
	CoordinatesSource string `json:"coordinatesSource"`
}

// Describe returns the location data for an address. For a client subnet, pass its first address.
// IPv4-mapped addresses are treated as IPv4, but 6to4 and Teredo addresses are looked up unchanged
// (see Unwrap).
func (s *Source) Describe(a netip.Addr) Description {
	a = a.Unmap().WithZone("")
	d := Description{Address: a, Geo: routing.World}
	if !a.IsValid() {
		return d
	}
	if inner := Unwrap(a); inner != a {
		d.Inner = inner
	}
	d.Special, _ = specialRange(a)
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

// String returns the description in one line.
func (d Description) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: ", d.Address)
	if d.Inner.IsValid() {
		fmt.Fprintf(&b, "embeds %s, ", d.Inner)
	}
	if d.Special.IsValid() {
		fmt.Fprintf(&b, "in the special-purpose range %s, ", d.Special)
	}
	b.WriteString(string(d.Geo))
	if d.GeoSource != "" {
		fmt.Fprintf(&b, " (%s)", d.GeoSource)
	}
	if d.Coordinates != nil {
		fmt.Fprintf(&b, " at %s (%s)", d.Coordinates, d.CoordinatesSource)
	}
	return b.String()
}
