package geo

import (
	"flag"
	"fmt"
	"math"
	"net/netip"
	"strings"
	"testing"

	"github.com/oschwald/maxminddb-golang/v2"

	"meridian/routing"
)

var compareWith = flag.String("compare", "", "mmdb `file` that TestCompare compares the built-in table with")

// share is the part of some networks for which a built-in table agrees with a
// reference database.
type share struct{ addresses, allAddresses, networks, allNetworks float64 }

// add counts a network of the given size, of which a fraction agrees. Large
// networks have no more weight than small ones in the share of networks.
func (s *share) add(size, fraction float64) {
	s.addresses += size * fraction
	s.allAddresses += size
	s.networks += fraction
	s.allNetworks++
}

func (s *share) String() string {
	return fmt.Sprintf("%5.1f %% of addresses, %5.1f %% of %.0f networks", 100*s.addresses/s.allAddresses, 100*s.networks/s.allNetworks, s.allNetworks)
}

// agreement is the result of a comparison for one address family. state and
// coast cover the networks that the reference places in a US state.
type agreement struct{ country, state, coast share }

// add counts a network, whose location is want according to the reference.
func (a *agreement) add(table *routing.ClientTable, network netip.Prefix, want fact, coasts []Place) {
	at := want.viewpoint(0, 0).at
	nearer := routing.LocationID(0)
	if at.DistanceKm(*coasts[1].Coordinates) < at.DistanceKm(*coasts[0].Coordinates) {
		nearer = 1
	}
	var country, state, coast float64
	for b := table.Find(network.Addr()); int(b) < table.Len() && table.Prefix(b).Overlaps(network); b++ {
		fraction := math.Ldexp(1, min(0, network.Bits()-table.Prefix(b).Bits()))
		got := table.Info(table.Class(b))
		if got.Geo != routing.World && got.Geo[:2] == want.geo[:2] {
			country += fraction
		}
		if got.Geo == want.geo {
			state += fraction
		}
		if len(got.Rank) > 0 && got.Rank[0] == nearer {
			coast += fraction
		}
	}
	size := math.Ldexp(1, -network.Bits())
	a.country.add(size, country)
	if strings.HasPrefix(string(want.geo), "US-") {
		a.state.add(size, state)
		a.coast.add(size, coast)
	}
}

// TestCompare reports how well the built-in table agrees with any mmdb file:
//
//	go test ./routing/geo -run 'TestCompare$' -v -compare /path/to/GeoLite2-City.mmdb
//
// It fails if the table sends less than 90 % of the addresses in US states
// to the nearer of us-east-1 and us-west-2.
func TestCompare(t *testing.T) {
	if *compareWith == "" {
		t.Skip("needs -compare FILE")
	}
	db, err := maxminddb.Open(*compareWith)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	reference := mustOpen(t, Options{Databases: []string{*compareWith}})
	if d := reference.Databases()[0]; d.Error != "" {
		t.Fatal(d.Error)
	}
	coasts := regionPlaces(t, "us-east-1", "us-west-2")
	table := mustTable(t, mustOpen(t, Options{}), coasts, nil)
	var ipv4, ipv6 agreement
	for network := range db.Networks() {
		p, family := network.Prefix(), &ipv6
		if p.Addr().Is4() {
			family = &ipv4
		}
		if want := reference.current.Load().find(p.Addr()); want.geo != "" && want.geoFrom != builtInSource {
			family.add(table, p, want, coasts)
		}
	}
	for name, a := range map[string]*agreement{"IPv4": &ipv4, "IPv6": &ipv6} {
		if a.country.allNetworks == 0 {
			continue
		}
		t.Logf("%s:\nsame country:     %s\nsame US state:    %s\nnearer US region: %s", name, &a.country, &a.state, &a.coast)
		if a.coast.addresses < 0.9*a.coast.allAddresses {
			t.Errorf("%s: got the nearer US region for %s, want at least 90 %% of addresses", name, &a.coast)
		}
	}
}
