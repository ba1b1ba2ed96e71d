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
