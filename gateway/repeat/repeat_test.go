package repeat

import (
	"fmt"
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
			if failed && b.Begin(streak >= 2) {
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
	for _, polls := range []bool{false, true} {
		s, now := &Stalls{Epoch: time.Unix(1e9, 0)}, time.Unix(1e9, 0)
		for i := range 300 {
			now = now.Add(time.Second)
			s.Learn(httptest.NewRequest("GET", fmt.Sprint("/orders/a", i), nil).URL, now, time.Millisecond, true)
			if polls { // most of them have news waiting
				wait := time.Duration(i%10/9) * time.Minute
				s.Learn(httptest.NewRequest("GET", fmt.Sprint("/orders/1?after=", i), nil).URL, now, wait, true)
			}
		}
		for range promptLately {
			now = now.Add(time.Second)
			s.Learn(httptest.NewRequest("GET", "/rare", nil).URL, now, time.Millisecond, true)
		}
		if got := s.Patience(httptest.NewRequest("GET", "/orders/1?after=x", nil).URL); (got > time.Minute) != polls {
			t.Errorf("with polls %t: a second attempt may take %v", polls, got)
		}
		for _, tt := range []struct {
			target, accept string
			silent, want   bool
		}{
			{"/orders/f7", "", false, true},
			{"/orders/f7", "text/event-stream", true, false},
			{"/orders/1?after=x", "", false, false},
			{"/orders/1?after=x", "", true, !polls},
			{"/rare", "", true, true},
			{"/new", "", true, !polls},
		} {
			r, start := httptest.NewRequest("GET", tt.target, nil), now.Add(-time.Second)
			if r.Header.Set("Accept", tt.accept); tt.silent {
				start = now
			}
			if got := s.IsUnusual(r, start); got != tt.want {
				t.Errorf("with polls %t, %+v: got %t", polls, tt, got)
			}
		}
	}
}
