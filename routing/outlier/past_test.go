package outlier

import (
	"testing"
	"time"
)

func TestMoreStallsInSparseTrafficAreNoticed(t *testing.T) {
	var p peer
	// In every fifth second, each group of clients sends ten requests.
	run := func(seconds int, stalled float64, learn bool) {
		for second := range seconds {
			var s Sample
			if second%5 == 0 {
				for i := range s.Clients {
					s.Clients[i] = Counts{Requests: 10, Bad: stalled, Stalled: stalled}
				}
			}
			p.own.add(&s, time.Second)
			if p.past.fade(time.Second); learn {
				p.past.add(&s, time.Second, false)
			}
		}
	}
	run(1200, 2, true)
	run(31, 6, false)
	if !p.worsened(Errors, minBad) {
		t.Error("a rise from 20% to 60% of stalled requests was ignored")
	}
}

func TestReturningPeerSharesASlowdownThatItHasMissed(t *testing.T) {
	for _, shared := range []bool{true, false} {
		eachSeed(t, []float64{20, 20, 20}, func(t *testing.T, l *loop) {
			s := l.servers[0]
			l.run(30)
			s.disabled, s.rate, s.latency = true, 0, 500*time.Millisecond
			if shared {
				l.everywhere(func(o *server) { o.latency = s.latency })
			}
			l.run(120)
			s.disabled, s.rate = false, 20
			if l.run(30); (l.away(0) == 0) != shared {
				t.Errorf("all are slow: %t; %.3f of the requests moved", shared, l.away(0))
			}
		})
	}
}
