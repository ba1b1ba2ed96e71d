package drill

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/routing"
)

func locationName(s string) routing.LocationName { return routing.LocationName(s) }

// request is the ground truth about one simulated request.
type request struct {
	at                     Stamp
	relayed, refused, fail bool
	took                   float64 // seconds
}

// answer is one DNS answer.
type answer struct {
	at Stamp
	to routing.LocationName
}

// simNode is a simulated node with all of its events.
type simNode struct {
	name            string
	location        routing.LocationName
	applied, lifted Stamp
	requests        []request
	answers         []answer
	log             NodeLog
}

var worldZero = time.Date(2026, 3, 2, 3, 0, 0, 0, time.UTC)

// The simulation lasts 60 s. The drill runs from 20 s to 40 s.
const (
	worldEnd     = 60_000
	worldDecided = 20_000
	worldOver    = 40_000
)

func lateBounds() []float64    { return []float64{.5, 1, 2, 4, 8, 16} }
func latencyBounds() []float64 { return []float64{.01, .02, .05, .1, .2, .5, 1} }

func bucketsOf(bounds, values []float64) Histogram {
	h := Histogram{Bounds: bounds, Counts: make([]uint64, len(bounds)+1)}
	for _, v := range values {
		i := 0
		for i < len(bounds) && v > bounds[i] {
			i++
		}
		h.Counts[i]++
	}
	return h
}

// age is how old a late request is, and whether it is late.
func (n *simNode) age(r request) (float64, bool) {
	return float64(r.at-n.applied) / 1000, n.location == "west" && r.at > n.applied && r.at <= n.lifted
}

// counts returns the node's counters at a given time, including their initial values.
func (n *simNode) counts(t Stamp) Counts {
	c := Counts{Answers: map[routing.LocationName]uint64{"east": 4711}, Arrivals: 1000, Relayed: 50, Refused: 50, Errors: 7}
	var ages, took []float64
	for _, r := range n.requests {
		if r.at > t {
			continue
		}
		c.Arrivals++
		c.Relayed += one(r.relayed)
		c.Refused += one(r.refused)
		c.Errors += one(r.fail)
		if age, late := n.age(r); late {
			ages = append(ages, age)
		}
		if !r.refused {
			took = append(took, r.took)
		}
	}
	for _, a := range n.answers {
		if a.at <= t {
			c.Answers[a.to]++
		}
	}
	c.Late, c.Latency = bucketsOf(lateBounds(), ages), bucketsOf(latencyBounds(), took)
	c.Latency.Counts[0] += 12
	return c
}

