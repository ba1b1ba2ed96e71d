package geo

import (
	"math"
	"net/netip"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

func TestOverrides(t *testing.T) {
	longtest.Mark(t)
	at := Coordinates{10.5, 20.5}
	tokyo, west := Coordinates{35.6, 139.7}, Coordinates{52.367, 4.9}
	overrides := []Override{
		{Prefix: prefix("8.0.0.0/7"), Geo: "FR"},
		{Prefix: prefix("8.8.0.0/16"), Geo: "US-WA"},
		{Prefix: prefix("8.8.8.0/24"), Coordinates: &at},
		{Prefix: prefix("8.8.8.8/32"), Geo: "JP", Coordinates: &tokyo},
		{Prefix: prefix("8.8.9.0/24"), Geo: routing.World},
		{Prefix: prefix("10.0.0.0/8"), Coordinates: &west},
		{Prefix: prefix("2a00::/12"), Geo: "SE"},
		{Prefix: prefix("2001:0::/32"), Geo: "NO"},
		{Prefix: prefix("2002:808:900::/48"), Geo: "CH"},
	}
	s := mustOpen(t, Options{Overrides: overrides})
	tests := []struct{ name, address, want string }{
		{"the widest", "9.9.9.9", "FR (overrides) at 48.87,2.33 (country)"},
		{"a state inside of it", "8.8.1.1", "US-WA (overrides) at 47.40,-121.60 (state)"},
		{"coordinates keep the code of the next wider", "8.8.8.1", "US-WA (overrides) at 10.50,20.50 (overrides)"},
		{"one address beside a location", "8.8.8.8", "JP (overrides) at 35.60,139.70 (overrides)"},
		{"the end of an inner one", "8.8.8.9", "US-WA (overrides) at 10.50,20.50 (overrides)"},
		{"World means unknown", "8.8.9.9", "WORLD (overrides)"},
		{"a private network gets coordinates", "10.9.9.9", "WORLD at 52.37,4.90 (overrides)"},
		{"IPv6", "2a00:1450::1", "SE (overrides) at 59.33,18.05 (country)"},
		{"all of Teredo", "2001:0:1::1", "NO (overrides) at 59.92,10.75 (country)"},
		{"6to4 has the IPv4 override", "2002:808:808::1", "JP (overrides) at 35.60,139.70 (overrides)"},
		{"an IPv6 override inside of 6to4", "2002:808:900::1", "CH (overrides) at 47.38,8.53 (country)"},
	}
	for _, tt := range tests {
		if got := describe(s, addr(tt.address)); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestOverridesRefused(t *testing.T) {
	tests := []struct {
		name string
		in   Override
		want string
	}{
		{"no prefix", Override{Geo: "DE"}, "must be a network such as"},
		{"not masked", Override{Prefix: netip.MustParsePrefix("10.0.0.1/8"), Geo: "DE"}, "prefix 10.0.0.1/8: has host bits set; use 10.0.0.0/8"},
		{"IPv4-mapped", Override{Prefix: prefix("::ffff:10.0.0.0/104"), Geo: "DE"}, "must be written as an IPv4 prefix"},
		{"nothing said", Override{Prefix: prefix("10.0.0.0/8")}, "must have a geographic code or coordinates"},
		{"code outside of the hierarchy", Override{Prefix: prefix("10.0.0.0/8"), Geo: "UK"}, "the code of the United Kingdom is GB"},
		{"latitude out of range", Override{Prefix: prefix("10.0.0.0/8"), Coordinates: &Coordinates{90.1, 0}}, "latitude 90.1: must be between -90 and 90"},
		{"longitude is not a number", Override{Prefix: prefix("10.0.0.0/8"), Coordinates: &Coordinates{0, math.NaN()}}, "longitude NaN: must be between"},
	}
	var all []Override
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := overrideLayer([]Override{tt.in}, 0)
			if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), "override 1 (") {
				t.Errorf("got %v, want an error with %q", err, tt.want)
			}
		})
		all = append(all, tt.in)
	}
	_, err := Open(Options{Overrides: all})
	if err == nil || strings.Count(err.Error(), "\n")+1 != len(tests) {
		t.Errorf("got %v, want %d faults at once", err, len(tests))
	}
	twice := Override{Prefix: prefix("10.0.0.0/8"), Geo: "DE"}
	if _, err := overrideLayer([]Override{twice, twice}, 0); err == nil || !strings.Contains(err.Error(), "override 2 (10.0.0.0/8): another override already has this prefix") {
		t.Errorf("twice: got %v", err)
	}
	if _, err := overrideLayer(make([]Override, maxOverrides+1), 0); err == nil || !strings.Contains(err.Error(), "the limit is 100000") {
		t.Errorf("too many: got %v", err)
	}
}

// FuzzOverrides checks that any two overrides are either rejected or agree with the oracle.
func FuzzOverrides(f *testing.F) {
	f.Add("10.0.0.0/8", "DE", 0.0, 0.0, "10.1.0.0/16", "US", 1.0, 2.0, "10.1.2.3")
	f.Add("::/0", "WORLD", 91.0, 0.0, "2002::/16", "", 1.0, 2.0, "2002::1")
	f.Add("255.255.255.255/32", "GEO-EU", 0.0, 0.0, "0.0.0.0/0", "", -90.0, 180.0, "255.255.255.255")
	f.Fuzz(func(t *testing.T, prefix1, geo1 string, lat1, lon1 float64, prefix2, geo2 string, lat2, lon2 float64, address string) {
		var overrides []Override
		for _, in := range []struct {
			prefix, geo string
			at          Coordinates
		}{{prefix1, geo1, Coordinates{lat1, lon1}}, {prefix2, geo2, Coordinates{lat2, lon2}}} {
			o := Override{Geo: routing.GeoCode(in.geo)}
			o.Prefix, _ = netip.ParsePrefix(in.prefix)
			if in.at != (Coordinates{}) {
				o.Coordinates = &in.at
			}
			overrides = append(overrides, o)
		}
		l, err := overrideLayer(overrides, 0)
		a, parseErr := netip.ParseAddr(address)
		if err != nil || parseErr != nil {
			return
		}
		a = a.Unmap().WithZone("")
		if keyOf(a).hi>>48 == sixToFour && a.Is6() {
			return // the oracle does not support 6to4
		}
		o := oracle{overrides: overrides}
		got, want := fold([]string{""}, nil, l).find(a), o.fact(a)
		if got != want {
			t.Fatalf("%s of %v: got %+v, want %+v", a, overrides, got, want)
		}
	})
}
