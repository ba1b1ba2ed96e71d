package drill

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func exampleMonitors() []Monitor {
	return []Monitor{{Profile: "contoso", Interval: 5 * time.Second, Timeout: 3 * time.Second, Tolerated: 2, TTL: 30 * time.Second}}
}

func TestReportStatesDetectionTime(t *testing.T) {
	for _, c := range []struct {
		name string
		mode Mode
		with func(*Timeline)
		want string
	}{
		{"drain", Drain, func(*Timeline) {}, "detection would add 10 s to 18 s before DNS answers change, and about 598 to 1,078 more requests would fail"},
		{"loss", Loss, func(*Timeline) {}, "detection would add 10 s to 18 s"},
		{"not probed", Loss, func(tl *Timeline) { tl.Monitors = nil }, "a real loss would not be detected"},
		{"undetected", Outage, func(*Timeline) {}, "health checks have not detected the outage"},
		{"detected", Outage, func(tl *Timeline) {
			for i := range tl.Nodes {
				tl.Nodes[i].Marks = append(tl.Nodes[i].Marks, Mark{At: simStamp(Stamp(74_000 + 250*i)), Kind: Detected})
			}
		}, "Detection time: 14 s at the first node and 14.25 s at the last. The monitor settings predict 10 s to 18 s."},
	} {
		tl := scenario(t, c.mode, func(*Spec) {})
		c.with(tl)
		r := NewReport(tl)
		if got := string(r.document().markdown()); !strings.Contains(got, c.want) {
			t.Errorf("%s: got\n%.1200s\nwant %q", c.name, got, c.want)
		}
		if c.mode == Outage && r.FirstChanged.Known && r.FirstChanged.After < 14*time.Second {
			t.Errorf("%s: got the first changed answer after %v, want it after the detection", c.name, r.FirstChanged.After)
		}
	}
}

func TestOutagePrecheck(t *testing.T) {
	for _, c := range []struct {
		name  string
		force bool
		with  func(*OutageInput)
		want  string // in the refusal; empty if there is none
	}{
		{"ready", false, func(*OutageInput) {}, ""},
		{"not probed", true, func(o *OutageInput) { o.Monitors = nil }, "cannot be detected"},
		{"no prober", true, func(o *OutageInput) { o.Probing = false }, "probe role"},
		{"paused", false, func(o *OutageInput) { o.Frozen = true }, "failover is paused"},
		{"paused, forced", true, func(o *OutageInput) { o.Frozen = true }, ""},
		{"forced up", false, func(o *OutageInput) { o.ForcedUp = []string{"shop/us"} }, "shop/us is forced to up"},
	} {
		in := PrecheckInput{
			Spec:      Spec{Location: "us", Mode: Outage, For: time.Minute, Force: c.force},
			Locations: []LocationState{{Name: "us", Enabled: true, Healthy: true}, {Name: "eu", Enabled: true, Healthy: true}},
			Outage:    OutageInput{Monitors: exampleMonitors(), Probing: true, ProbedFromOutside: true, Counted: true},
		}
		c.with(&in.Outage)
		if got, refused := Refusal(Precheck(in)); refused != (c.want != "") || !strings.Contains(got.Text, c.want) {
			t.Errorf("%s: got refusal %q, want %q", c.name, got.Text, c.want)
		}
	}
}

// TestMissingDataIsNotMet checks that a hypothesis is met only if all requests were counted.
func TestMissingDataIsNotMet(t *testing.T) {
	const drilled = 1 // index of the log of westus2
	for _, c := range []struct {
		name      string
		maxErrors uint64
		with      func(*Timeline)
		want      Verdict
	}{
		{"complete", 1000, func(*Timeline) {}, Met},
		{"gateway unavailable", 1000, func(tl *Timeline) { tl.Missing = []string{"jp-1"} }, NotMeasurable},
		{"violated without one gateway", 1, func(tl *Timeline) { tl.Missing = []string{"jp-1"} }, NotMet},
		{"name server unavailable", 1000, func(tl *Timeline) { tl.Missing, tl.Participants = []string{"ns-1"}, []Participant{{Name: "ns-1"}} }, Met},
		{"gateway without a log", 1000, func(tl *Timeline) { tl.Participants = []Participant{{Name: "jp-1", Gateway: true}} }, NotMeasurable},
		{"no gateway in the location", 1000, func(tl *Timeline) { tl.Nodes = slices.Delete(tl.Nodes, drilled, drilled+1) }, NotMeasurable},
		{"gateway restarted", 1000, func(tl *Timeline) {
			tl.Nodes[drilled].Marks = append(tl.Nodes[drilled].Marks, Mark{At: simStamp(90_000), Kind: Gap})
		}, NotMeasurable},
	} {
		tl := scenario(t, Loss, func(s *Spec) { s.Hypothesis, s.Signals = Hypothesis{MaxErrors: &c.maxErrors}, Signals{} })
		c.with(tl)
		if r := NewReport(tl); r.Verdict != c.want || (len(r.Incomplete) == 0) != (c.want == Met) {
			t.Errorf("%s: got %s, incomplete %q, want %s", c.name, r.Verdict, r.Incomplete, c.want)
		}
	}
}

func TestTimeLimitsApplyToTheSlowestProfileAndNode(t *testing.T) {
	limit := 20.0
	for name, tt := range map[string]struct {
		marks []Stamp // of the first node, in seconds of the drill
		want  Verdict
	}{
		"all in time":      {[]Stamp{14, 19}, Met},
		"a slow profile":   {[]Stamp{14, 25}, NotMet},
		"a node that lags": {nil, NotMet},
	} {
		tl := scenario(t, Outage, func(s *Spec) { s.Hypothesis = Hypothesis{MaxDetectionSeconds: &limit, MaxDNSSeconds: &limit} })
		for i := range tl.Nodes {
			marks := []Stamp{14}
			if i == 0 {
				marks = tt.marks
			}
			for _, at := range marks {
				tl.Nodes[i].Marks = append(tl.Nodes[i].Marks, Mark{At: simStamp((60 + at) * oneSecond), Kind: Detected})
			}
		}
		r := NewReport(tl)
		for _, target := range r.timeTargets()[:2] {
			if got := r.timeClause(target); got.Verdict != tt.want {
				t.Errorf("%s: got %+v, want %s", name, got, tt.want)
			}
		}
	}
}

func TestFastProbesAreExplainedOnce(t *testing.T) {
	for fast, want := range map[time.Duration]int{0: 0, time.Second: 1} {
		var r Report
		m := Monitor{Interval: 10 * time.Second, FastInterval: fast}
		r.Detection.Monitors = []Monitor{m, m}
		if text := strings.Join(r.detectionSection().Text, " "); strings.Count(text, "fastInterval") != want {
			t.Errorf("got %q, want %d mentions of fastInterval", text, want)
		}
	}
}
