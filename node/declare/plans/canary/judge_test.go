package canary

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"meridian/internal/success"
)

// traffic holds the requests per second that have each result.
type traffic struct{ succeeded, failed, doubtful, relayed, hanging, redirected float64 }

// advance adds the Poisson arrivals of some time to a reading.
func (tr traffic) advance(rng *rand.Rand, r reading, d time.Duration) reading {
	draw := func(rate float64) (n uint64) {
		for left := rate*d.Seconds() - rng.ExpFloat64(); left > 0; left -= rng.ExpFloat64() {
			n++
		}
		return n
	}
	r.Counts = r.Plus(success.Counts{Succeeded: draw(tr.succeeded), Failed: draw(tr.failed), Doubtful: draw(tr.doubtful)})
	r.at, r.relayed, r.open = r.at.Add(d), r.relayed+draw(tr.relayed), r.open+int64(draw(tr.hanging))
	redirects := draw(tr.redirected)
	r.Succeeded, r.redirects = r.Succeeded+redirects, r.redirects+redirects
	return r
}

// isHeld simulates the first stage of a trial. others is the traffic of the remaining gateways during it.
func isHeld(rng *rand.Rand, before, during traffic, others ...traffic) bool {
	now := reading{at: time.Unix(1e9, 0)}
	var history []reading
	for range historyLength {
		history, now = append(history, now), before.advance(rng, now, time.Second)
	}
	j, elsewhere := judge{before: baseline(history, now), start: now, last: now}, reading{}
	j.ask = func() control { return control{j.before.Counts, elsewhere.Counts} }
	for elapsed := judgeInterval; j.before.isTestable(); elapsed += judgeInterval {
		now = during.advance(rng, now, judgeInterval)
		for _, tr := range others {
			elsewhere = tr.advance(rng, elsewhere, judgeInterval)
		}
		final := elapsed >= 2*firstStage
		if failed := j.fails(now, final); failed || elapsed >= firstStage && !j.fails(now, true) {
			return failed
		}
	}
	return false
}

func TestUnrelatedErrorsHoldNoPlan(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 4))
	good, flaky, broken := traffic{succeeded: 20}, traffic{succeeded: 16, failed: 4}, traffic{succeeded: 5, failed: 15}
	for name, tt := range map[string]struct {
		here, others traffic
		held         bool
	}{
		"errors everywhere":    {flaky, flaky, false},
		"errors only here":     {flaky, good, true},
		"far more errors here": {broken, flaky, true},
	} {
		wrong := 0
		for range 200 {
			if isHeld(rng, good, tt.here, tt.others, tt.others) != tt.held {
				wrong++
			}
		}
		if t.Logf("%s: %d wrong results of 200", name, wrong); wrong > 4 {
			t.Error("want at most 4")
		}
	}
}

func TestGoodPlansPassOnNoisyTraffic(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 5000 {
		rate := []float64{1, 5, 20, 200}[rng.IntN(4)]
		before := traffic{succeeded: rate, failed: rate * 0.3 * rng.Float64() * rng.Float64(), doubtful: rate * rng.Float64()}
		before.redirected = rate * rng.Float64() * rng.Float64()
		during := before
		during.doubtful *= []float64{1, 10}[rng.IntN(2)] // a scanner begins
		if isHeld(rng, before, during) {
			t.Errorf("held with %+v, and then %+v", before, during)
		}
	}
}

func TestBadPlansAreHeld(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, during := range []traffic{
		{failed: 20},
		{succeeded: 14, failed: 6},
		{succeeded: 2, doubtful: 18},
		{relayed: 20},
		{hanging: 20},
		{redirected: 20},
	} {
		for range 200 {
			if !isHeld(rng, traffic{succeeded: 20, failed: 0.2}, during) {
				t.Fatalf("not held with %+v", during)
			}
		}
	}
}

func TestRepairIsNotHeld(t *testing.T) {
	if isHeld(rand.New(rand.NewPCG(1, 3)), traffic{succeeded: 5, failed: 15}, traffic{failed: 20}) {
		t.Error("a change to a failing service is held")
	}
}

func TestEvidenceIsDescribedAsASample(t *testing.T) {
	j := judge{before: period{reading{Succeeded: 600}, 30}}
	now := reading{at: j.start.at.Add(time.Second), Failed: 20}
	got := j.evidence(now, false)
	if !strings.HasPrefix(got, "20 of 20 sampled requests") || !strings.Contains(got, "may have seen more failures") {
		t.Errorf("got %q, want the counts described as a sample", got)
	}
}
