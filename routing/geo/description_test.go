package geo

import (
	"fmt"
	"net/netip"
)

// specialRange returns the special-purpose range that contains a, if there is one.
func specialRange(a netip.Addr) (netip.Prefix, bool) {
	for _, list := range []string{specialIPv4, specialIPv6} {
		for _, p := range specialPrefixes(list) {
			if p.Contains(a) {
				return p, true
			}
		}
	}
	return netip.Prefix{}, false
}

// describe returns the description of an address in one line.
func describe(s *Source, a netip.Addr) string {
	d := s.Describe(a)
	text := string(d.Geo)
	if d.GeoSource != "" {
		text += " (" + d.GeoSource + ")"
	}
	if d.Coordinates != nil {
		text += fmt.Sprintf(" at %s (%s)", d.Coordinates, d.CoordinatesSource)
	}
	return text
}
