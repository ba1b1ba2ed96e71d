package headroom

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/internal/drill"
	"meridian/node/base/members"
	"meridian/node/decide/preview"
	"meridian/node/nodetest"
	"meridian/node/state/snapshot"
	"meridian/routing"
	"meridian/routing/forecast"
	"meridian/routing/steering"
)

const threeLocations = nodetest.Header + `
locations:
  - {name: West Europe, unitCapacity: {requestsPerSecond: 14}, gateways: [{name: e, addresses: [192.0.2.10]}]}
  - {name: UK South, unitCapacity: {requestsPerSecond: 14}, gateways: [{name: u, addresses: [192.0.2.20]}]}
  - {name: Japan East, unitCapacity: {requestsPerSecond: 60}, gateways: [{name: j, addresses: [192.0.2.30]}]}
profiles:
  - {name: contoso, trafficRoutingMethod: Performance}
`

const endpoints = `endpoints: [{name: e, location: westeurope}, {name: u, location: uksouth}, {name: j, location: japaneast}]`

// noGateways is a cluster whose gateways are all listed in the plan.
type noGateways struct{ *members.Members }

func (noGateways) Registered() []members.Registration { return nil }

type fixture struct {
	*Service
	live *snapshot.Live
	now  time.Time
}

func open(t *testing.T, f *nodetest.Fixture, profiles string) *fixture {
	t.Helper()
	x := &fixture{live: nodetest.Live(t, threeLocations+profiles), now: time.Now()}
	var err error
	x.Service, err = New(Options{
		Cluster: noGateways{f.Members}, Live: func() *snapshot.Live { return x.live }, Owner: f.Members.ID,
		Decisions: func() *steering.Decisions { return &steering.Decisions{} },
		Clients:   func(context.Context, *snapshot.Live) []forecast.Clients { return nil },
		After:     preview.New(preview.Options{Members: f.Members}).After,
		MaxUnits:  func(*snapshot.Live, routing.LocationName) int { return 0 },
		Group:     f.Group, State: f.State, Logger: f.Logger, Registerer: f.Registry,
	})
	if err != nil {
		t.Fatal(err)
	}
	return x
}

// serve measures for five minutes, and returns the result for the loss of West Europe.
func (x *fixture) serve(all []steering.Measurement) api.Headroom {
	x.opts.Measurements = func() []steering.Measurement { return all }
	for range 10 {
		x.now = x.now.Add(30 * time.Second)
		x.measure(x.live, x.now)
	}
	return x.Losses(x.live)[0]
}

func arrivals(profile string, eu, uk, japan float64) (out []steering.Measurement) {
	for at, rate := range (rates{"westeurope": eu, "uksouth": uk, "japaneast": japan}) {
		out = append(out, steering.Measurement{Profile: routing.ProfileName(profile), Location: at, Arrived: rate})
	}
	return out
}

func expect(t *testing.T, got api.Headroom, result string, load float64) {
	t.Helper()
	if got.Result != result || math.Abs(got.Load-load) > 6 {
		t.Errorf("got %+v, want %s at %.0f%%", got, result, load)
	}
}

func TestLoss(t *testing.T) {
	const residency = `trafficRoutingMethod: Geographic, geographic: residency, endpoints: [{name: j, location: japaneast, geoMapping: [WORLD]},
      {name: e, location: westeurope, geoMapping: [GEO-EU], priority: 1}, `
	for name, c := range map[string]struct {
		profile, result string
		load            float64
	}{
		"observe":          {"steering: observe, " + endpoints, api.HeadroomOverloaded, 143},
		"apply":            {endpoints, api.HeadroomAbsorbed, 90},
		"own health check": {"monitorConfig: {path: /shop}, " + endpoints, api.HeadroomAbsorbed, 90},
		"standby":          {"trafficRoutingMethod: Priority, " + endpoints, api.HeadroomOverloaded, 143},
		"steer to standby": {"trafficRoutingMethod: Priority, steerToStandby: true, " + endpoints, api.HeadroomAbsorbed, 90},
		"residency":        {residency + "{name: u, location: uksouth, geoMapping: [GEO-EU], priority: 2}]", api.HeadroomOverloaded, 143},
		"unknown clients":  {strings.Replace(residency, "GEO-EU", "VA", 1) + "{name: u, location: uksouth, geoMapping: [US]}]", api.HeadroomStranded, 71},
		"no alternative":   {residency + "{name: u, location: uksouth, geoMapping: [US]}]", api.HeadroomStranded, 71},
	} {
		t.Run(name, func(t *testing.T) {
			x := open(t, nodetest.New(t), "  - {name: shop, "+c.profile+"}\n")
			expect(t, x.serve(nil), api.HeadroomUnknown, 0)
			expect(t, x.serve(arrivals("shop", 10, 10, 10)), c.result, c.load)
		})
	}
}

