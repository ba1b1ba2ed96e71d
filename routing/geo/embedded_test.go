package geo

import (
	"iter"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"meridian/internal/testing/longtest"
	"meridian/routing"
	"meridian/routing/geo/internal/compact"
)

func TestBuiltInOrigin(t *testing.T) {
	got, err := BuiltInOrigin()
	if err != nil {
		t.Fatal(err)
	}
	if got.Source != "DB-IP City Lite" || got.Licence != "CC-BY-4.0" || got.Built.Format(time.DateOnly) != "2026-06-05" {
		t.Errorf("got %+v, want DB-IP City Lite of 2026-06-05 under CC-BY-4.0", got)
	}
	if ranges := got.IPv4 + got.IPv6; ranges > 575_000 { // every node decodes all of them at startup
		t.Errorf("got %d ranges, want at most 575000", ranges)
	}
	if size := len(regionTable); size > 2<<20 {
		t.Errorf("size: got %d bytes, want at most 2 MiB", size)
	}
}

// TestBuiltInFileIsValid checks what a node takes for granted when it decodes
// the table.
func TestBuiltInFileIsValid(t *testing.T) {
	table, err := compact.Decode(regionTable)
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range table.Areas {
		code, err := routing.ParseGeoCode(a.Code)
		if _, known := Country(code); err != nil || string(code) != a.Code || !known {
			t.Errorf("area %v is not a country or a state: %v", a, err)
		}
		if err := (point{a.Point[0], a.Point[1]}).coordinates().Validate(); err != nil {
			t.Errorf("area %v: %v", a, err)
		}
	}
	for _, ranges := range []iter.Seq[compact.Range]{table.IPv4, table.IPv6} {
		var previous compact.Range
		for r := range ranges {
			if r.Start <= previous.Start || r.Area == previous.Area || int(r.Area) > len(table.Areas) {
				t.Fatalf("got range %v after %v", r, previous)
			}
			previous = r
		}
	}
}

// regionPlaces returns places for well-known cloud regions.
func regionPlaces(t *testing.T, names ...string) []Place {
	t.Helper()
	var places []Place
	for _, name := range names {
		at, ok := RegionOf(name)
		if !ok {
			t.Fatalf("region %s is not known", name)
		}
		places = append(places, Place{Name: routing.LocationName(name), Coordinates: &at})
	}
	return places
}

