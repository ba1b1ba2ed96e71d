package drill

import (
	"bytes"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/html"

	"meridian/routing"
)

var update = flag.Bool("update", false, "write the golden files anew")

// scenario is a drill with two locations and a client population that leaves with
// a half-life of ten seconds.
func scenario(t testing.TB, mode Mode, with func(*Spec)) *Timeline {
	t.Helper()
	spec := exampleSpec()
	spec.Mode, spec.For = mode, 2*time.Minute
	with(&spec)
	tl := NewTimeline(spec)
	tl.Monitors = exampleMonitors()
	for i, n := range []struct {
		name     string
		location routing.LocationName
	}{{"westus2-1", "westus2"}, {"westeurope-1", "westeurope"}} {
		log := scenarioNode(tl.Spec.ID, n.name, n.location, mode, i)
		if err := tl.Add(log, 0, time.Duration(i)*3*time.Millisecond); err != nil {
			t.Fatal(err)
		}
	}
	return tl
}

// scenarioNode records 60 s before the drill, 120 s of drill and 60 s after it.
func scenarioNode(drill, name string, location routing.LocationName, mode Mode, i int) NodeLog {
	at := func(s float64) time.Time { return worldZero.Add(time.Duration(s * float64(time.Second))) }
	r := NewRecorder(drill, name, location, nil, at(0))
	c := Counts{
		Answers: map[routing.LocationName]uint64{"westus2": 0, "westeurope": 0},
		Late:    Histogram{Bounds: lateBounds(), Counts: make([]uint64, 7)},
		Latency: Histogram{Bounds: latencyBounds(), Counts: make([]uint64, 8)},
	}
	own := location == "westus2"
	for s := range 241 {
		if s > 0 {
			scenarioSecond(&c, s, own, mode)
		}
		r.Sample(at(float64(s)), c)
		switch s {
		case 60:
			if own {
				r.Mark(at(60), Mark{Kind: Decided, By: "ops"}, c)
			}
			r.Mark(at(60.02+float64(i)*.05), Mark{Kind: Applied}, c)
		case 100:
			r.Mark(at(100.5), Mark{Kind: SignalRed, Location: "westeurope", Text: "degraded: 1 of 2 gateways"}, c)
		case 180:
			r.Mark(at(180+float64(i)*.03), Mark{Kind: Lifted, Text: "expired"}, c)
		}
	}
	if own {
		list := []Network{{Prefix: "203.0.113.0/24", Relayed: 700}, {Prefix: "2001:db8::/48", Relayed: 96}}
		if mode == Loss {
			list = []Network{{Prefix: "203.0.113.0/24", Refused: 796}}
		}
		r.SetNetworks(list)
	}
	return r.Log()
}

// scenarioSecond simulates one second of traffic.
func scenarioSecond(c *Counts, s int, own bool, mode Mode) {
	late := 0.0
	west := 60.0
	if s > 60 && s <= 180 {
		late, west = float64(s-60), 60*math.Exp2(-float64(s-60)/10)
	}
	n := uint64(west)
	if !own {
		n = 120 - n
	}
	if s == 100 && !own && mode == Drain {
		c.Errors += 30
	}
	c.Arrivals += n
	c.Latency.Counts[2] += n - n/50
	c.Latency.Counts[5] += n / 50
	switch {
	case own && late > 0 && mode == Loss:
		c.Refused += n
		c.Late.Counts[bucketIndex(late)] += n
	case own && late > 0:
		c.Relayed += n
		c.Late.Counts[bucketIndex(late)] += n
	}
	answers := map[routing.LocationName]uint64{"westus2": c.Answers["westus2"], "westeurope": c.Answers["westeurope"] + 6}
	if late == 0 {
		answers["westus2"] += 4
	} else {
		answers["westeurope"] += 4
	}
	c.Answers = answers
}

func bucketIndex(age float64) int {
	for i, b := range lateBounds() {
		if age <= b {
			return i
		}
	}
	return len(lateBounds())
}