func TestLossWhileSteeringIsStopped(t *testing.T) {
	const shop = "  - {name: shop, " + endpoints + "}\n"
	x := open(t, nodetest.New(t), shop)
	expect(t, x.serve(arrivals("shop", 10, 10, 10)), api.HeadroomAbsorbed, 90)
	x.live = nodetest.Live(t, threeLocations+shop, nodetest.SteeringStop("profileSteering/shop"))
	got := x.serve(arrivals("shop", 10, 10, 10))
	if expect(t, got, api.HeadroomOverloaded, 143); !strings.Contains(got.Text, "steering is stopped") {
		t.Errorf("got %q, want the stop as the cause", got.Text)
	}
}

func TestReportedRates(t *testing.T) {
	all := arrivals("shop", 0, 0, 0)
	for i := range all {
		all[i].Report.Rate = new(10.0)
	}
	x := open(t, nodetest.New(t), "  - {name: shop, "+endpoints+"}\n")
	expect(t, x.serve(all), api.HeadroomOverloaded, 143)

	typo := arrivals("shop", 0, 0, 0)
	typo[0].Report.Rate = new(1e6)
	expect(t, x.serve(typo), api.HeadroomOverloaded, 143)

	// West Europe fails, and its last report has not expired yet.
	x.live.Snapshot, _ = x.opts.After(t.Context(), x.live, api.Scenario{Down: []string{"westeurope"}})
	for i := range all {
		if all[i].Location == "uksouth" {
			all[i].Report.Rate = new(20.0)
		}
	}
	expect(t, x.serve(all), api.HeadroomOverloaded, 143)
}

func TestPeakSurvivesFailoverAndRestart(t *testing.T) {
	dir := t.TempDir()
	f := nodetest.Open(t, dir)
	x := open(t, f, "")
	x.serve(arrivals("contoso", 8, 4, 10))
	normal, failed := x.live, *x.live
	failed.Snapshot, _ = x.opts.After(t.Context(), normal, api.Scenario{Down: []string{"westeurope"}})
	x.live = &failed
	x.serve(arrivals("contoso", 0, 12, 10))
	x.live = normal
	x.serve(arrivals("contoso", 1, 1, 1))
	f.Stop(t)

	x = open(t, nodetest.Open(t, dir), "")
	expect(t, x.serve(nil), api.HeadroomAbsorbed, 86)
	for _, d := range x.peaks {
		if got := d.Totals["uksouth"]; got > 4.5 {
			t.Errorf("got a peak of %.1f requests/s for the clients of UK South, want 4", got)
		}
	}
	if got := x.peaks.with(time.Now().Add(peakWindow + time.Hour)); len(got) > 0 {
		t.Errorf("a day later: got %v, want no peaks", got)
	}
}

func TestSimulationAgreesWithDrill(t *testing.T) {
	x := open(t, nodetest.New(t), "profileDefaults: {steering: observe}\n")
	x.serve(arrivals("contoso", 20, 10, 10))
	after, _ := x.opts.After(t.Context(), x.live, api.Scenario{Down: []string{"westeurope"}})
	s := x.Steering(t.Context(), x.live, x.live.Generation, after)
	spec := &drill.Spec{Location: "westeurope", Mode: drill.Outage}
	if got := x.Drill(t.Context(), x.live, spec, true); math.Abs(got.Loads["uksouth"]-s.Locations[1].Steered) > minRate || !strings.Contains(s.Note, "uksouth would send") {
		t.Errorf("got %+v and %+v, want equal loads and a note", got, s)
	}
	for most, want := range map[int]int{2: 2, 9: 3} {
		x.opts.MaxUnits = func(*snapshot.Live, routing.LocationName) int { return most }
		if got := x.Drill(t.Context(), x.live, spec, true).Scaling[0]; got != (drill.Scaling{Location: "uksouth", From: 1, To: want}) {
			t.Errorf("with at most %d units: got %+v, want %d", most, got, want)
		}
	}
}

func TestManyServices(t *testing.T) {
	var profiles strings.Builder
	var all []steering.Measurement
	for i := range 500 {
		fmt.Fprintf(&profiles, "  - {name: s%d, steering: observe, %s}\n", i, endpoints)
		all = append(all, arrivals(fmt.Sprint("s", i), 0.02, 0.02, 0.02)...)
	}
	x := open(t, nodetest.New(t), profiles.String())
	began := time.Now()
	expect(t, x.serve(all), api.HeadroomOverloaded, 143)
	t.Logf("ten steps took %s", time.Since(began))
	if got := len(x.peaks[0].ByHome); got > 3*peakProfiles {
		t.Errorf("got %d profiles in a peak, want a sample", got)
	}
}
