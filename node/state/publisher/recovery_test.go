package publisher

import (
	"slices"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/healthprobe"
	"meridian/internal/testing/clocktest"
	"meridian/routing"
)

func TestRecoveredLocationWarmsUp(t *testing.T) {
	const up, down = routing.Up, routing.Down
	type history [][2]routing.Health // of West US 2 and West Europe
	for name, tc := range map[string]struct {
		mode    string
		history history
		warms   bool
		stops   bool // an operator stops steering after the first step
	}{
		"recovered":       {"apply", history{{up, up}, {down, up}, {up, up}}, true, false},
		"stopped":         {"apply", history{{up, up}, {down, up}, {up, up}}, true, true},
		"observed":        {"observe", history{{up, up}, {down, up}, {up, up}}, false, false},
		"new":             {"apply", history{{down, up}, {up, up}}, false, false},
		"together":        {"apply", history{{up, up}, {down, down}, {up, up}}, false, false},
		"nearly together": {"apply", history{{up, up}, {down, down}, {down, up}, {up, up}}, false, false},
	} {
		g := compiled(t, head+`
locations:
  - {name: West US 2, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance, ttl: 20, steering: `+tc.mode+"}\n", nil)
		clocktest.Bubble(t, func(t *testing.T) {
			s := newTestPublisher(t)
			s.hooks.SendRow = func(healthprobe.Row) {}
			var overrides []intent.Held // belongs to the publisher's goroutine
			s.hooks.Overrides = func() []intent.Held { return overrides }
			s.Start(s.hooks)
			defer s.Stop()
			s.wait(func(p *Publisher) {
				p.setVoters([]routing.LocationName{"westeurope"}, nil)
				p.adopt(g, true, "")
			})
			for _, h := range tc.history {
				at := time.Now()
				s.wait(func(p *Publisher) {
					p.observeLocal(at, healthprobe.Row{Observer: "e1", Location: "westeurope", Boot: 1, N: uint64(at.UnixNano()), At: at, Entries: []healthprobe.Entry{
						{Target: "@westeurope/e1/192.0.2.20", Health: h[1], Since: at},
						{Target: "@westus2/w1/192.0.2.10", Health: h[0], Since: at},
					}})
				})
				<-time.After(2 * time.Second)
			}
			got, want := make([]uint16, 6), make([]uint16, 6)
			for i := range got {
				got[i] = s.Load().Snapshot.EndpointState(g.EndpointsIn("westus2", 0)[0]).Steered.Slots
				if tc.stops {
					key := intent.Key{Object: intent.ServiceObject, Property: intent.SteeringStopped}
					s.wait(func(p *Publisher) {
						overrides, p.dirty = []intent.Held{{Key: key, Text: "true"}}, true
					})
					if warming := s.Load().Warming; len(warming) > 0 {
						t.Errorf("%s: got the warm-ups %v, want none", name, warming)
					}
				}
				<-time.After(4 * time.Second)
			}
			if tc.warms {
				want = []uint16{3891, 3113, 2335, 1557, 779, 0}
			}
			if tc.stops {
				clear(want[1:])
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got shares %v, want %v", name, got, want)
			}
		})
	}
}