func one(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

// record runs the node's recorder for the whole simulation.
func (n *simNode) record(phase Stamp, decides bool) {
	at := func(t Stamp) time.Time { return worldZero.Add(time.Duration(t) * time.Millisecond) }
	marks := map[Stamp]Kind{n.applied: Applied, n.lifted: Lifted}
	if decides {
		marks[worldDecided] = Decided
	}
	r := NewRecorder("world", n.name, n.location, nil, at(0))
	var instants []Stamp
	for t := range marks {
		instants = append(instants, t)
	}
	for t := phase; t <= worldEnd; t += 1000 {
		instants = append(instants, t)
	}
	slices.Sort(instants)
	for _, t := range slices.Compact(instants) {
		if kind, ok := marks[t]; ok {
			r.Mark(at(t), Mark{Kind: kind}, n.counts(t))
		}
		if t%1000 == phase {
			r.Sample(at(t), n.counts(t))
		}
	}
	n.log = r.Log()
}

func drawNode(t *rapid.T, name string, location routing.LocationName, decides bool) *simNode {
	n := &simNode{name: name, location: location}
	n.applied = worldDecided + Stamp(rapid.IntRange(1, 900).Draw(t, "applied"))
	n.lifted = worldOver + Stamp(rapid.IntRange(0, 1900).Draw(t, "lifted"))
	for range rapid.IntRange(0, 40).Draw(t, "requests") {
		r := request{at: Stamp(rapid.IntRange(0, worldEnd).Draw(t, "at")), took: float64(rapid.IntRange(0, 3000).Draw(t, "took")) / 1000}
		_, late := n.age(r)
		r.relayed = late && rapid.Bool().Draw(t, "relayed")
		r.refused = late && !r.relayed
		r.fail = !r.refused && rapid.IntRange(0, 4).Draw(t, "fails") == 0
		n.requests = append(n.requests, r)
	}
	for range rapid.IntRange(0, 40).Draw(t, "answers") {
		n.answers = append(n.answers, answer{Stamp(rapid.IntRange(0, worldEnd).Draw(t, "at")), rapid.SampledFrom([]routing.LocationName{"west", "east", "europe"}).Draw(t, "to")})
	}
	n.record(Stamp(rapid.IntRange(0, 999).Draw(t, "phase")), decides)
	return n
}

func simStamp(s Stamp) Stamp { return StampOf(worldZero) + s }

// TestReportMatchesReference recomputes every figure in the report from the individual requests and
// DNS answers.
func TestReportMatchesReference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tl := NewTimeline(Spec{ID: "world", Location: "west", Mode: Drain, For: 20 * time.Second, Reason: "r"})
		nodes := []*simNode{drawNode(t, "n0", "east", true)}
		for i, location := range []routing.LocationName{"west", "west", "europe"} {
			if rapid.Bool().Draw(t, "there") {
				nodes = append(nodes, drawNode(t, fmt.Sprint("n", i+1), location, false))
			}
		}
		for _, n := range nodes {
			if err := tl.Add(n.log, 0, 0); err != nil {
				t.Fatal(err)
			}
		}
		r := NewReport(tl)
		checkMoments(t, nodes, r)
		checkLate(t, nodes, r)
		checkShares(t, nodes, r)
		checkFailures(t, nodes, r)
		checkLatency(t, nodes, r)
		checkCurves(t, nodes, r)
	})
}

func checkMoments(t *rapid.T, nodes []*simNode, r *Report) {
	var applied, lifted []Stamp
	for _, n := range nodes {
		applied, lifted = append(applied, simStamp(n.applied)), append(lifted, simStamp(n.lifted))
	}
	for _, c := range []struct {
		name string
		got  Moment
		want Stamp
	}{
		{"decided", r.Decided, simStamp(worldDecided)},
		{"first applied", r.FirstApplied, slices.Min(applied)},
		{"last applied", r.LastApplied, slices.Max(applied)},
		{"first restored", r.FirstRestored, slices.Min(lifted)},
		{"last restored", r.LastRestored, slices.Max(lifted)},
	} {
		if !c.got.Known || c.got.At != c.want || c.got.After != c.want.Since(simStamp(worldDecided)) {
			t.Errorf("%s: got %+v, want %d", c.name, c.got, c.want)
		}
	}
	want, found := Stamp(math.MaxInt64), false
	last, old := Stamp(0), false
	for _, n := range nodes {
		for _, a := range n.answers {
			if a.at > n.applied && a.at <= n.sampleBefore(worldEnd) {
				want, found = min(want, n.sampleAfter(a.at)), true
			}
			if a.to == "west" && a.at > n.applied && a.at <= n.lifted {
				last, old = max(last, n.sampleAfter(a.at)), true
			}
		}
	}
	if r.FirstChanged.Known != found || found && r.FirstChanged.At != simStamp(want) {
		t.Errorf("first changed answer: got %+v, want %v %d", r.FirstChanged, found, simStamp(want))
	}
	if r.LastOld.Known != old || old && r.LastOld.At != simStamp(last) {
		t.Errorf("last old answer: got %+v, want %v %d", r.LastOld, old, simStamp(last))
	}
}

