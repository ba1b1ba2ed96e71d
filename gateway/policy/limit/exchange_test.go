package limit

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestThreeNodesStayWithinATenth applies varying demand to three nodes: from a cold
// start, in bursts and with changes. No window may exceed the limit by more than 10 %,
// or by one call per node if that is more. Given enough demand, two periods may fall
// short of a single node by at most 10 % plus two calls per node. Claims are rounded at random,
// so a small limit falls further short in about one of 1,000 runs, and the seeds are fixed.
func TestThreeNodesStayWithinATenth(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		w := newWorld(t, r, 3)
		period := time.Duration(2+r.IntN(3)) * time.Second
		calls := 1 + r.IntN([]int{20, 200}[seed%2])
		slack := max((calls+9)/10, 3)
		full := 3 * float64(calls) / period.Seconds() // saturates, at one node alone
		for range 1 + r.IntN(2) {
			rates := load{}
			for range w.nodes {
				rates = append(rates, full*[]float64{0, 0.01, 0.1, 1, 4}[r.IntN(5)])
			}
			w.run(period+time.Second, w.calls(rates, calls, period))
			if got := w.most(period); got > calls+slack {
				t.Fatalf("seed %d, rates %v: %d calls in a window of %s, limit %d", seed, rates, got, period, calls)
			}
			if w.held > calls+slack {
				t.Fatalf("seed %d, rates %v: claims of %d in all, limit %d", seed, rates, w.held, calls)
			}
			if rates[0]+rates[1]+rates[2] < full {
				continue
			}
			passed, one := len(w.passed), w.passes
			w.run(2*period, w.calls(rates, calls, period))
			passed, one = len(w.passed)-passed, w.passes-one
			if passed < one-one/10-6 {
				t.Fatalf("seed %d, rates %v: %d calls in two periods, one node would let %d pass", seed, rates, passed, one)
			}
		}
	}
}

// TestShortPeriodStaysFull uses a window of only five exchanges, which is full at one
// node while the others get a trickle. That node must keep the capacity that slides
// out of its window.
func TestShortPeriodStaysFull(t *testing.T) {
	for seed := range uint64(4) {
		w := newWorld(t, rand.New(rand.NewPCG(seed, 1)), 3)
		all := w.calls(load{2040, 2, 2}, 68, time.Second)
		w.run(3*time.Second, all)
		before := len(w.passed)
		w.run(10*time.Second, all)
		if got := len(w.passed) - before; got < 660 || got > 700 {
			t.Errorf("seed %d: got %d calls in ten seconds, want 680 within 3 %%", seed, got)
		}
	}
}
