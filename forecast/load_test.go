package forecast

import (
	"fmt"
	"slices"
	"testing"

	"meridian/admin/api"
	"meridian/routing"
)

// TestAddLoads: the 1000 requests a second of a location that loses its clients
// arrive at the others, however few these have now.
func TestAddLoads(t *testing.T) {
	all := []api.ForecastLocation{
		{ID: "off", Before: 0.4},
		{ID: "idle", Before: 0.2, After: 0.3},
		{ID: "busy", Before: 0.1, After: 0.2},
		{ID: "new", Name: "New", After: 0.1},
		{ID: "unrated", After: 0.1},
		{ID: "same", Before: 0.3, After: 0.3},
	}
	addLoads(all, map[routing.LocationName]Load{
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
	if got, want := overloads(all), []string{"New would get its first clients: 125 % of its capacity"}; !slices.Equal(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

// TestLoadOfTheUnanswered: of a location's clients one in fifty moves, and the
// others get no answer.
func TestLoadOfTheUnanswered(t *testing.T) {
	all := []api.ForecastLocation{{ID: "off", Before: 0.5}, {ID: "other", Before: 0.5, After: 0.51}}
	addLoads(all, map[routing.LocationName]Load{
		"off":   {Rate: 1000, Capacity: 1000, Limit: 100},
		"other": {Rate: 400, Capacity: 1000, Limit: 100},
	})
	if got := all[1].Load; *got.After != 42 || got.Over {
		t.Errorf("got %v %% (over: %t), want 42 %%", *got.After, got.Over)
	}
}
