package steering

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/internal/testing/clocktest"
	"meridian/node/nodetest"
	"meridian/routing"
	"meridian/routing/outlier"
	"meridian/routing/steering"
)

func TestFindings(t *testing.T) {
	type move = steering.Move
	failing := move{Failing: true}
	avoided := move{Phase: outlier.Avoided, Cause: outlier.Errors}
	slow := move{Phase: outlier.Avoided, Cause: outlier.Slow, Failing: true, Helps: true}
	full := move{Reported: true, Load: 1.2}
	for _, tc := range []struct {
		mode       string
		eu, us     move
		failed     float64
		want, text string
	}{
		{"off", failing, move{}, 0.3, "warning requests_failing", "steering is off"},
		{"apply", failing, failing, 0.3, "warning requests_failing", "All locations"},
		{"observe", avoided, move{}, 1, "warning requests_failing", "would be avoided"},
		{"apply", avoided, move{}, 1, "warning location_avoided", "try to relay"},
		{"apply", move{Phase: outlier.Avoided, Strained: true}, move{}, 1, "warning location_avoided", "would harm"},
		{"apply", move{Phase: outlier.Comparing, Relay: 0.1}, move{}, 0, "warning move_trial", "try 10%"},
		{"apply", move{Reported: true, Load: 0.9, ShedLoad: 100}, move{}, 0, "warning load_shifted", "DNS sends"},
		{"apply", slow, move{}, 1, "warning location_avoided", "fare better"},
		{"apply", slow, move{}, 0, "warning location_avoided", "slow"},
		{"observe", slow, move{}, 0, "info would_avoid", "Nothing is moved"},
		{"off", failing, move{}, 0, "info requests_slow", "Nothing is moved"},
		{"apply", move{Phase: outlier.Undone}, move{}, 0, "info move_undone", "undone"},
		{"apply", move{Phase: outlier.Avoided, Stage: 3, Returning: true}, move{}, 0, "warning location_returning", "recovering"},
		{"apply", full, move{}, 0, "warning over_capacity", "120%"},
		{"apply", full, full, 0, "warning no_room", "Add capacity"},
	} {
		got := allFindings(planWith(t, tc.mode), &steering.Decisions{Profiles: map[routing.ProfileName]steering.Profile{"contoso": {
			Moves: map[routing.LocationName]move{eu: tc.eu, us: tc.us}, Failed: map[routing.LocationName]float64{eu: tc.failed},
		}}})
		if len(got) == 0 || got[0].severity+" "+got[0].code != tc.want || !strings.Contains(got[0].text, tc.text) {
			t.Errorf("%s: got %+v, want %s with %q", tc.mode, got, tc.want, tc.text)
		}
	}
}

func TestManyFindingsTakeOneLine(t *testing.T) {
	var all []finding
	for i := range 500 {
		all = append(all, finding{steering.Target{Profile: routing.ProfileName(fmt.Sprint("p", i)), Location: eu}, warning, "requests_failing", "", "text"})
	}
	got := slices.DeleteFunc(summarize(all), func(p api.Problem) bool { return p.FollowsFrom != "" })
	if len(got) != 1 || !strings.HasPrefix(got[0].Text, "500 services") || len(got[0].Text) > 300 {
		t.Errorf("got %+v, want one short summary", got)
	}
}

func TestFailureIsShownOnAnotherNode(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, "apply")
		s, registry := c.nodes[eu].service, prometheus.NewPedanticRegistry()
		registry.MustRegister(s.Metrics())
		expect := func(code string, metrics int) {
			t.Helper()
			if got := s.Problems(c.live); len(got) != 1 || got[0].Code != code || got[0].Severity != warning {
				t.Errorf("got %+v, want the warning %s", got, code)
			}
			if got, err := registry.Gather(); err != nil || len(got) != metrics {
				t.Errorf("got %v, %v; want %d metrics", got, err, metrics)
			}
		}
		c.run(30, 100)
		expect("location_avoided", 7)
		view, err := s.Steering(t.Context(), "contoso")
		if err != nil || len(view.Services) != 2 || *view.Services[0].Errors != 1 || view.Services[0].RelayShare < 0.9 || *view.Services[1].LatencyMs != 1 {
			t.Errorf("got %+v, %v; want errors and relays in eu, and 1 ms in us", view, err)
		}
		c.cut = true
		c.run(40, 100)
		expect("steering_unavailable", 4)
		if got := c.nodes[eu].events; len(got) > 6 || !slices.Contains(got, "location_avoided") || got[len(got)-1] != "steering_ended" {
			t.Errorf("got the events %v, want a few, from the move to its end", got)
		}
		c.live = nodetest.Live(t, nodetest.Header+"\nprofiles: [{name: other, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}]")
		c.run(1, 0)
		if got, _ := registry.Gather(); len(got) > 0 {
			t.Errorf("after removing the profile: got %v, want no metrics", got)
		}
	})
}
