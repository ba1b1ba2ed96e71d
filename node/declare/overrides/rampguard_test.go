package overrides

import (
	"slices"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/nodetest"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

func TestRampGuard(t *testing.T) {
	failing := outlier.State{Failing: true}
	for name, tc := range map[string]struct {
		before, after outlier.State
		change        []api.Switch
		stops         bool
	}{
		"healthy":           {},
		"worse than others": {after: outlier.State{Phase: outlier.Avoided}, stops: true},
		"newly failing":     {after: failing, stops: true},
		"failing already":   {before: failing, after: failing},
		"disabled":          {change: disableLocation("westeurope"), stops: true},
		"frozen":            {change: []api.Switch{{Object: "service", Property: "frozen", Text: "true", For: time.Hour}}, stops: true},
		"down":              {change: []api.Switch{{Object: "target/@westeurope/e1/192.0.2.20", Property: "verdict", Text: "down"}}, stops: true},
	} {
		t.Run(name, func(t *testing.T) {
			o := open(t, nodetest.New(t), nil)
			guard := RampGuard{Overrides: o}
			step := func(change []api.Switch, s outlier.State) {
				if change != nil {
					if _, err := o.Switch(t.Context(), change, terms()); err != nil {
						t.Fatal(err)
					}
				}
				moves := map[routing.LocationName]steering.Move{"westeurope": {State: s}}
				if err := guard.Check(t.Context(), &steering.Decisions{Profiles: map[routing.ProfileName]steering.Profile{"contoso": {Moves: moves}}}, true); err != nil {
					t.Fatal(err)
				}
			}
			step([]api.Switch{{Object: "location/westeurope", Property: "shed", Text: "4000", Gradual: true, Over: time.Hour}}, tc.before)
			step(tc.change, tc.after)
			l := o.opts.Publisher.Load()
			e := l.Outcome.At(intent.Target{Object: "location/westeurope", Property: intent.Shed})
			if r, _ := e.By.Ramp(); r.Ended != tc.stops || l.Ramping() == tc.stops || e.Text != "4000" || !l.Canary("westeurope") {
				t.Errorf("got %+v at %s, want a canary at 4000, stopped: %t", r, e.Text, tc.stops)
			}
		})
	}
}

func TestEnableArrivesBeforeItsShare(t *testing.T) {
	o := open(t, nodetest.New(t), nil)
	const object = "location/westeurope"
	share := func(lost intent.Property, changes ...[]api.Switch) string {
		for _, change := range changes {
			if _, err := o.Switch(t.Context(), change, terms()); err != nil {
				t.Fatal(err)
			}
		}
		arrived := slices.DeleteFunc(o.opts.Table.Held(), func(h intent.Held) bool { return h.Property == lost })
		return intent.Fold(intent.Input{Values: intent.WithLinkedShares(arrived)}).At(intent.Target{Object: object, Property: intent.Shed}).Text
	}
	enable := []api.Switch{{Object: object, Property: "shed", Gradual: true, Over: time.Hour}, {Object: object, Property: "disableGateway", Text: "false"}}
	for range 2 {
		if got := share(intent.Shed, disableLocation("westeurope"), enable); got != "3891" {
			t.Errorf("got %q, want 3891", got)
		}
		if got := share("", []api.Switch{{Object: object, Property: "shed", Reset: true}}); got != "" {
			t.Errorf("after a reset: got %q, want no share", got)
		}
	}
}

func TestTimedShareStopsRamp(t *testing.T) {
	o := open(t, nodetest.New(t), nil)
	const object = "location/westeurope"
	target := intent.Target{Object: object, Property: intent.Shed}
	for _, change := range []api.Switch{
		{Object: object, Property: "shed", Text: "4000", Gradual: true, Over: time.Hour},
		{Object: object, Property: "shed", Text: "4050", For: time.Hour},
	} {
		if _, err := o.Switch(t.Context(), []api.Switch{change}, terms()); err != nil {
			t.Fatal(err)
		}
	}
	after := func(age time.Duration) intent.Effective {
		values := o.opts.Table.Held()
		for i := range values {
			values[i].Age += age
		}
		return intent.Fold(intent.Input{Values: values}).At(target)
	}
	if e := after(15 * time.Minute); e.Text != "4050" || e.Layers[intent.Standing].Text != "3200" || !o.opts.Publisher.Load().Ramping() {
		t.Errorf("got %s on top of %s, want 4050 on top of a running ramp at 3200", e.Text, e.Layers[intent.Standing].Text)
	}
	guard := RampGuard{Overrides: o}
	if err := guard.Check(t.Context(), &steering.Decisions{}, true); err != nil {
		t.Fatal(err)
	}
	if now, later := after(0).Text, after(2*time.Hour).Text; now != "4050" || later != "4000" {
		t.Errorf("got %q and then %q, want 4050 and then 4000", now, later)
	}
}
