package fairshare

import (
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/testing/clocktest"
)

// fill returns how much of 10,000 a service gets when others hold used.
func fill(s *Service, r Resource, used int64) (held int64) {
	for used+held < 10000 && s.Admit(Usage{r, held, used + held, 10000}) {
		held++
	}
	return held
}

func TestShares(t *testing.T) {
	clocktest.Bubble(t, func(t *testing.T) {
		l := NewLedger(0, new(atomic.Int64))
		arrive := func(name string) *Service { return l.Arrive(ID{Name: name}, time.Now()) }
		check := func(what string, got, want int64) {
			t.Helper()
			if got != want {
				t.Errorf("%s: got %d, want %d", what, got, want)
			}
		}
		arrive("healthy")
		check("first", fill(arrive("a"), Connections, 0), 9375)
		check("second", fill(arrive("b"), Connections, 9375), 417)
		check("third", fill(arrive("c"), Connections, 9792), 139)
		check("refusals", int64(len(l.Refusals())), 3)

		time.Sleep(activeFor + time.Second)
		check("old refusals", int64(len(l.Refusals())), 0)
		arrive("")
		check("connections of a single service", fill(arrive("a"), Connections, 0), 9845)
		check("relays of a single service", fill(arrive("a"), Relays, 0), 10000)
	})
}

func TestNormalPathDoesNotAllocate(t *testing.T) {
	l := NewLedger(1024, new(atomic.Int64))
	var c Counters
	if n := testing.AllocsPerRun(10, func() {
		for _, name := range []string{"a", "b"} {
			s := l.Arrive(ID{Name: name}, time.Now())
			s.AdmitDescriptors(c.Of(s).Add(1), Share)
		}
	}); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}
