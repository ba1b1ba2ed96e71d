package dnsserver

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"meridian/internal/network/dnswire"
	"meridian/internal/testing/geotest"
	"meridian/routing"
)

// performanceSnapshot has one Performance profile over geotest.Regions.
func performanceSnapshot(t testing.TB, clients *routing.ClientTable, exploration float64) *routing.Snapshot {
	t.Helper()
	plan := routing.Plan{Profiles: []routing.Profile{profile("contoso", routing.Performance, 30)}, Exploration: exploration}
	for _, region := range geotest.Regions() {
		plan.Locations = append(plan.Locations, routing.Location{Name: region.Name, Display: string(region.Name)})
		plan.Profiles[0].Endpoints = append(plan.Profiles[0].Endpoints, locationEndpoint(region.Name))
	}
	structure, err := routing.Build(&plan, clients)
	if err != nil {
		t.Fatal(err)
	}
	state := structure.NewState()
	for i := range state.Locations {
		state.Locations[i].Gateways = []routing.Gateway{{Node: "n", Addr: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}), Health: routing.Up}}
	}
	return structure.Publish(state, nil).Exact()
}

func performanceView(t testing.TB, s *routing.Snapshot) *View {
	t.Helper()
	zone := Zone{Origin: testZone, NameServers: newWorld(t).zone(t).NameServers, Profiles: map[dnswire.Name]routing.ProfileID{"contoso.gtm.test.": 0}}
	view, err := Build(Content{Zones: []Zone{zone}, Snapshot: s}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return view
}

// TestExplorationAfterANewClientTable checks that a view follows a new client table
// without losing counts, and that only real queries explore.
func TestExplorationAfterANewClientTable(t *testing.T) {
	tableOf := func(info routing.ClassInfo) *routing.ClientTable {
		table, err := routing.NewClientTable(func(func(routing.Block) bool) {}, []routing.ClassInfo{info})
		if err != nil {
			t.Fatal(err)
		}
		return table
	}
	const queries = 1000
	first := performanceSnapshot(t, tableOf(routing.ClassInfo{Geo: routing.World, Rank: []routing.LocationID{0}}), 0.5)
	old := performanceView(t, first)

	// Without the first location's gateway, the answer sets get other ids.
	structure := first.WithClients(tableOf(routing.ClassInfo{Geo: routing.World, Rank: []routing.LocationID{1}, Explore: 2, Explores: true}))
	state := structure.NewState()
	state.Locations[1], state.Locations[2] = first.LocationState(1), first.LocationState(2)
	view, err := old.With(structure.Publish(state, nil), false)
	if err != nil {
		t.Fatal(err)
	}
	query, w := mustQuery(t, "A contoso.gtm.test. +subnet=81.0.0.0/24"), newTestWorker(t, unlimited(), old)
	w.respond(nil, query, someClient(UDP), time.Unix(1000, 0)) // a query that still has the old view
	w.server.Publish(view)
	for draw := range uint64(queries) {
		w.respond(nil, query, someClient(UDP), time.Unix(1000, 0))
		reply, err := view.Ask(Question{Name: "contoso.gtm.test.", Type: dnswire.TypeA, Resolver: someClient(UDP).Addr, Draw: draw})
		if err != nil || len(reply.Answers) != 1 || reply.Answers[0].Data != "192.0.2.1" {
			t.Fatalf("Ask: got %+v, %v; want 192.0.2.1", reply.Answers, err)
		}
	}
	got, explored := view.LocationAnswers(), w.counters.explored.Load()
	if got["eastus"] != 1 || got["westeurope"] != explored || got["westus2"] != queries-explored || explored < 350 || explored > 650 {
		t.Errorf("got answers %v, %d explored; want 1 for eastus, and about half each for westus2 and, explored, westeurope", got, explored)
	}
}

// BenchmarkLearned answers queries from 100,000 client networks, with the built-in
// table alone and with a learned route for each of them.
func BenchmarkLearned(b *testing.B) {
	networks := geotest.Networks(100_000)
	queries := make([][]byte, len(networks))
	for i, network := range networks {
		queries[i] = mustQuery(b, "A contoso.gtm.test. +subnet="+network.String())
	}
	for _, n := range []int{0, len(networks)} {
		table, err := geotest.WorldTable(geotest.Learned(networks[:n]))
		if err != nil {
			b.Fatal(err)
		}
		view := performanceView(b, performanceSnapshot(b, table, 0.02))
		b.Run(fmt.Sprintf("networks=%d", n), func(b *testing.B) {
			w, buf, peer, now := newTestWorker(b, unlimited(), view), make([]byte, 0, maxUDP), someClient(UDP), time.Unix(1000, 0)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				w.respond(buf, queries[i%len(queries)], peer, now)
			}
			b.ReportMetric(float64(table.Len()), "blocks")
		})
	}
}