// scenarios returns the cases that have golden files.
func scenarios(t testing.TB) map[string]*Report {
	running := NewTimeline(exampleSpec())
	aborted := scenario(t, Drain, func(s *Spec) { s.Schedule = "weekly" })
	aborted.Nodes[0].Marks = append(aborted.Nodes[0].Marks, Mark{At: simStamp(90_000), Kind: Over, Cause: Aborted, By: SignalBy("errors"), Text: "rate(errors) is 0.02, expected <= 0.01"})
	return map[string]*Report{
		"drain":   NewReport(scenario(t, Drain, func(s *Spec) { s.Hypothesis.MaxShiftSeconds = new(30.0) })),
		"loss":    NewReport(scenario(t, Loss, func(s *Spec) { s.Hypothesis.MaxErrors = new(uint64(100)); s.Signals = Signals{} })),
		"aborted": NewReport(aborted),
		"nothing": NewReport(running),
	}
}

func TestGoldenReports(t *testing.T) {
	for name, r := range scenarios(t) {
		page, err := r.document().html()
		if err != nil {
			t.Fatal(err)
		}
		golden(t, name+".md", r.document().markdown())
		golden(t, name+".html", page)
	}
}

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", "report", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(want, got) {
		t.Errorf("%s is not as it was: look at the difference of `go test ./internal/drill -update`", path)
	}
}

// TestReportStatesCostOfRealLoss checks that reports in every mode state the effect of a real loss.
func TestReportStatesCostOfRealLoss(t *testing.T) {
	for name, r := range scenarios(t) {
		text := string(r.document().markdown())
		if !strings.Contains(text, "would have failed in a real loss") && !strings.Contains(text, "The number of late requests is unknown") {
			t.Errorf("%s: the sentence is missing", name)
		}
	}
	loss := string(scenarios(t)["loss"].document().markdown())
	if !strings.Contains(loss, "Refused 796 requests from 1 network, which clients saw as errors.") {
		t.Errorf("got %s, want the failures of the loss named", loss[:800])
	}
}

// TestFailedOverTime checks that the failure curve sums to the report's total.
func TestFailedOverTime(t *testing.T) {
	r := scenarios(t)["loss"]
	var sum uint64
	for _, n := range r.Failed.Totals {
		sum += n
	}
	if want := r.Failures.Failed(); sum != want || want == 0 {
		t.Errorf("got %d failed requests, want %d, and some", sum, want)
	}
}

// TestClauseResults checks the result and the reason for each kind of claim.
func TestClauseResults(t *testing.T) {
	for _, c := range []struct {
		name string
		mode Mode
		h    Hypothesis
		with func(*Timeline)
		want Verdict
		why  string
	}{
		{"none", Drain, Hypothesis{}, nil, NoHypothesis, ""},
		{"rate too high", Drain, Hypothesis{MaxErrorRate: new(.001)}, nil, NotMet, ""},
		{"rate", Drain, Hypothesis{MaxErrorRate: new(.01)}, nil, Met, ""},
		{"failover is not ready", Drain, Hypothesis{MaxErrorRate: new(.01)}, func(tl *Timeline) { tl.Spec.Obstacle = "paused" }, NotMet, ""},
		{"errors", Loss, Hypothesis{MaxErrors: new(uint64(795))}, nil, NotMet, ""},
		{"errors, just", Loss, Hypothesis{MaxErrors: new(uint64(796))}, nil, Met, ""},
		{"shift", Drain, Hypothesis{MaxShiftSeconds: new(10.0)}, nil, NotMet, ""},
		{"shift beyond all buckets", Drain, Hypothesis{MaxShiftSeconds: new(60.0)}, nil, NotMeasurable, "the limit and the measured value are in the same histogram bucket"},
		{"p99", Drain, Hypothesis{MaxP99Millis: new(500.0)}, nil, Met, ""},
		{"p99 inside of a bucket", Drain, Hypothesis{MaxP99Millis: new(300.0)}, nil, NotMeasurable, "the limit and the measured value are in the same histogram bucket"},
		{"p99 too high", Drain, Hypothesis{MaxP99Millis: new(200.0)}, nil, NotMet, ""},
		{"one is not met", Drain, Hypothesis{MaxP99Millis: new(200.0), MaxErrorRate: new(1.0), MaxShiftSeconds: new(60.0)}, nil, NotMet, ""},
		{"nobody measured", Drain, Hypothesis{MaxErrors: new(uint64(0))}, func(tl *Timeline) { tl.Nodes = nil }, NotMeasurable, "no requests arrived during the drill"},
		{"no gateway there", Drain, Hypothesis{MaxShiftSeconds: new(60.0)}, func(tl *Timeline) { tl.Nodes = tl.Nodes[:1] }, NotMeasurable, "no gateway in the location supplied a log"},
		{"aborted, within limits", Drain, Hypothesis{MaxErrorRate: new(1.0)}, func(tl *Timeline) {
			tl.Nodes[0].Marks = append(tl.Nodes[0].Marks, Mark{At: simStamp(90_000), Kind: Over, Cause: Yielded})
		}, NotMeasurable, "within the limit so far, but the drill has not run for its full duration: yielded"},
		{"aborted, over the limit", Drain, Hypothesis{MaxErrorRate: new(.001)}, func(tl *Timeline) {
			tl.Nodes[0].Marks = append(tl.Nodes[0].Marks, Mark{At: simStamp(90_000), Kind: Over, Cause: Yielded})
		}, NotMet, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			tl := scenario(t, c.mode, func(s *Spec) { s.Hypothesis, s.Signals = c.h, Signals{} })
			if c.with != nil {
				c.with(tl)
			}
			r := NewReport(tl)
			if r.Verdict != c.want || c.why != "" && r.Clauses[0].Why != c.why {
				t.Errorf("got %s, %+v, want %s, %q", r.Verdict, r.Clauses, c.want, c.why)
			}
		})
	}
	t.Run("a signal fired", func(t *testing.T) {
		if r := scenarios(t)["aborted"]; r.Verdict != NotMet || r.Outcome.Cause != Aborted {
			t.Errorf("got %s, %+v, want not met", r.Verdict, r.Outcome)
		}
	})
}

