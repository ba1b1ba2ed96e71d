package dnsserver

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"meridian/internal/network/dnswire"
	"meridian/routing"
)

// BenchmarkPublishLarge measures what one location's verdict costs from State
// to View: 10,000 profiles of 20 endpoints, 300 locations.
func BenchmarkPublishLarge(b *testing.B) {
	plan := &routing.Plan{}
	names := map[dnswire.Name]routing.ProfileID{}
	for i := range 300 {
		plan.Locations = append(plan.Locations, routing.Location{Name: routing.LocationName(fmt.Sprintf("l%d", i))})
	}
	rank := make([]routing.LocationID, 300)
	for i := range rank {
		rank[i] = routing.LocationID(i)
	}
	for i := range 10_000 {
		p := routing.Profile{Name: routing.ProfileName(fmt.Sprintf("p%d", i)), TTL: 30}
		for j := range 20 {
			l := plan.Locations[(i*7+j*11)%300].Name
			p.Endpoints = append(p.Endpoints, routing.Endpoint{Name: routing.EndpointName(l), Target: routing.Target{Kind: routing.TargetLocation, Location: l}})
		}
		plan.Profiles = append(plan.Profiles, p)
		names[dnswire.Name(p.Name)+"."+testZone] = routing.ProfileID(i)
	}
	clients, err := routing.NewClientTable(slices.Values([]routing.Block{}), []routing.ClassInfo{{Geo: routing.World, Rank: rank}})
	if err != nil {
		b.Fatal(err)
	}
	structure, err := routing.Build(plan, clients)
	if err != nil {
		b.Fatal(err)
	}
	st := structure.NewState()
	for i := range st.Locations {
		st.Locations[i].Gateways = []routing.Gateway{{Node: "n", Addr: netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), Health: routing.Up}}
	}
	c := Content{Zones: []Zone{{Origin: testZone, NameServers: []NameServer{{Name: "ns.example.net."}}, Profiles: names}}}
	c.Snapshot = structure.Publish(st, nil)
	view, err := Build(c, nil)
	if err != nil {
		b.Fatal(err)
	}
	for i := 0; b.Loop(); i++ {
		id := routing.LocationID(i % 300)
		l := c.Snapshot.LocationState(id)
		l.Gateways = slices.Clone(l.Gateways)
		l.Gateways[0].Health = routing.Down - l.Gateways[0].Health + routing.Up // the other of the two
		c.Snapshot = c.Snapshot.Update(&routing.Change{Locations: map[routing.LocationID]routing.LocationState{id: l}})
		if view, err = view.With(c.Snapshot, false); err != nil {
			b.Fatal(err)
		}
	}
}