// sampleBefore returns the time of the last sample at or before t.
func (n *simNode) sampleBefore(t Stamp) Stamp {
	out := Stamp(0)
	for _, s := range n.log.Samples {
		if s.At <= simStamp(t) {
			out = s.At - simStamp(0)
		}
	}
	return out
}

func (n *simNode) sampleAfter(t Stamp) Stamp {
	for _, s := range n.log.Samples {
		if s.At >= simStamp(t) {
			return s.At - simStamp(0)
		}
	}
	return math.MaxInt64
}

// seen calls f for each request after from, to the last sample not after to.
func (n *simNode) seen(from, to Stamp, f func(request)) {
	for _, r := range n.requests {
		if r.at > from && r.at <= n.sampleBefore(to) {
			f(r)
		}
	}
}

func (n *simNode) settled() (from, to Stamp) { return n.applied, n.lifted + 5000 }

// begin returns the time of the first sample. Earlier events are not in the log.
func (n *simNode) begin() Stamp { return n.log.Samples[0].At - simStamp(0) }

func checkLate(t *rapid.T, nodes []*simNode, r *Report) {
	var ages []float64
	var relayed, refused uint64
	known := false
	for _, n := range nodes {
		if n.location != "west" {
			continue
		}
		known = true
		from, to := n.settled()
		n.seen(from, to, func(q request) {
			relayed, refused = relayed+one(q.relayed), refused+one(q.refused)
			if age, late := n.age(q); late {
				ages = append(ages, age)
			}
		})
	}
	l := r.Late
	if l.Known != known || l.Relayed != relayed || l.Refused != refused || l.N != uint64(len(ages)) {
		t.Errorf("late: got %+v, want %v, %d relayed, %d refused of %d", l, known, relayed, refused, len(ages))
	}
	for q, got := range map[float64]Quantile{.5: l.T50, .95: l.T95, .99: l.T99} {
		checkQuantile(t, q, got, ages, lateBounds())
	}
	for _, a := range l.Ages {
		n := uint64(0)
		for _, age := range ages {
			n += one(age <= a.Seconds)
		}
		if a.N != n {
			t.Errorf("late no older than %v: got %d, want %d", a.Seconds, a.N, n)
		}
	}
}

// checkQuantile checks that the reported range is a single bucket that contains the value of rank
// ⌈q·n⌉.
func checkQuantile(t *rapid.T, q float64, got Quantile, values, bounds []float64) {
	if got.N != uint64(len(values)) {
		t.Errorf("quantile %v: got %d values, want %d", q, got.N, len(values))
	}
	if len(values) == 0 {
		return
	}
	slices.Sort(values)
	want := values[max(0, int(math.Ceil(q*float64(len(values))))-1)]
	if got.Open != (want > bounds[len(bounds)-1]) || !got.Open && !(want <= got.High) || want < got.Low || want == got.Low && want != 0 {
		t.Errorf("quantile %v: got %+v, want %v", q, got, want)
	}
	if i := slices.Index(bounds, got.High); !got.Open && (i < 0 || i > 0 && got.Low != bounds[i-1]) {
		t.Errorf("quantile %v: got %+v, want one bucket of %v", q, got, bounds)
	}
}

func checkShares(t *rapid.T, nodes []*simNode, r *Report) {
	arrivals, answers := map[string]uint64{}, map[string]uint64{}
	for _, n := range nodes {
		edges := []Stamp{n.begin(), n.applied, n.lifted, worldEnd}
		for p := range 3 {
			n.seen(edges[p], edges[p+1], func(request) {
				arrivals[fmt.Sprint(p, n.location)]++
				arrivals[fmt.Sprint(p)]++
			})
			for _, a := range n.answers {
				if a.at > edges[p] && a.at <= n.sampleBefore(edges[p+1]) {
					answers[fmt.Sprint(p, a.to)]++
					answers[fmt.Sprint(p)]++
				}
			}
		}
	}
	for _, s := range r.Shares {
		for p := range 3 {
			key := fmt.Sprint(p, s.Location)
			if want := (Part{arrivals[key], arrivals[fmt.Sprint(p)]}); s.Arrivals[p] != want {
				t.Errorf("arrivals of %s in phase %d: got %v, want %v", s.Location, p, s.Arrivals[p], want)
			}
			if want := (Part{answers[key], answers[fmt.Sprint(p)]}); s.Answers[p] != want {
				t.Errorf("answers of %s in phase %d: got %v, want %v", s.Location, p, s.Answers[p], want)
			}
		}
	}
}