// injection is a name that tries to inject markup into every output format.
const injection = "</title></desc><script>alert(1)</script>\"' onload=x [a](javascript:x) `code` |cell| <!-- # *b* _i_ ![i](http://e.example/x) www.e.example http://e.example @you {{.}}"

func poisoned(t *testing.T) *Report {
	tl := scenario(t, Drain, func(s *Spec) {
		s.Reason, s.By = injection, injection
		s.Signals.Abort[0].Metric = injection
	})
	tl.Nodes[0].Node = injection
	tl.Nodes[0].Marks = append(tl.Nodes[0].Marks, Mark{At: simStamp(90_000), Kind: Over, Cause: Aborted, By: injection, Text: injection})
	tl.Nodes[0].Location = routing.LocationName(injection)
	for i := range tl.Nodes[1].Samples {
		tl.Nodes[1].Samples[i].Answers = map[routing.LocationName]uint64{routing.LocationName(injection): uint64(i)}
	}
	return NewReport(tl)
}

// TestMarkdownIsEscaped checks that user-supplied text survives escaping and cannot add markup or
// lines.
func TestMarkdownIsEscaped(t *testing.T) {
	text := string(poisoned(t).document().markdown())
	unescaped := regexp.MustCompile("(^|[^\\\\])[<`\\[!_*~@&]")
	for i, l := range strings.Split(text, "\n") {
		if strings.HasPrefix(l, "    ") { // code blocks need no escaping
			continue
		}
		if at := unescaped.FindString(l); at != "" {
			t.Errorf("line %d has %q unescaped: %s", i+1, at, l)
		}
		if strings.Contains(l, "http://") || strings.Contains(l, "www.") {
			t.Errorf("line %d has what becomes a link: %s", i+1, l)
		}
		if strings.HasPrefix(l, "|") && strings.Count(l, "|")-strings.Count(l, `\|`) != strings.Count(header(text, i), "|") {
			t.Errorf("line %d has another number of cells than its head: %s", i+1, l)
		}
	}
	if !strings.Contains(text, escapeMarkdown(injection)) {
		t.Errorf("the reason is missing")
	}
}

// header returns the header of the table that contains line i.
func header(text string, i int) string {
	lines := strings.Split(text, "\n")
	for i > 0 && strings.HasPrefix(lines[i-1], "|") {
		i--
	}
	return lines[i]
}

