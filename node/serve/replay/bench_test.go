package replay

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/node/base/history"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/geo/rtt"
)

func regions() []routing.LocationName {
	return []routing.LocationName{"westus2", "eastus", "westeurope", "japaneast", "brazilsouth"}
}

// startLarge starts five name servers with 500 healthy services and the built-in geo table.
func startLarge(b *testing.B) (*fixture, *snapshot.Live) {
	var text strings.Builder
	text.WriteString(nodetest.Header + "geo: {learn: apply}\nprofiles:\n")
	for i := range 500 {
		fmt.Fprintf(&text, "  - name: service%d\n    trafficRoutingMethod: Performance\n    endpoints:\n", i)
		for j, region := range regions() {
			fmt.Fprintf(&text, "      - {name: %s, endpointLocation: %[1]s, target: 198.18.%d.%d}\n", region, 2*j+i/250, 1+i%250)
		}
	}
	f := newFixture(b)
	f.compiler.Atlas = snapshot.OpenAtlas
	l, healthy := f.plan(text.String()), map[routing.EndpointID]routing.EndpointState{}
	for id := range l.Snapshot.Size().Endpoints {
		healthy[routing.EndpointID(id)] = routing.EndpointState{Health: routing.Up}
	}
	l = changed(l, &routing.Change{Endpoints: healthy})
	for _, region := range regions() {
		f.start(string(region), l)
	}
	return f, l
}

// measure reports the size of a stream, and the time of a lookup without a cached plan.
func (f *fixture) measure(b *testing.B, stream history.Stream, at time.Time) {
	log, _ := f.refresh(b.Context(), stream, time.Time{}, time.Time{})
	f.copy.Maintain(f.now)
	for b.Loop() {
		f.cache = nil
		got := must(f.Resolve(b.Context(), api.ResolveRequest{Name: "service7", Type: "A", Client: netip.MustParsePrefix("8.8.8.0/24"), At: at, Explain: true}))
		if g := got.Groups[0]; len(g.Nodes) != len(f.servers) || g.Notes != nil {
			b.Fatalf("got %+v, want one group without notes", got.Groups)
		}
	}
	b.ReportMetric(float64(log.Size())/1e6, "MB")
	b.ReportMetric(f.now.Sub(startOf(log.Segments(time.Time{}, time.Time{})[0])).Hours()/24, "days")
}

// BenchmarkThirtyDays has one endpoint that changes its health every minute.
func BenchmarkThirtyDays(b *testing.B) {
	f, up := startLarge(b)
	states := []*snapshot.Live{withEndpoint(up, "service7/eastus", routing.EndpointState{Health: routing.Down}), up}
	for minute := range 30 * 24 * 60 {
		f.now = f.now.Add(time.Minute)
		for _, s := range f.servers {
			s.Record(f.now.Add(-time.Second)) // a separate heartbeat
			s.serve(states[minute%2])
		}
	}
	f.measure(b, history.Routing, f.now.Add(-20*24*time.Hour))
}

// BenchmarkLearnedLatency has 100,000 routed networks, of which 10,000 move within a day.
func BenchmarkLearnedLatency(b *testing.B) {
	f, l := startLarge(b)
	rng, entries := rand.New(rand.NewPCG(1, 1)), make([]rtt.Entry, 100_000)
	for i := range entries {
		entries[i].Scope.Network = rtt.Network(netip.AddrFrom4([4]byte{byte(11 + rng.IntN(110)), byte(rng.Uint32()), byte(rng.Uint32())}))
		entries[i].Prefer = []routing.LocationName{pick(rng, regions()...), pick(rng, regions()...)}
	}
	for range 5 {
		for range 2500 {
			entries[rng.IntN(len(entries))].Prefer[0] = pick(rng, regions()...)
		}
		f.now = f.now.Add(6 * time.Hour)
		next := must(l.WithLearned(rtt.NewTable(entries)))
		for _, s := range f.servers {
			s.serve(next)
		}
	}
	at := f.now
	f.now, f.servers[0].live = f.now.Add(61*time.Minute), l // the segments are compressed, and the client table cannot be reused
	f.measure(b, history.Latency, at)
}
