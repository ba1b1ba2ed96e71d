package forecast

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// generator creates random plans, overrides, health statuses and clients.
type generator struct{ *rand.Rand }

func (w *generator) plan() *routing.Plan {
	p := &routing.Plan{}
	for i := range 2 + w.IntN(6) {
		name := fmt.Sprintf("l%d", i)
		p.Locations = append(p.Locations, routing.Location{Name: routing.LocationName(name), Display: name})
	}
	profiles := 1 + w.IntN(6)
	for i := range profiles {
		p.Profiles = append(p.Profiles, w.profile(p, i, i == profiles-1))
	}
	return p
}

// profile returns a random profile that may nest earlier ones. Only the last profile has endpoints
// without a location, because it has no parent to inherit one from.
func (w *generator) profile(plan *routing.Plan, i int, last bool) routing.Profile {
	p := routing.Profile{
		Name: routing.ProfileName(fmt.Sprintf("p%d", i)), Method: routing.Method(w.IntN(6)), TTL: 60,
		Strict: w.IntN(2) == 0, NoMatchNoData: true, PartialFamilies: true, ByCapacity: w.IntN(4) == 0, MaxReturn: w.IntN(4),
	}
	codes := []routing.GeoCode{routing.World, "GEO-EU", "DE", "US", "JP", "FR", "GEO-AS", "CA"}
	for j := range 1 + w.IntN(7) {
		at := plan.Locations[w.IntN(len(plan.Locations))].Name
		e := routing.Endpoint{
			Name: routing.EndpointName(fmt.Sprintf("e%d", j)), Weight: w.IntN(1000), Priority: w.IntN(3), Location: at, Geo: codes[j : j+1],
			Target: routing.Target{Kind: routing.TargetAddress, Addr: netip.AddrFrom4([4]byte{192, 0, byte(i), byte(j)})},
		}
		if w.IntN(3) == 0 {
			first := netip.AddrFrom4([4]byte{byte(1 + 30*j)})
			e.Subnets = []routing.AddrRange{{First: first, Last: addOffset(first, uint32(w.IntN(20<<24)))}}
		}
		switch kind := w.IntN(4); {
		case p.Method == routing.MultiValue:
		case kind == 0:
			e.Target = routing.Target{Kind: routing.TargetLocation, Location: at}
		case kind == 1 && i > 0:
			e.Target = routing.Target{Kind: routing.TargetProfile, Profile: plan.Profiles[w.IntN(i)].Name}
		case kind == 2 && last && p.Method != routing.Performance:
			e.Location = ""
		}
		p.Endpoints = append(p.Endpoints, e)
	}
	return p
}

// clientTable assigns a class to each of the first 224 /8 networks.
func (w *generator) clientTable(locations int) *routing.ClientTable {
	classes := []routing.ClassInfo{{Geo: routing.World}}
	for _, code := range []routing.GeoCode{"DE", "US", "JP", "FR", "BR", "CA"} {
		info := routing.ClassInfo{Geo: code}
		for _, l := range w.Perm(locations)[:w.IntN(locations+1)] {
			if len(info.Rank) > 0 && w.IntN(4) == 0 {
				info.Ties = append(info.Ties, uint16(len(info.Rank)))
			}
			info.Rank = append(info.Rank, routing.LocationID(l))
		}
		classes = append(classes, info)
	}
	var blocks []routing.Block
	for i := range 224 {
		blocks = append(blocks, routing.Block{Prefix: netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(i)}), 8), Class: routing.ClassID(w.IntN(len(classes)))})
	}
	t, err := routing.NewClientTable(slices.Values(blocks), classes)
	if err != nil {
		panic(err)
	}
	return t
}

