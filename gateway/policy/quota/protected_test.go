package quota

import (
	"strconv"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
)

func TestProtectedCounterSurvivesFlood(t *testing.T) {
	longtest.MarkUnlessRace(t)
	now, id := time.Now(), Window{}.ID("subscription")
	a, b := New("a", now), New("b", now)
	a.Take(id.Protected(true), 1, 1000)
	if err := b.Merge(a.Recent(), now); err != nil {
		t.Fatal(err)
	}
	for i := range 2 * MaxShares {
		b.Take(Window{}.ID(strconv.Itoa(i)), 1, 1)
	}
	if got := b.Used(id); got != 1 || b.Shares() > MaxShares {
		t.Errorf("got usage %d and %d shares; want 1 and at most %d", got, b.Shares(), MaxShares)
	}
}
