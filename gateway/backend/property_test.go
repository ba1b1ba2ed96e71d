package backend

import (
	"math"
	"net/url"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestSequenceIsFair checks that each index gets exactly its share. At no point may it
// deviate by more than one turn with two indexes, or by more than the number of
// indexes otherwise.
func TestSequenceIsFair(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		weights := rapid.SliceOfN(rapid.IntRange(0, 100), 1, 30).Draw(t, "weights")
		sum := 0
		for _, w := range weights {
			sum += w
		}
		got := smoothSequence(weights)
		if sum == 0 {
			if len(got) != len(weights) {
				t.Fatalf("no weights: got %v, want each once", got)
			}
			return
		}
		seen := make([]int, len(weights))
		for n, i := range got {
			seen[i]++
			for j, w := range weights {
				fair := float64(n+1) * float64(w) / float64(sum)
				if math.Abs(float64(seen[j])-fair) >= float64(max(1, len(weights)-1)) {
					t.Fatalf("%v after %d turns: index %d has %d, fair were %.1f", weights, n+1, j, seen[j], fair)
				}
			}
		}
		for j, w := range weights {
			if seen[j]*sum != w*len(got) {
				t.Fatalf("%v: index %d has %d of %d turns", weights, j, seen[j], len(got))
			}
		}
	})
}

// TestBudgetHolds checks that retries in any ten seconds never exceed the percentage
// of requests plus the minimum.
func TestBudgetHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := newRetryBudget(0)
		now, first := time.Unix(1_700_000_000, 0), time.Time{}
		second := func() int64 { return int64(now.Sub(first) / time.Second) } // the slots begin with the first call
		type event struct {
			second int64
			repeat bool
		}
		var events []event
		for range rapid.IntRange(1, 300).Draw(t, "events") {
			now = now.Add(time.Duration(rapid.IntRange(0, 1500).Draw(t, "ms")) * time.Millisecond)
			if first.IsZero() {
				first = now
			}
			b.countRequest(now)
			events = append(events, event{second(), false})
			if !rapid.Bool().Draw(t, "fails") || !b.takeRetry(now) {
				continue
			}
			events = append(events, event{second(), true})
			requests, repeats := 0, 0
			for _, e := range events {
				switch {
				case second()-e.second >= budgetSlots:
				case e.repeat:
					repeats++
				default:
					requests++
				}
			}
			if float64(repeats) > 0.2*float64(requests)+3 {
				t.Fatalf("%d repetitions of %d requests", repeats, requests)
			}
		}
	})
}

// TestBudgetAlwaysHasItsMinimum checks that the minimum number of retries is available
// even while everything fails.
func TestBudgetAlwaysHasItsMinimum(t *testing.T) {
	b := newRetryBudget(0)
	now := time.Unix(1_700_000_000, 0)
	for round := range 3 {
		for i := range 3 {
			if !b.takeRetry(now) {
				t.Errorf("round %d: repetition %d was denied", round, i)
			}
		}
		if b.takeRetry(now) {
			t.Errorf("round %d: a fourth repetition without a request", round)
		}
		now = now.Add(budgetSlots * time.Second)
	}
}

func FuzzWithout(f *testing.F) {
	f.Add("code=client&x=1&co%64e=other")
	f.Add("&&code&code=&%63ode=1&%zz=2&a;code=3")
	f.Fuzz(func(t *testing.T, raw string) {
		left := removeParams(raw, url.Values{"code": nil})
		got, _ := url.ParseQuery(left)
		if _, there := got["code"]; there {
			t.Errorf("%q: code is left in %q", raw, left)
		}
		want, _ := url.ParseQuery(raw)
		delete(want, "code")
		for key, values := range want {
			if len(got[key]) != len(values) {
				t.Errorf("%q: %q has %d values in %q, want %d", raw, key, len(got[key]), left, len(values))
			}
		}
	})
}