func checkFailures(t *rapid.T, nodes []*simNode, r *Report) {
	var want Failures
	for _, n := range nodes {
		from, to := n.settled()
		n.seen(from, to, func(q request) {
			want.Requests++
			want.Errors += one(q.fail)
			want.Refused += one(q.refused)
		})
	}
	want.Known, want.How = true, r.Failures.How
	if diff := cmp.Diff(want, r.Failures); diff != "" {
		t.Errorf("wrong failures (-want +got):\n%s", diff)
	}
}

func checkLatency(t *rapid.T, nodes []*simNode, r *Report) {
	for p, got := range r.Latency {
		var took []float64
		for _, n := range nodes {
			edges := []Stamp{n.begin(), n.applied, n.lifted, worldEnd}
			n.seen(edges[p], edges[p+1], func(q request) {
				if !q.refused {
					took = append(took, q.took)
				}
			})
		}
		checkQuantile(t, .5, got.P50, took, latencyBounds())
		checkQuantile(t, .99, got.P99, took, latencyBounds())
	}
}

// checkCurves recomputes each point from the nodes' last samples at or before the end of its step.
func checkCurves(t *rapid.T, nodes []*simNode, r *Report) {
	step := Stamp(r.Answers.Step.Milliseconds())
	for j, at := range r.Answers.At {
		to := worldDecided + Stamp(at.Milliseconds())
		answers, arrivals := map[routing.LocationName]uint64{}, map[routing.LocationName]uint64{}
		var sum uint64
		for _, n := range nodes {
			n.seen(max(n.begin(), n.sampleBefore(to-step)), to, func(request) { arrivals[n.location]++ })
			for _, a := range n.answers {
				if a.at > max(n.begin(), n.sampleBefore(to-step)) && a.at <= n.sampleBefore(to) {
					answers[a.to]++
					sum++
				}
			}
		}
		for i, name := range r.Answers.Locations {
			if r.Answers.Counts[i][j] != answers[name] || r.Answers.Totals[j] != sum {
				t.Errorf("answers of %s to %s: got %d of %d, want %d of %d", name, at, r.Answers.Counts[i][j], r.Answers.Totals[j], answers[name], sum)
			}
		}
		for i, name := range r.Arrivals.Locations {
			if r.Arrivals.Counts[i][j] != arrivals[name] {
				t.Errorf("arrivals of %s to %s: got %d, want %d", name, at, r.Arrivals.Counts[i][j], arrivals[name])
			}
		}
	}
}

// drawLog generates a small, valid log for node n.
func drawLog(t *rapid.T, node string) NodeLog {
	now := worldZero
	r := NewRecorder("world", node, rapid.SampledFrom([]routing.LocationName{"west", "east"}).Draw(t, "location"), nil, now)
	n := uint64(0)
	for range rapid.IntRange(0, 6).Draw(t, "samples") {
		now = now.Add(time.Duration(rapid.IntRange(1000, 5000).Draw(t, "ms")) * time.Millisecond)
		n += uint64(rapid.IntRange(0, 9).Draw(t, "n"))
		r.Sample(now, counts(n))
		if rapid.Bool().Draw(t, "marks") {
			r.Mark(now, Mark{Kind: rapid.SampledFrom([]Kind{Decided, Applied, Lifted, SignalRed, Gap}).Draw(t, "kind"), Text: "x"}, counts(n))
		}
	}
	return r.Log()
}