// TestHTMLIsEscaped checks that names cannot add elements or attributes, and that the page loads no
// external resources.
func TestHTMLIsEscaped(t *testing.T) {
	page, err := poisoned(t).document().html()
	if err != nil {
		t.Fatal(err)
	}
	root, err := html.Parse(bytes.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	elements := "html head meta title style body main h1 h2 p span section div table caption thead tbody tr th td details summary svg desc path text"
	attributes := "lang charset name content http-equiv class viewbox role aria-labelledby id d x y dx dy text-anchor transform scope tabindex"
	seen := 0
	for n := range root.Descendants() {
		if n.Type != html.ElementNode {
			continue
		}
		seen++
		if !strings.Contains(" "+elements+" ", " "+n.Data+" ") {
			t.Errorf("got an element %s", n.Data)
		}
		for _, a := range n.Attr {
			if !strings.Contains(" "+attributes+" ", " "+strings.ToLower(a.Key)+" ") {
				t.Errorf("got an attribute %s of %s", a.Key, n.Data)
			}
		}
	}
	if seen < 100 {
		t.Errorf("got %d elements, want a whole report", seen)
	}
	if bytes.Contains(page, []byte("<script")) {
		t.Errorf("got a script")
	}
}

// TestDrawing checks that lines stay inside the plot area and that unknown values are not drawn.
func TestDrawing(t *testing.T) {
	p := &plot{Title: "t", X: "s", Y: "share", Lines: []curve{{Name: "a", Points: []point{{-10, 0, true}, {0, 0, false}, {10, 1, true}, {20, .5, true}}}}}
	d := p.Draw(1)
	if want := "M56 254M488 20L704 137"; d.Lines[0].Path != want {
		t.Errorf("got %s, want %s", d.Lines[0].Path, want)
	}
	if got := fmt.Sprint(d.XTicks); got != "[{56 -10} {164 -5} {272 0} {380 5} {488 10} {596 15} {704 20}]" {
		t.Errorf("got ticks %s", got)
	}
	if d.Summary != "a from 0 % to 50 %." {
		t.Errorf("got summary %q", d.Summary)
	}
	for _, points := range [][]point{nil, {{5, .5, true}}, {{1e12, 0, true}, {1e12 + 1, 1, true}}, {{0, 0, false}}} {
		one := &plot{Lines: []curve{{Name: "a", Points: points}}}
		for _, k := range one.Draw(1).XTicks {
			if strings.Contains(k.At, "N") || strings.Contains(k.At, "I") {
				t.Errorf("got a tick at %s of %v", k.At, points)
			}
		}
	}
}

func TestFigures(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{seconds(0), "0 ms"},
		{seconds(.0123456), "12.3 ms"},
		{seconds(1.2345), "1.23 s"},
		{seconds(99.94), "99.9 s"},
		{seconds(120), "2 min"},
		{seconds(3725), "1 h 2 min 5 s"},
		{seconds(-.5), "-500 ms"},
		{formatPrecise(20 * time.Millisecond), "20 ms"},
		{formatPrecise(-40500 * time.Millisecond), "-40.5 s"},
		{formatPrecise(120030 * time.Millisecond), "2 min 0.03 s"},
		{percent(.00125), "0.125 %"},
		{percent(1), "100 %"},
		{Quantile{}.String(), "nothing measured"},
		{Quantile{N: 1, Low: 8, Open: true}.String(), "over 8 s"},
		{Quantile{N: 1, Low: 1, High: 2}.String(), "over 1 s, at most 2 s"},
		{Quantile{N: 1, High: .5}.String(), "at most 500 ms"},
		{formatThousands(-1234567.4), "-1,234,567"},
		{formatThousands(999), "999"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

// TestReportUsesDisplayNames checks that locations appear under their display names.
func TestReportUsesDisplayNames(t *testing.T) {
	r := &Report{Spec: exampleSpec(), Shares: []Shares{{Location: "xn1lqs71d"}}, Nodes: []NodeLine{{Location: "xn1lqs71d"}}}
	r.Spec.Location = "xn1lqs71d"
	got := fmt.Sprint(r.lead(), *sharesSection(r.Shares, false).Table, *r.nodesSection().Table)
	if strings.Count(got, "東京") != 3 || strings.Contains(got, "xn1lqs71d") {
		t.Errorf("got %s; want 東京 three times", got)
	}
}
