package geo

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"meridian/internal/testing/longtest"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

func exportedTime(location routing.LocationName, ms float64, samples int) rtt.Estimate {
	return rtt.Estimate{Location: location, Ms: ms, Samples: samples, Networks: 1, Updated: time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)}
}

func TestExportLatency(t *testing.T) {
	tokyo := routing.ParseLocationName("東京")
	network, resolver := rtt.Scope{Network: prefix("198.51.100.0/24")}, rtt.Scope{Network: prefix("2001:db8:1::/48")}
	learned := rtt.NewTable([]rtt.Entry{
		{Scope: network, Traffic: 10, Times: []rtt.Estimate{exportedTime("westeurope", 12.3, 40), exportedTime("westus2", 150, 1), exportedTime("removed", 5, 40)}},
		{Scope: resolver, Traffic: 1, Times: []rtt.Estimate{exportedTime("westeurope", 1, 40)}},
		{Scope: resolver, Kind: rtt.KindResolver, Traffic: 20, Times: []rtt.Estimate{exportedTime(tokyo, 0.01, 40)}},
		{Scope: rtt.Scope{Area: rtt.Area{Code: "US"}}, Kind: rtt.KindArea, Traffic: 99, Times: []rtt.Estimate{exportedTime("westus2", 50, 40)}},
	})
	csv, omitted := ExportLatency(learned, samplePlaces(), false)
	want := "client,location,ms,samples,updated\n" +
		"2001:db8:1::/48," + string(tokyo) + ",0.1,40,2026-01-02T03:04:00Z\n" +
		"198.51.100.0/24,westeurope,12.3,40,2026-01-02T03:04:00Z\n"
	if string(csv) != want || omitted != 1 {
		t.Errorf("got %d omitted rows and\n%swant 1 and\n%s", omitted, csv, want)
	}
	parsed, err := ParseLatency("export.csv", csv, samplePlaces())
	if err != nil || len(parsed.Warnings()) > 0 {
		t.Fatalf("reading the export as a latency table: %v", err)
	}
	if diff := cmp.Diff(map[netip.Prefix]times{network.Network: {"westeurope": 12.3}, resolver.Network: {tokyo: 0.1}}, parsed.networks); diff != "" {
		t.Errorf("latency table (-want +got):\n%s", diff)
	}

	csv, omitted = ExportLatency(learned, samplePlaces(), true)
	if samples, _, err := readSamples(string(csv)); err != nil || len(samples) != 3 || omitted != 0 {
		t.Errorf("all rows: got %q, %d omitted, %v, want 3 samples", samples, omitted, err)
	}
}

// TestLargeExportIsALatencyTable checks that an export keeps the busiest networks, fits
// into a service document, and does not make client coordinates coarser.
func TestLargeExportIsALatencyTable(t *testing.T) {
	const networks = maxExportClients + 1000
	longtest.Mark(t)
	for _, locations := range []int{1, 9} { // limited by clients, and by bytes
		names := routing.LocationNames{}
		var places []Place
		for i := range locations {
			name := routing.LocationName(fmt.Sprint("region", i))
			names.Add(name, string(name))
			places = append(places, Place{Name: name, Coordinates: &Coordinates{Latitude: 40, Longitude: float64(40*i - 170)}})
		}
		entries := make([]rtt.Entry, networks)
		for i := range entries {
			e := &entries[i]
			e.Scope.Network, e.Traffic = rtt.Network(netip.AddrFrom4([4]byte{byte(60 + i%40), byte(i / 40 % 256), byte(i / 10240), 0})), float64(i)
			for k, p := range places {
				e.Times = append(e.Times, exportedTime(p.Name, float64(10+(i+37*k)%200), 100))
			}
		}
		csv, omitted := ExportLatency(rtt.NewTable(entries), names, false)
		parsed, err := ParseLatency("export.csv", csv, names)
		if err != nil {
			t.Fatal(err)
		}
		kept := len(parsed.networks)
		if len(csv) > maxExportBytes || kept > min(maxExportClients, maxPoints/2) || kept < 10_000 || omitted != (networks-kept)*locations {
			t.Errorf("%d locations: got %d bytes, %d networks and %d omitted rows", locations, len(csv), kept, omitted)
		}
		if busiest := entries[networks-1].Scope.Network; len(parsed.networks[busiest]) != locations || !strings.HasSuffix(string(csv), "Z\n") {
			t.Errorf("%d locations: got %v for the busiest network, want all locations", locations, parsed.networks[busiest])
		}
		if locations == 1 {
			continue
		}
		source, err := Open(Options{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := source.Table(places, parsed, nil); err != nil {
			t.Errorf("%d locations: building the client table: %v", locations, err)
		}
	}
}