// TestMergeLaws checks that adding logs is commutative and idempotent.
func TestMergeLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var logs []NodeLog
		for i := range rapid.IntRange(1, 6).Draw(t, "logs") {
			logs = append(logs, drawLog(t, fmt.Sprint("n", i)))
		}
		spec := Spec{ID: "world", Location: "west", Mode: Drain, For: time.Minute, Reason: "r"}
		merge := func(order []NodeLog) *Timeline {
			tl := NewTimeline(spec)
			for _, l := range order {
				if err := tl.Add(l, 0, 0); err != nil {
					t.Fatal(err)
				}
			}
			return tl
		}
		want := merge(logs)
		got := merge(append(rapid.Permutation(logs).Draw(t, "order"), rapid.SampledFrom(logs).Draw(t, "again")))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the order matters (-want +got):\n%s", diff)
		}
		var read []NodeLog
		for _, l := range got.Nodes {
			data, err := l.Encode()
			if err != nil {
				t.Fatal(err)
			}
			again, err := DecodeLog(data)
			if err != nil {
				t.Fatal(err)
			}
			read = append(read, again)
		}
		back := merge(read)
		if diff := cmp.Diff(NewReport(want), NewReport(back)); diff != "" {
			t.Errorf("the report changed on disk (-want +got):\n%s", diff)
		}
	})
}

