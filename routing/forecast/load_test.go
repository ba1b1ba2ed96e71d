package forecast

import (
	"fmt"
	"slices"
	"testing"

	"meridian/admin/api"
	"meridian/routing"
)

// TestAddLoads checks that all requests of a disabled location move to the others, even if those
// have little traffic now.
func TestAddLoads(t *testing.T) {
	all := []api.ForecastLocation{
		{ID: "off", Before: 0.4},
		{ID: "idle", Before: 0.2, After: 0.3},
		{ID: "busy", Before: 0.1, After: 0.2},
		{ID: "new", Name: "New", After: 0.1},
		{ID: "unrated", After: 0.1},
		{ID: "same", Before: 0.3, After: 0.3},
	}
	addLoads(all, nil, map[routing.LocationName]Load{
		"off":     {Rate: 1000, Resources: 30, Limit: 100},
		"idle":    {Capacity: 1000, Resources: 55, Limit: 100},
		"busy":    {Rate: 400, Capacity: 1000, Limit: 100},
		"new":     {Capacity: 200, Limit: 100},
		"unrated": {Resources: 5, Limit: 100},
		"same":    {Rate: 100, Capacity: 1000, Limit: 100},
	})
	for i, want := range []string{"resources 30 0", "requests 0 25", "requests 40 80", "requests 0 125", "resources 5", "requests 10 10"} {
		l := all[i].Load
		got := fmt.Sprint(l.Basis, " ", l.Before)
		if l.After != nil {
			got += fmt.Sprint(" ", *l.After)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", all[i].ID, got, want)
		}
	}
	if got, want := overloads(all), []string{"New would get its first clients and run at 125 % of its capacity"}; !slices.Equal(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

// TestLoadWithUnansweredClients disables Europe and Asia. America must get the requests of only
// those European clients that move there.
func TestLoadWithUnansweredClients(t *testing.T) {
	names := []routing.ProfileName{"shop", "eu", "us", "asia"}
	profiles := []routing.Profile{everywhere("shop")}
	for i, name := range names[1:] { // each is served by its location alone
		p := everywhere(string(name))
		p.Endpoints = p.Endpoints[i : i+1]
		profiles = append(profiles, p)
	}
	s := threePlaces(t, profiles...)
	for _, c := range []struct {
		what    string
		queries [4]float64 // from Germany, by profile
		returns bool       // Asia is enabled, not disabled
		want    float64
	}{
		{"all of Europe moves", [4]float64{1000, 0, 50000, 0}, false, 140},
		{"one in fifty moves", [4]float64{1000, 49000, 50000, 0}, false, 42},
		{"all of Europe moves, idle Asia gets no answer", [4]float64{1000, 0, 50000, 49000}, false, 140},
		{"half of Europe moves, idle Asia gets no answer", [4]float64{1000, 1000, 50000, 49000}, false, 90},
		{"all of Europe moves, Asia gets answers again", [4]float64{1000, 0, 50000, 49000}, true, 140},
	} {
		in := &Input{Before: without(s), After: without(s, "eu", "asia"), Profiles: names, Loads: map[routing.LocationName]Load{
			"eu": {Rate: 1000, Capacity: 1000, Limit: 100},
			"us": {Rate: 400, Capacity: 1000, Limit: 100},
		}}
		if c.returns {
			in.Before, in.After = without(s, "asia"), without(s, "eu")
		}
		for i, queries := range c.queries {
			clients := from("10.1.1.1", queries)
			clients.Profile = names[i]
			in.Clients = append(in.Clients, clients)
		}
		all := Make(in).Locations
		us := all[slices.IndexFunc(all, func(l api.ForecastLocation) bool { return l.ID == "us" })].Load
		if *us.After != c.want || us.Over != (c.want > 100) {
			t.Errorf("%s: got %v %% (over: %t), want %v %%", c.what, *us.After, us.Over, c.want)
		}
	}
}

// TestLoadWithLostAndGainedClients covers a location where half of the clients lose their answer
// while a few arrive from another location.
func TestLoadWithLostAndGainedClients(t *testing.T) {
	for rate, want := range map[float64]float64{1000: 120, 200: 40, 150: 35} {
		all := []api.ForecastLocation{{ID: "off", Before: 0.01}, {ID: "other", Before: 0.5, After: 0.26}}
		addLoads(all, map[string]unanswered{"other": {stranded: 0.25}}, map[routing.LocationName]Load{
			"off":   {Rate: rate, Capacity: 1000, Limit: 100},
			"other": {Rate: 400, Capacity: 1000, Limit: 100},
		})
		if got := *all[1].Load.After; got != want {
			t.Errorf("%v requests a second come: got %v %%, want %v %%", rate, got, want)
		}
	}
}

// TestPartlyStrandedClient moves half of a client's queries, of which half get no answer. It then
// reverts the change.
func TestPartlyStrandedClient(t *testing.T) {
	var was, is clientShares
	was.add(1, 1, 0)
	for n, part := range []float64{0.25, 0.5, 0.25} {
		is.add(n, part, 0)
	}
	var all tally
	all.count(&was, &is, 1)
	all.count(&is, &was, 1)
	if got, want := all.at(1).unanswered, (unanswered{stranded: 0.25, regained: 0.25}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