func (w *generator) state(s *routing.Structure) *routing.State {
	st := s.NewState()
	shed := func() uint16 {
		if w.IntN(6) == 0 {
			return uint16(w.IntN(routing.Slots + 1))
		}
		return 0
	}
	rarely := func() routing.Switch { return routing.Switch(max(0, w.IntN(8)-5)) }
	for i := range st.Endpoints {
		st.Endpoints[i] = routing.EndpointState{Switch: rarely(), Health: routing.Health(w.IntN(4)), Shed: shed()}
		st.Endpoints[i].Steered = routing.Steered{Slots: shed(), Sticky: w.IntN(2) == 0}
	}
	for i := range st.Locations {
		st.Locations[i] = routing.LocationState{Switch: rarely(), Shed: shed(), Units: w.IntN(64)}
		for k := range w.IntN(4) {
			st.Locations[i].Gateways = append(st.Locations[i].Gateways, routing.Gateway{
				Node: fmt.Sprintf("n%d", k), Addr: netip.AddrFrom4([4]byte{203, 0, byte(i), byte(k)}), Health: routing.Health(w.IntN(4)), Warmup: uint8(w.IntN(2) * w.IntN(16)),
			})
		}
	}
	return st
}

func (w *generator) clients() (out []Clients) {
	for range 1 + w.IntN(300) {
		c := routing.Client{Addr: netip.AddrFrom4([4]byte{byte(w.IntN(224)), byte(w.IntN(256)), byte(w.IntN(256))})}
		if w.IntN(2) == 0 {
			c.Bits = 24
		}
		out = append(out, Clients{Client: c, Weight: 1000 * w.ExpFloat64()})
	}
	return out
}

// measureShares sends queries from random clients, and returns the share that each destination
// gets.
func (w *generator) measureShares(s Side, profile routing.ProfileID, clients []Clients, queries int) map[string]float64 {
	until, total := make([]float64, len(clients)), 0.0
	for i, c := range clients {
		total += c.Weight
		until[i] = total
	}
	bySet := map[routing.SetID]int{}
	var d routing.Decision
	for range queries {
		i, _ := slices.BinarySearch(until, w.Float64()*total)
		s.Decide(&routing.Query{Profile: profile, Client: clients[i].Client, Draw: w.Uint64()}, &d)
		bySet[d.Set]++
	}
	out := map[string]float64{}
	for id, n := range bySet {
		part := float64(n) / float64(queries)
		if id == routing.NoSet {
			out[""] += part
			continue
		}
		set := s.Set(id)
		if set.Location != routing.NoLocation {
			out[string(s.Plan().Locations[set.Location].Name)] += part
		}
		for _, e := range set.Endpoints {
			p, j := s.Endpoint(e)
			name := string(s.Plan().Profiles[p].Endpoints[j].Location)
			if name == "" {
				name = string(s.Plan().Profiles[p].Name) + "/" + string(s.Plan().Profiles[p].Endpoints[j].Name)
			}
			out[name] += part / float64(len(set.Endpoints))
		}
	}
	return out
}

// TestForecastMatchesQueries compares forecasts for random plans and states with the results of
// 100,000 queries.
func TestForecastMatchesQueries(t *testing.T) {
	longtest.Mark(t)
	const within = 0.01
	methods, moved := map[routing.Method]int{}, 0
	for seed := range uint64(200) {
		w := &generator{rand.New(rand.NewPCG(seed, 7))}
		plan := w.plan()
		s, err := routing.Build(plan, w.clientTable(len(plan.Locations)))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		before := Side{Snapshot: s.Publish(w.state(s), nil)}
		after := Side{Snapshot: s.Publish(w.state(s), before.Snapshot)}
		id := routing.ProfileID(len(plan.Profiles) - 1) // the last profile can nest all the others
		clients := w.clients()
		f := Make(&Input{Before: before, After: after, Clients: clients, Profiles: []routing.ProfileName{plan.Profiles[id].Name}})
		methods[plan.Profiles[id].Method]++
		if f.Profiles[0].Moved > 0.05 {
			moved++
		}
		got := map[string]float64{"": f.Profiles[0].Unanswered}
		for _, l := range f.Profiles[0].Locations {
			got[l.ID] = l.After
		}
		want := w.measureShares(after, id, clients, 100_000)
		for name := range want {
			got[name] += 0
		}
		for name, share := range got {
			if math.Abs(share-want[name]) > within {
				t.Errorf("seed %d, %v: %q: got a forecast of %.4f, but %.4f of the queries", seed, plan.Profiles[id].Method, name, share, want[name])
			}
		}
	}
	if len(methods) != 6 || moved < 50 {
		t.Errorf("got the methods %v and %d scenarios that move clients, want all six and at least 50", methods, moved)
	}
}
