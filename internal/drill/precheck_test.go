package drill

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/internal/catalogue"
	"meridian/routing"
)

// threeLocations returns healthy locations with loads of 300, 900 and 1000 requests per second, and
// a capacity of 1000 each.
func threeLocations() PrecheckInput {
	at := func(name string, load float64) LocationState {
		return LocationState{Name: locationName(name), Enabled: true, Healthy: true, Nodes: 2, UnitRPS: 500, Load: load, LoadKnown: true}
	}
	s := exampleSpec()
	s.Location = "west"
	return PrecheckInput{Spec: s, Now: date("2026-03-01T02:00:00Z"), Locations: []LocationState{at("west", 300), at("east", 500), at("europe", 600)}, MinEnabled: 1}
}

func TestPrecheck(t *testing.T) {
	for _, c := range []struct {
		name string
		with func(*PrecheckInput)
		want []Finding
	}{
		{"all is well", func(*PrecheckInput) {}, nil},
		{"C17: no capacity", func(in *PrecheckInput) {
			in.Locations[0].Load, in.Locations[1].Load = 1000, 900
			in.Locations = in.Locations[:2]
		}, []Finding{{Severity: Refuse, Rule: catalogue.CheckCapacity, Text: "the load of 1,900 rps would exceed the remaining locations' capacity of 1,000 rps"}}},
		{"no capacity, forced", func(in *PrecheckInput) {
			in.Locations[0].Load, in.Locations[1].Load = 1000, 900
			in.Locations, in.Spec.Force = in.Locations[:2], true
		}, []Finding{{Severity: Warn, Rule: catalogue.CheckCapacity, Text: "the load of 1,900 rps would exceed the remaining locations' capacity of 1,000 rps", Forced: true}}},
		{"a share only moves its part", func(in *PrecheckInput) {
			in.Locations[0].Load, in.Locations[1].Load = 1000, 900
			in.Locations, in.Spec.Share = in.Locations[:2], .1
		}, nil},
		{"a gateway is dead", func(in *PrecheckInput) {
			in.Locations[1].Nodes = 1
		}, []Finding{{Severity: Warn, Rule: catalogue.CheckCapacity, Text: "if all traffic moved to east, its load of 800 rps would exceed its capacity of 500 rps"}}},
		{"capacity not declared", func(in *PrecheckInput) { in.Locations[2].UnitRPS = 0 }, []Finding{{Severity: Warn, Rule: catalogue.CheckCapacity, Text: "cannot check capacity without knowing the capacity of europe"}}},
		{"load not known", func(in *PrecheckInput) { in.Locations[0].LoadKnown = false }, []Finding{{Severity: Warn, Rule: catalogue.CheckCapacity, Text: "cannot check capacity without knowing the load of west"}}},
		{"no gateway counts requests", func(in *PrecheckInput) { in.Locations[0].Nodes = 0 }, []Finding{{
			Severity: Warn, Rule: catalogue.CheckMeasurable,
			Text: "no Meridian gateway is running in west to count requests, so the limits cannot be met; limit the recovery time, or use --abort-unless with a URL or a metric instead",
		}}},
		{"no gateway, no hypothesis", func(in *PrecheckInput) { in.Locations[0].Nodes, in.Spec.Hypothesis = 0, Hypothesis{} }, nil},
		{"failover is not ready", func(in *PrecheckInput) { in.Spec.Obstacle = "paused" }, []Finding{
			{Severity: Warn, Rule: catalogue.CheckFailover, Text: "the drill cannot pass, because failover is not ready: paused"},
		}},
		{"another drill", func(in *PrecheckInput) { in.Running = []Spec{{ID: "d-2", Location: "east"}, in.Spec} }, []Finding{{Severity: Refuse, Rule: catalogue.CheckOtherDrill, Text: "drill d-2 is already running in east"}}},
		{"one remaining is ill", func(in *PrecheckInput) { in.Locations[1].Healthy = false }, []Finding{
			{Severity: Refuse, Rule: catalogue.CheckRemainingHealth, Text: "east is not healthy"},
			{Severity: Refuse, Rule: catalogue.CheckCapacity, Text: "the load of 1,400 rps would exceed the remaining locations' capacity of 1,000 rps"},
		}},
		{"last one", func(in *PrecheckInput) { in.Locations = in.Locations[:1] }, []Finding{
			{Severity: Refuse, Rule: catalogue.CheckMinEnabled, Text: "0 enabled locations would remain, but safety.minEnabledLocations requires at least 1"},
			{Severity: Refuse, Rule: catalogue.CheckRemainingHealth, Text: "no other location is up, so the drill would end immediately"},
			{Severity: Refuse, Rule: catalogue.CheckCapacity, Text: "the load of 300 rps would exceed the remaining locations' capacity of 0 rps"},
		}},
		{"force is no bypass of the safety rule", func(in *PrecheckInput) { in.MinEnabled, in.Spec.Force = 3, true }, []Finding{{Severity: Refuse, Rule: catalogue.CheckMinEnabled, Text: "2 enabled locations would remain, but safety.minEnabledLocations requires at least 3"}}},
		{"bypass", func(in *PrecheckInput) { in.MinEnabled, in.Bypass = 3, true }, []Finding{{Severity: Warn, Rule: catalogue.CheckMinEnabled, Text: "2 enabled locations would remain, but safety.minEnabledLocations requires at least 3", Forced: true}}},
		{"unknown", func(in *PrecheckInput) { in.Spec.Location = "mars" }, []Finding{{Severity: Refuse, Rule: catalogue.CheckLocation, Text: `location "mars" does not exist`}}},
		{"off already", func(in *PrecheckInput) { in.Locations[0].Enabled = false }, []Finding{{Severity: Refuse, Rule: catalogue.CheckLocation, Text: "west is already disabled, so a drill would have no effect"}}},
		{"off already, in any script", func(in *PrecheckInput) {
			in.Spec.Location, in.Locations[0].Name, in.Locations[0].Enabled = "xn1lqs71d", "xn1lqs71d", false
		}, []Finding{{Severity: Refuse, Rule: catalogue.CheckLocation, Text: "東京 is already disabled, so a drill would have no effect"}}},
		{"down already", func(in *PrecheckInput) { in.Locations[0].Healthy = false }, []Finding{{Severity: Refuse, Rule: catalogue.CheckLocation, Text: "west is already down, so a drill would have no effect"}}},
		{"those that are off carry nothing", func(in *PrecheckInput) { in.Locations[1].Enabled, in.Locations[2].Drilled = false, true }, []Finding{
			{Severity: Refuse, Rule: catalogue.CheckMinEnabled, Text: "0 enabled locations would remain, but safety.minEnabledLocations requires at least 1"},
			{Severity: Refuse, Rule: catalogue.CheckRemainingHealth, Text: "no other location is up, so the drill would end immediately"},
			{Severity: Refuse, Rule: catalogue.CheckCapacity, Text: "the load of 300 rps would exceed the remaining locations' capacity of 0 rps"},
		}},
		{"red signal", func(in *PrecheckInput) {
			in.Signals = []Reading{{Signal: "a", Green: true}, {Signal: "b", Text: "it returned 500, expected 200"}}
		}, []Finding{{Severity: Refuse, Rule: catalogue.CheckBlockingSignal, Text: "blocking signal b is red: it returned 500, expected 200"}}},
		{"blocked window", func(in *PrecheckInput) {
			in.Blocked = []Interval{{date("2026-03-01T02:09:00Z"), date("2026-03-02T00:00:00Z")}, {date("2026-02-01T00:00:00Z"), in.Now}}
		}, []Finding{{Severity: Refuse, Rule: catalogue.CheckBlockedWindow, Text: "drills are blocked from 2026-03-01T02:09:00Z to 2026-03-02T00:00:00Z"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := threeLocations()
			c.with(&in)
			if diff := cmp.Diff(c.want, Precheck(in)); diff != "" {
				t.Errorf("wrong findings (-want +got):\n%s", diff)
			}
		})
	}
}

// TestPrecheckCapacity checks that a drill is refused exactly if the existing load plus the moved
// load exceeds the capacity of the remaining healthy locations.
func TestPrecheckCapacity(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := threeLocations()
		in.Spec.Share = rapid.SampledFrom([]float64{0, .25, .5, 1}).Draw(t, "share")
		load, room := 0, 0
		for i := range in.Locations {
			l := &in.Locations[i]
			n, unit := rapid.IntRange(0, 4).Draw(t, "nodes"), rapid.IntRange(1, 900).Draw(t, "unit")
			own := rapid.IntRange(0, 250).Draw(t, "load") * 4
			l.Nodes, l.UnitRPS, l.Load = n, float64(unit), float64(own)
			if l.Name == in.Spec.Location {
				load += own * int(4*in.Spec.Portion()) / 4
				continue
			}
			load, room = load+own, room+n*unit
		}
		refused := false
		for _, f := range Precheck(in) {
			refused = refused || f.Rule == catalogue.CheckCapacity && f.Severity == Refuse
		}
		if refused != (load > room) {
			t.Errorf("got refused %v, want %v: load %d, room %d", refused, load > room, load, room)
		}
	})
}

func date(s string) time.Time {
	t, err := time.Parse(time.RFC3339, s)
	if err != nil {
		panic(err)
	}
	return t
}

func TestPredictedOverloadRefusesOnlyIfBinding(t *testing.T) {
	type rates = map[routing.LocationName]float64
	for binding, want := range map[bool]Severity{false: Warn, true: Refuse} {
		got := Precheck(PrecheckInput{
			Spec:      Spec{Location: "a"},
			Locations: []LocationState{{Name: "a", Enabled: true, Healthy: true}, {Name: "b", Enabled: true, Healthy: true}},
			Forecast:  &Forecast{Binding: binding, Loads: rates{"b": 20}, Capacity: rates{"b": 14}},
		})
		if len(got) != 1 || got[0].Rule != catalogue.CheckCapacity || got[0].Severity != want {
			t.Errorf("binding %t: got %+v, want %s", binding, got, want)
		}
	}
}
