package repeat

import (
	"math/rand/v2"
	"net/http/httptest"
	"testing"
	"time"

	"meridian/routing/outlier"
)

// simulate returns the numbers of second attempts and of failures that got none.
func simulate(b *Budget, rng *rand.Rand, rate, seconds int, first, second float64) (attempts, denied int) {
	streak := 0
	for range seconds {
		for range rate {
			failed := rng.Float64() < first
			if failed && streak >= 2 && b.Begin() {
				attempts++
				result := outlier.Succeeded
				if rng.Float64() < second {
					result = outlier.Failed
				}
				b.End(result)
			} else if failed {
				denied++
			}
			if streak++; !failed {
				streak = 0
			}
		}
		b.Refill(float64(rate), time.Second)
	}
	return attempts, denied
}

func TestCommonFailuresAddLittleLoad(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, rate := range []int{5, 20, 100} {
		for percent := 1; percent <= 100; percent++ {
			const seconds = 300
			share := float64(percent) / 100
			if attempts, _ := simulate(&Budget{}, rng, rate, seconds, share, share); attempts > rate*seconds/10 {
				t.Errorf("%d %% errors at %d requests a second: got %d second attempts", percent, rate, attempts)
			}
		}
	}
}

func TestUsualErrorsLeaveABudgetForAnOutage(t *testing.T) {
	b, rng := &Budget{}, rand.New(rand.NewPCG(1, 2))
	simulate(b, rng, 20, 600, 0.02, 1)
	if _, denied := simulate(b, rng, 20, 60, 1, 0); denied > 2 {
		t.Errorf("%d requests got no second attempt, want at most the first two", denied)
	}
}

func TestStallsAreToldFromLongPolls(t *testing.T) {
	var s Stalls
	now := time.Unix(1e9, 0)
	route := func(target string) uint64 { return outlier.RouteOf(httptest.NewRequest("GET", target, nil).URL) }
	s.Responded(route("/orders/a1"))
	s.Waited(route("/orders/1?after=7"), now, now)
	s.Rescued(now)
	s.Waited(route("/orders/a2"), now.Add(-time.Second), now)
	s.Responded(route("/orders/1?after=8"))
	for _, tt := range []struct {
		target, accept string
		later          time.Duration
		want           bool
	}{
		{"/orders/f7", "", 0, true},
		{"/orders/f7", "text/event-stream", 0, false},
		{"/orders/2?after=x", "", 0, false},
		{"/orders/2?after=x", "", waitMemory, true},
		{"/new", "", 0, false},
	} {
		r := httptest.NewRequest("GET", tt.target, nil)
		r.Header.Set("Accept", tt.accept)
		if got := s.IsUnusual(r, route(tt.target), now.Add(tt.later)); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}
