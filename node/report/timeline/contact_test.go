package timeline

import (
	"testing"
	"time"
)

// marked merges records from a time in which node us, with some standing, had no contact with eu.
func marked(us standing, records ...*record) *occurrence {
	start := time.Unix(1000, 0)
	s := &search{silences: []*record{{
		Locations: []string{"eu"}, node: "us", Standing: us, At: start, recorded: start.Add(time.Minute),
	}}}
	for _, r := range records {
		r.recorded = start.Add(10 * time.Second)
	}
	all := merge(records)
	s.markOwnViews(all, []Member{{Name: "eu", Location: "eu"}, {Name: "us", Location: "us"}})
	return all[0]
}

func TestOwnViewOfOwnLocation(t *testing.T) {
	for _, tt := range []struct {
		kind, subject string
		others        standing
		want          bool
	}{
		{"target_up", "target/pay/eu", withMajority, true},
		{"target_down", "target/pay/eu", withMajority, true},
		{"target_down", "target/pay/eu", alone, false},
		{"backend_down", "backend/pay", withMajority, false},
	} {
		r := &record{Subject: tt.subject, Locations: []string{"eu"}, Kind: tt.kind, node: "eu", Standing: alone}
		if got := marked(tt.others, r).ownView; got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestCutOffNodeDoesNotSupplyTheCause(t *testing.T) {
	blog := scope{Subject: "target/blog/jp", Locations: []string{"jp"}}
	got := marked(withMajority,
		&record{scope: blog, Kind: "target_down", node: "eu", Standing: alone, Cause: "location/jp"},
		&record{scope: blog, Kind: "target_down", node: "us", Cause: "profile/blog"},
	).event("us")
	if got.OwnView || got.Cause != "profile/blog" {
		t.Errorf("got %+v, want a fault of profile/blog", got)
	}
}

func TestQueriesThatResumeShowAWorkingNetwork(t *testing.T) {
	start := time.Unix(1000, 0)
	for pause, want := range map[time.Duration]standing{14 * time.Second: reached, 52 * time.Second: cutOff} {
		s := silence{since: start}
		s.observe(Network{LastArrival: start, QueriesStopped: start}, false)
		s.observe(Network{LastArrival: start.Add(pause)}, false)
		if got := s.standing(start.Add(time.Minute)); got != want {
			t.Errorf("queries paused for %v of a minute: got standing %d, want %d", pause, got, want)
		}
	}
}
