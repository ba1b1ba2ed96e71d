package publisher

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

const slowDocument = head + `
locations:
  - {name: West US 2, slowStart: 16s, gateways: [{name: w1, addresses: [192.0.2.10]}, {name: w2, addresses: [192.0.2.11, 192.0.2.12]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Weighted, weightByCapacity: true}
`

// TestSlowStartIsPublished: each step of a warm-up is published, and nothing
// before or after it. A name server that starts meanwhile serves the same.
func TestSlowStartIsPublished(t *testing.T) {
	g := compiled(t, slowDocument, nil)
	clocktest.Bubble(t, func(t *testing.T) {
		first := time.Now()
		row := func(second routing.Health, since time.Time) healthprobe.Row {
			at := time.Now()
			return healthprobe.Row{Observer: "e1", Location: "westeurope", Boot: 1, N: uint64(at.UnixNano()), At: at, Entries: []healthprobe.Entry{
				{Target: "@westeurope/e1/192.0.2.20", Health: routing.Up, Since: first},
				{Target: "@westus2/w1/192.0.2.10", Health: routing.Up, Since: first},
				{Target: "@westus2/w2/192.0.2.11", Health: second, Since: since},
				{Target: "@westus2/w2/192.0.2.12", Health: second, Since: since},
			}}
		}
		serving := func(r healthprobe.Row) *testPublisher {
			s := newTestPublisher(t)
			s.hooks.SendRow = func(healthprobe.Row) {}
			s.Start(s.hooks)
			s.wait(func(p *Publisher) {
				p.setVoters([]routing.LocationName{"westeurope"}, nil)
				p.observeLocal(time.Now(), r)
				p.adopt(g, true, "")
			})
			return s
		}
		s := serving(row(routing.Down, first))
		<-time.After(time.Hour)
		if got := testutil.ToFloat64(s.metrics.publishes); got != 1 {
			t.Errorf("nothing warms up: got %v publishes, want 1", got)
		}
		r := row(routing.Up, time.Now())
		s.wait(func(p *Publisher) { p.observeLocal(time.Now(), r) })
		<-time.After(8500 * time.Millisecond)
		l := s.current.Load().Snapshot.LocationState(0)
		if l.Gateways[1].Warmup != 8 || l.Units != 24 {
			t.Errorf("after 8.5 of 16 s: got %+v, want 8 steps", l)
		}
		r.At, r.Entries = time.Now(), slices.Clone(r.Entries) // each publisher stamps its own
		late := serving(r)
		if got := late.current.Load().Snapshot.LocationState(0); !slices.Equal(got.Gateways, l.Gateways) || got.Units != l.Units {
			t.Errorf("at a node that has just started: got %+v, want %+v", got, l)
		}
		<-time.After(time.Hour)
		if l := s.current.Load().Snapshot.LocationState(0); l.Gateways[1].Warmup != 0 || l.Units != 32 {
			t.Errorf("later: got %+v, want all of them warm", l)
		}
		if got := testutil.ToFloat64(s.metrics.publishes); got != 1+routing.WarmupSteps {
			t.Errorf("got %v publishes, want one for each of %d steps", got, routing.WarmupSteps)
		}
		s.Stop()
		late.Stop()
	})
}