// TestClocks checks that timestamps are corrected for a node's clock offset.
func TestClocks(t *testing.T) {
	tl := NewTimeline(exampleSpec())
	now := worldZero
	for i, ahead := range []time.Duration{0, 7 * time.Second, -3 * time.Second} {
		r := NewRecorder(tl.Spec.ID, fmt.Sprint("n", i), "westus2", nil, now.Add(ahead))
		r.Mark(now.Add(ahead), Mark{Kind: Applied}, counts(0))
		if err := tl.Add(r.Log(), ahead, 20*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	rep := NewReport(tl)
	if rep.FirstApplied.At != StampOf(now) || rep.LastApplied.At != StampOf(now) {
		t.Errorf("got %s to %s, want both at %s", rep.FirstApplied.At, rep.LastApplied.At, StampOf(now))
	}
	if len(rep.Notes) != 3 || rep.Nodes[1].Uncertainty != 20*time.Millisecond {
		t.Errorf("got %q, want the doubt of each clock", rep.Notes)
	}
}

// TestClockOffset checks that the correction never exceeds the true offset, and that the
// uncertainty covers the remainder, for any network delay.
func TestClockOffset(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name                 string
		sent, read, answered Stamp
		ahead, doubt         time.Duration
	}{
		{"same clock, slow request", 1000, 1012, 1012, 0, 12 * ms},
		{"same clock, slow reply", 1000, 1001, 1400, 0, 399 * ms},
		{"ahead", 1000, 8010, 1020, 6990 * ms, 20 * ms},
		{"behind", 5000, 2010, 5020, -2990 * ms, 20 * ms},
	} {
		if ahead, doubt := ClockOffset(c.sent, c.read, c.answered); ahead != c.ahead || doubt != c.doubt {
			t.Errorf("%s: got %v ± %v, want %v ± %v", c.name, ahead, doubt, c.ahead, c.doubt)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		wrong := Stamp(rapid.Int64Range(-10_000, 10_000).Draw(t, "wrong"))
		there, back := Stamp(rapid.Int64Range(0, 5000).Draw(t, "there")), Stamp(rapid.Int64Range(0, 5000).Draw(t, "back"))
		sent := StampOf(worldZero)
		ahead, doubt := ClockOffset(sent, sent+there+wrong, sent+there+back)
		if want := wrong.Since(0); ahead < min(0, want) || ahead > max(0, want) || (want-ahead).Abs() > doubt {
			t.Errorf("got %v ± %v of a clock that is %v ahead", ahead, doubt, want)
		}
	})
}

func TestAddRefuses(t *testing.T) {
	tl := NewTimeline(exampleSpec())
	good := NewRecorder(tl.Spec.ID, "n", "westus2", nil, worldZero)
	good.Sample(worldZero, counts(1))
	good.Sample(worldZero.Add(time.Second), counts(2))
	for _, c := range []struct {
		name string
		with func(*NodeLog)
	}{
		{"another drill", func(l *NodeLog) { l.Drill = "other" }},
		{"no node", func(l *NodeLog) { l.Node = "" }},
		{"no location", func(l *NodeLog) { l.Location = "West US 2" }},
		{"time goes back", func(l *NodeLog) { l.Samples[1].At = l.Samples[0].At - 1 }},
		{"before 1970", func(l *NodeLog) { l.Samples[0].At = -1 }},
		{"a counter shrinks", func(l *NodeLog) { l.Samples[0].Errors = 2 }},
		{"an answer vanishes", func(l *NodeLog) { l.Samples[0].Answers = map[routing.LocationName]uint64{"mars": 1} }},
		{"buckets without bounds", func(l *NodeLog) { l.LateBounds = nil }},
		{"bounds fall", func(l *NodeLog) { l.LateBounds = []float64{2, 1} }},
		{"a bucket shrinks", func(l *NodeLog) { l.Samples[0].Late = []uint64{9} }},
		{"overflow", func(l *NodeLog) { l.Samples[1].Arrivals = math.MaxUint64 }},
		{"too many samples", func(l *NodeLog) { l.Samples = make([]Sample, 4000) }},
		{"unknown mark", func(l *NodeLog) { l.Marks = []Mark{{Kind: "x"}} }},
		{"mark of two lines", func(l *NodeLog) { l.Marks = []Mark{{Kind: SignalRed, Text: "a\nb"}} }},
		{"no network", func(l *NodeLog) { l.Networks = []Network{{Prefix: "<b>"}} }},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := good.Log()
			c.with(&l)
			if err := tl.Add(l, 0, 0); err == nil {
				t.Error("got it accepted")
			}
		})
	}
	if err := tl.Add(good.Log(), 0, 0); err != nil {
		t.Errorf("got %v, want the good one accepted", err)
	}
	if err := tl.Add(good.Log(), 100*365*24*time.Hour, 0); err == nil {
		t.Error("got a log from before 1970 accepted")
	}
}

// FuzzLog checks that every accepted log can be turned into a report.
func FuzzLog(f *testing.F) {
	spec := exampleSpec()
	r := NewRecorder(spec.ID, "n", "westus2", nil, worldZero)
	for i := range 5 {
		r.Mark(worldZero.Add(time.Duration(i)*time.Second), Mark{Kind: []Kind{Decided, Applied, Over, Lifted, Gap}[i], Cause: []Cause{"", "", Aborted, "", ""}[i]}, counts(uint64(i)))
	}
	data, err := r.Log().Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(data)
	f.Add([]byte("null"))
	f.Add([]byte(`{"drill":"` + spec.ID + `","node":"n","location":"a","samples":null,"marks":[{"at":0,"kind":"decided"},{"at":253402300799999,"kind":"applied"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		log, err := DecodeLog(data)
		if err != nil {
			return
		}
		tl := NewTimeline(spec)
		if err := tl.Add(log, 0, 0); err != nil {
			return
		}
		report := NewReport(tl)
		if len(report.Answers.At) > maxPoints+2 || len(report.Arrivals.At) > maxPoints+2 {
			t.Errorf("got %d points, want at most %d", len(report.Answers.At), maxPoints+2)
		}
		report.document().markdown()
		if _, err := report.document().html(); err != nil {
			t.Error(err)
		}
	})
}
