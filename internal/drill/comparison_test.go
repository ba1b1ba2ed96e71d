package drill

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// rates are the requests per second at one gateway.
type rates struct{ good, rejected, abandoned float64 }

// trafficCase is a drill of the first of up to three locations.
type trafficCase struct {
	name             string
	baseline, length int // seconds
	before, during   []rates
	wave             float64 // relative amplitude of a slow variation of all rates
	want             string  // part of the reason that the drill is not met; empty if it is met
}

// timeline records the drill. Arrivals are evenly spaced if random is nil.
func (c *trafficCase) timeline(t *testing.T, random *rand.Rand) *Timeline {
	t.Helper()
	tl := NewTimeline(Spec{ID: "d", Location: "west", Mode: Drain, For: time.Minute, Reason: "r", Hypothesis: Hypothesis{MaxErrors: new(uint64)}})
	for i, location := range []routing.LocationName{"west", "east", "north"}[:len(c.before)] {
		r := NewRecorder("d", string(location), location, nil, worldZero)
		var sum rates
		for s := 0; s <= c.baseline+c.length; s++ {
			now := worldZero.Add(time.Duration(s) * time.Second)
			counts := Counts{Rejected: uint64(sum.rejected), Abandoned: uint64(sum.abandoned), Latency: bucketsOf(latencyBounds(), nil)}
			counts.Arrivals = uint64(sum.good) + counts.Rejected + counts.Abandoned
			r.Sample(now, counts)
			if kind, ok := map[int]Kind{c.baseline: Applied, c.baseline + c.length: Lifted}[s]; ok {
				r.Mark(now, Mark{Kind: kind}, counts)
			}
			rate, factor := c.before[i], 1+c.wave*math.Sin(float64(s)/20)
			if s >= c.baseline {
				rate = c.during[i]
			}
			sum.good += poisson(random, factor*rate.good)
			sum.rejected += poisson(random, factor*rate.rejected)
			sum.abandoned += poisson(random, factor*rate.abandoned)
		}
		if err := tl.Add(r.Log(), 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return tl
}

func poisson(random *rand.Rand, mean float64) (n float64) {
	switch {
	case random == nil:
		return mean
	case mean > 50:
		return math.Round(mean + math.Sqrt(mean)*random.NormFloat64())
	}
	for at := random.ExpFloat64(); at < mean; at += random.ExpFloat64() {
		n++
	}
	return n
}

// TestComparison runs each case with even traffic, and 100 times with random arrivals, of
// which at most 2 may have the wrong result.
func TestComparison(t *testing.T) {
	longtest.MarkUnlessRace(t)
	type at = []rates
	for _, c := range []trafficCase{
		{"one request before, then all rejected", 4, 12, at{{.25, 0, 0}, {}}, at{{0, 1.7, 0}, {}}, 0, "were rejected"},
		{"no baseline, then all rejected", 0, 12, at{{}, {}}, at{{}, {0, 2, 0}}, 0, "were rejected"},
		{"one API of five is rejected", 30, 30, at{{50, 1, 0}, {50, 1, 0}}, at{{}, {90, 12, 0}}, 0, "were rejected"},
		{"small region is relayed and rejected", 300, 60, at{{2, 0, 0}, {5000, 500, 0}}, at{{0, 2, 0}, {5000, 500, 0}}, .2, "in west were rejected"},
		{"small region moves and is rejected", 300, 60, at{{10, 0, 0}, {1000, 30, 0}}, at{{}, {1000, 40, 0}}, 0, "were rejected"},
		{"small standby rejects", 300, 60, at{{2, 0, 0}, {}, {5000, 500, 0}}, at{{}, {0, 2, 0}, {5000, 500, 0}}, .2, "in east were rejected"},
		{"clients time out", 30, 30, at{{20, 0, .2}, {20, 0, .2}}, at{{}, {20, 0, 20}}, 0, "abandoned"},
		{"all clients vanish", 10, 12, at{{20, 0, 0}, {}}, at{{}, {}}, 0, "0 requests arrived"},
		{"small region vanishes", 300, 60, at{{80, 0, 0}, {1000, 0, 0}}, at{{}, {1000, 0, 0}}, 0, "requests arrived"},

		{"background moves with its clients", 300, 60, at{{20, 20, 2}, {20, 0, 0}}, at{{}, {40, 20, 2}}, 0, ""},
		{"scanners stay behind", 300, 60, at{{100, 5, 0}, {100, 5, 0}}, at{{0, 5, 0}, {200, 5, 0}}, 0, ""},
		{"short baseline with background", 3, 12, at{{8, 2, 0}, {}}, at{{8, 2, 0}, {}}, 0, ""},
		{"traffic starts with the drill", 60, 30, at{{}, {}}, at{{9, 1, 0}, {9, 1, 0}}, 0, ""},
		{"traffic triples", 60, 60, at{{100, 0, 0}, {50, 50, 0}, {100, 0, 0}}, at{{}, {150, 150, 0}, {600, 0, 0}}, 0, ""},
		{"traffic falls by a fifth", 60, 60, at{{100, 5, 0}, {100, 5, 0}}, at{{}, {160, 8, 0}}, 0, ""},
		{"waves", 300, 60, at{{50, 5, 1}, {1000, 100, 10}}, at{{}, {1050, 105, 11}}, .3, ""},
		{"nearly idle", 300, 60, at{{.05, .02, 0}, {.05, .02, 0}}, at{{}, {.1, .04, 0}}, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := NewReport(c.timeline(t, nil))
			if r.Verdict != verdictOf(c.want == "") || !strings.Contains(strings.Join(r.lead(), " "), c.want) {
				t.Errorf("got %s and %+v, want the reason %q", r.Verdict, r.Comparisons, c.want)
			}
			wrong := 0
			for seed := range uint64(100) {
				if r := NewReport(c.timeline(t, rand.New(rand.NewPCG(seed, 1)))); (r.Verdict == NotMet) != (c.want != "") {
					wrong++
				}
			}
			if t.Logf("%d wrong results", wrong); wrong > 2 {
				t.Error("want at most 2")
			}
		})
	}
}

func TestComparisonLimits(t *testing.T) {
	vanishing := trafficCase{baseline: 60, length: 60, before: []rates{{good: 50}, {good: 10}}, during: []rates{{}, {good: 10}}}
	rejecting := trafficCase{baseline: 60, length: 60, before: []rates{{rejected: 50}, {}}, during: []rates{{rejected: 50}, {}}}
	idle := trafficCase{baseline: 60, length: 60, before: make([]rates, 2), during: make([]rates, 2)}
	for _, c := range []struct {
		name    string
		traffic trafficCase
		edit    func(*Timeline)
		want    Verdict
	}{
		{"idle", idle, func(*Timeline) {}, NotMeasurable},
		{"a log is missing", vanishing, func(tl *Timeline) { tl.Missing = []string{"north"} }, NotMeasurable},
		{"no hypothesis", vanishing, func(tl *Timeline) { tl.Spec.Hypothesis = Hypothesis{} }, NoHypothesis},
		{"clients move to other servers", vanishing, func(tl *Timeline) {
			samples := tl.Nodes[0].Samples
			samples[len(samples)-1].Answers = map[routing.LocationName]uint64{"north": 9}
		}, Met},
		{"rejections as usual", rejecting, func(*Timeline) {}, Met},
		{"rejections of the preceding drill", rejecting, func(tl *Timeline) { tl.PreviousEnd = simStamp(60_000) }, NotMet},
	} {
		tl := c.traffic.timeline(t, nil)
		c.edit(tl)
		if r := NewReport(tl); r.Verdict != c.want {
			t.Errorf("%s: got %s and %+v, want %s", c.name, r.Verdict, r.Comparisons, c.want)
		}
	}
}
