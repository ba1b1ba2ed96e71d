package pipeline

import (
	"maps"
	"testing"
)

func TestWhichResponsesCountAsFailing(t *testing.T) {
	for _, c := range []struct {
		statuses []int
		wasBusy  bool
		failed   bool
	}{
		{[]int{401, 404}, false, false},
		{[]int{404}, true, true},
		{[]int{200, 404, 403}, true, false},
		{[]int{200, 500}, false, true},
	} {
		flags := resultFlags{recentResults: &recentResults{}, wasBusy: c.wasBusy}
		for _, status := range c.statuses {
			flags.mark(status)
		}
		if got := flags.failed.Load(); got != c.failed {
			t.Errorf("%v: got %t, want %t", c.statuses, got, c.failed)
		}
	}
}

func TestUseSurvivesNewGeneration(t *testing.T) {
	s := newStage(t)
	s.backend("app", says(200, "ok"), nil)
	s.config.APIs = []API{{Name: "used", Path: "/used", Backend: "app"}, {Name: "idle", Path: "/idle", Backend: "app"}}
	s.apply()
	s.ask("GET", "/used", "")
	s.apply()
	got := map[string]bool{}
	s.TakeUsed(func(api, _ string, worked bool) { got[api] = worked })
	if len(got) != 1 || !got["used"] {
		t.Errorf("got %v, want only the API that had a request", got)
	}
}

func TestUnauthorizedCountsOnlyInPlaceOfSteadyTraffic(t *testing.T) {
	s := newStage(t)
	s.backend("app", says(200, "ok"), nil)
	s.backend("locked", says(401, "no"), nil)
	s.config.APIs = []API{{Name: "busy", Path: "/busy", Backend: "app"}, {Name: "quiet", Path: "/quiet", Backend: "app"}}
	s.apply()
	s.ask("GET", "/busy", "")
	s.TakeUsed(func(string, string, bool) {})
	s.config.APIs[0].Backend, s.config.APIs[1].Backend = "locked", "locked"
	s.apply()
	s.ask("GET", "/busy", "")
	s.ask("GET", "/quiet", "")
	got := map[string]bool{}
	s.TakeUsed(func(api, _ string, worked bool) { got[api] = worked })
	if want := map[string]bool{"busy": false}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
