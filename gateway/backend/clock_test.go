package backend

import (
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// TestClockSet checks that timers are unaffected by changes to the system clock.
func TestClockSet(t *testing.T) {
	for _, by := range []time.Duration{-time.Hour, time.Hour, -20 * 365 * 24 * time.Hour} {
		names := &steps{now: []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}}
		o := &origin{
			options:    &Options{Names: names, Logger: slog.New(slog.DiscardHandler), Allowed: func(netip.Addr) error { return nil }},
			lookupName: "app.example", counts: &counters{}, ejections: map[netip.AddrPort]*ejection{},
		}
		b := newRetryBudget(0)
		start := time.Now()
		later := func(d time.Duration) time.Time { return clocktest.Set(start.Add(d), by) }
		addresses := func(now time.Time) int {
			r, err := o.addresses(t.Context(), now)
			if err != nil {
				t.Fatal(err)
			}
			return len(r.all)
		}
		addresses(start)
		addresses(start) // from now on Names is asked now and then
		bad := o.current.Load().all[0].ejection
		bad.start(start, nil)
		for range budgetMinimum {
			b.takeRetry(start)
		}

		names.now = names.now[:1]
		if n := addresses(later(minResolveInterval / 2)); n != 2 {
			t.Errorf("clock set by %v: got %d addresses at once, want the 2 that were asked for a moment ago", by, n)
		}
		if n := addresses(later(minResolveInterval)); n != 1 {
			t.Errorf("clock set by %v: got %d addresses after %v, want the 1 that is left", by, n, minResolveInterval)
		}
		if !bad.active(later(baseEjection/2)) || bad.active(later(2*baseEjection)) {
			t.Errorf("clock set by %v: ejected %t after %v and %t after %v, want true and false", by,
				bad.active(later(baseEjection/2)), baseEjection/2, bad.active(later(2*baseEjection)), 2*baseEjection)
		}
		if b.takeRetry(later(time.Second)) || !b.takeRetry(later(budgetSlots*time.Second)) {
			t.Errorf("clock set by %v: want no repetition after 1 s and one after %d s", by, budgetSlots)
		}
	}
}