func TestRegionTableFindsTheNearerRegion(t *testing.T) {
	longtest.Mark(t)
	type client struct {
		address string
		code    routing.GeoCode
	}
	tests := []struct {
		nearer, farther string
		clients         []client
	}{
		{"us-west-2", "us-east-1", []client{
			{"128.32.1.1", "US-CA"},       // UC Berkeley
			{"171.64.1.1", "US-CA"},       // Stanford
			{"131.215.1.1", "US-CA"},      // Caltech
			{"128.95.1.1", "US-WA"},       // University of Washington
			{"128.223.1.1", "US-OR"},      // University of Oregon
			{"2607:f140::1", "US-CA"},     // UC Berkeley
			{"2607:4000:200::1", "US-WA"}, // University of Washington
			{"2002:8020:101::1", "US-CA"}, // 6to4 at UC Berkeley
			{"137.82.1.1", "CA-BC"},       // University of British Columbia
			{"148.231.1.1", "MX"},         // Autonomous University of Baja California
		}},
		{"us-east-1", "us-west-2", []client{
			{"18.9.22.69", "US-MA"},   // MIT
			{"128.59.1.1", "US-NY"},   // Columbia
			{"128.112.1.1", "US-NJ"},  // Princeton
			{"130.207.1.1", "US-GA"},  // Georgia Tech
			{"128.227.1.1", "US-FL"},  // University of Florida
			{"2607:f470::1", "US-PA"}, // University of Pennsylvania
			{"128.100.1.1", "CA-ON"},  // University of Toronto
		}},
		{"ap-southeast-3", "ap-southeast-6", []client{{"130.95.1.1", "AU-WA"}}},  // University of Western Australia
		{"ap-southeast-6", "ap-southeast-3", []client{{"129.78.1.1", "AU-NSW"}}}, // University of Sydney
		{"us-east-1", "us-west-2", []client{{"143.107.1.1", "BR"}}},              // University of São Paulo
		{"brazilsoutheast", "brazilsouth", []client{{"150.161.1.1", "BR"}}},      // Federal University of Pernambuco
		{"ap-northeast-1", "eu-north-1", []client{{"77.34.1.1", "RU"}}},          // Rostelecom, Far East
		{"eu-north-1", "ap-northeast-1", []client{{"93.180.0.18", "RU"}}},        // Moscow State University
		{"asia-south2", "asia-south1", []client{{"103.27.9.1", "IN"}}},           // IIT Delhi
		{"asia-south1", "asia-south2", []client{{"103.21.125.1", "IN"}}},         // IIT Bombay
		{"chinanorth", "chinaeast", []client{{"166.111.4.100", "CN"}}},           // Tsinghua
		{"chinaeast", "chinanorth", []client{{"202.96.209.5", "CN"}}},            // China Telecom, Shanghai
		{"eu-west-1", "us-east-1", []client{{"52.208.1.1", "IE"}}},               // AWS, a US company, in Ireland
	}
	var names []string
	for _, tt := range tests {
		names = append(names, tt.nearer, tt.farther)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	table := mustTable(t, mustOpen(t, Options{}), regionPlaces(t, names...), nil)
	for _, tt := range tests {
		for _, c := range tt.clients {
			info := infoOf(table, addr(c.address))
			rank := func(name string) int { return slices.Index(info.Rank, routing.LocationID(slices.Index(names, name))) }
			if info.Geo != c.code || rank(tt.nearer) >= rank(tt.farther) {
				t.Errorf("%s: got %s with %s at rank %d and %s at rank %d, want %s and that order", c.address, info.Geo, tt.nearer, rank(tt.nearer), tt.farther, rank(tt.farther), c.code)
			}
		}
	}
}

// TestDatabaseOverRegionTable layers records of different precision over the
// built-in entries for Californian universities.
func TestDatabaseOverRegionTable(t *testing.T) {
	longtest.Mark(t)
	boston := Coordinates{42.36, -71.06}
	tests := []struct {
		prefix              string
		record              mmdbtype.Map
		code                routing.GeoCode
		codeFrom, pointFrom string
	}{
		{"128.32.1.0/24", maxMind("US", "", nil), "US-CA", "embedded", "embedded"},
		{"128.32.2.0/24", maxMind("US", "CA", nil), "US-CA", "db.mmdb", "embedded"},
		{"128.32.3.0/24", maxMind("US", "MA", nil), "US-MA", "db.mmdb", "state"},
		{"128.32.4.0/24", maxMind("DE", "", nil), "DE", "db.mmdb", "country"},
		{"128.32.5.0/24", maxMind("US", "MA", &boston), "US-MA", "db.mmdb", "db.mmdb"},
		{"128.32.6.0/24", maxMind("US", "", &boston), "US", "db.mmdb", "db.mmdb"},
	}
	var networks []network
	for _, tt := range tests {
		networks = append(networks, network{tt.prefix, tt.record})
	}
	s := mustOpen(t, Options{Databases: []string{write(t, t.TempDir(), "db.mmdb", mmdb(t, "GeoLite2-City", time.Now(), networks...))}})
	for _, tt := range tests {
		if d := s.Describe(prefix(tt.prefix).Addr()); d.Geo != tt.code || d.GeoSource != tt.codeFrom || d.CoordinatesSource != tt.pointFrom {
			t.Errorf("got %s, want %s (%s) with coordinates from %s", d, tt.code, tt.codeFrom, tt.pointFrom)
		}
	}
}

// TestEmbeddedKnowsAddresses looks up well-known addresses, and ignores their states.
func TestEmbeddedKnowsAddresses(t *testing.T) {
	longtest.Mark(t)
	s := mustOpen(t, Options{})
	country := func(code routing.GeoCode) string {
		name, _, _ := strings.Cut(string(code), "-")
		return name
	}
	tests := []struct{ address, want string }{
		{"8.8.8.8", "US"},                      // Google Public DNS
		{"193.0.6.139", "NL"},                  // RIPE NCC
		{"202.12.29.175", "AU"},                // APNIC
		{"200.160.2.3", "BR"},                  // NIC.br
		{"133.11.0.1", "JP"},                   // University of Tokyo
		{"130.237.28.40", "SE"},                // KTH
		{"129.132.1.1", "CH"},                  // ETH
		{"168.126.63.1", "KR"},                 // KT
		{"196.25.1.1", "ZA"},                   // Telkom
		{"2607:f140::1", "US"},                 // UC Berkeley
		{"2001:67c:2e8:22::c100:68b", "NL"},    // RIPE NCC
		{"240e::1", "CN"},                      // China Telecom
		{"2804:14c::1", "BR"},                  // Claro
		{"::ffff:193.0.6.139", "NL"},           // mapped
		{"2002:808:808::1", "US"},              // 6to4
		{"10.1.2.3", "WORLD"},                  // private
		{"192.0.2.1", "WORLD"},                 // documentation
		{"127.0.0.1", "WORLD"},                 // loopback
		{"239.1.1.1", "WORLD"},                 // multicast
		{"0.0.0.0", "WORLD"},                   // "this" network
		{"255.255.255.255", "WORLD"},           // broadcast
		{"fe80::1", "WORLD"},                   // link-local
		{"fd00::1", "WORLD"},                   // unique local
		{"2001:db8::1", "WORLD"},               // documentation
		{"2001:0:808:808::f7f7:f7f7", "WORLD"}, // Teredo of 8.8.8.8
		{"64:ff9b::808:808", "WORLD"},          // NAT64
		{"::", "WORLD"},
		{"ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff", "WORLD"},
	}
	table := mustTable(t, s, nil, nil)
	for _, tt := range tests {
		d := s.Describe(addr(tt.address))
		if country(d.Geo) != tt.want || (d.GeoSource == sourceEmbedded) != (tt.want != "WORLD") {
			t.Errorf("Describe %s: got %s, want %s", tt.address, d, tt.want)
		}
		if got := infoOf(table, addr(tt.address).Unmap()).Geo; country(got) != tt.want {
			t.Errorf("table, %s: got %s, want %s", tt.address, got, tt.want)
		}
	}
	if got := s.Describe(netip.Addr{}); got.Geo != routing.World || got.Coordinates != nil {
		t.Errorf("the zero address: got %s", got)
	}
}

// TestHierarchySurprises checks countries whose regional grouping is not obvious, by looking up an
// overridden address for each.
func TestHierarchySurprises(t *testing.T) {
	longtest.Mark(t)
	groups := map[string]string{
		"TR": "GEO-ME", "IL": "GEO-ME", "CY": "GEO-EU", "RU": "GEO-EU",
		"AM": "GEO-AS", "AZ": "GEO-AS", "GE": "GEO-AS", "KZ": "GEO-AS",
		"EG": "GEO-AF", "MX": "GEO-NA", "GL": "GEO-NA", "PR": "GEO-NA",
		"CX": "GEO-AS", "CC": "GEO-AS", "IO": "GEO-AS",
		"XJ": "GEO-EU", "XK": "GEO-EU", "XE": "GEO-NA", "XS": "GEO-NA",
	}
	var overrides []Override
	clients := make(map[string]netip.Addr)
	for country := range groups {
		client := netip.AddrFrom4([4]byte{10, byte(len(clients)), 0, 1})
		clients[country] = client
		overrides = append(overrides, Override{Prefix: netip.PrefixFrom(client, 24).Masked(), Geo: routing.GeoCode(country)})
	}
	table := mustTable(t, mustOpen(t, Options{Overrides: overrides}), randomPlaces(2), nil)
	for country, group := range groups {
		t.Run(country+" is in "+group, func(t *testing.T) {
			info := infoOf(table, clients[country])
			if string(info.Geo) != country || string(info.Geo.Parent()) != group || info.Geo.Parent().Parent() != routing.World {
				t.Errorf("got %s in %s in %s", info.Geo, info.Geo.Parent(), info.Geo.Parent().Parent())
			}
			if len(info.Rank) != 2 {
				t.Errorf("got rank %v, want two places: the country has a point", info.Rank)
			}
		})
	}
}

func TestDescriptionString(t *testing.T) {
	longtest.Mark(t)
	at := Coordinates{52.5, 13.4}
	s := mustOpen(t, Options{Overrides: []Override{
		{Prefix: prefix("10.0.0.0/8"), Geo: "DE", Coordinates: &at},
		{Prefix: prefix("10.1.0.0/16"), Geo: "US-WA"},
		{Prefix: prefix("10.2.0.0/16"), Geo: "GEO-EU"},
	}})
	tests := map[string]string{
		"10.0.0.1":         "DE (overrides) at 52.50,13.40 (overrides)",
		"10.1.0.1":         "US-WA (overrides) at 47.40,-121.60 (state)",
		"10.2.0.1":         "GEO-EU (overrides)",
		"193.0.6.139":      "NL (embedded) at 52.37,4.90 (country)",
		"2002:a00:1::1":    "DE (overrides) at 52.50,13.40 (overrides)",
		"2001:0:1::3fff:1": "WORLD",
	}
	for a, want := range tests {
		if got := describe(s, addr(a)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if !strings.Contains(describe(s, netip.Addr{}), "WORLD") {
		t.Errorf("the zero address: %s", describe(s, netip.Addr{}))
	}
}
