package drill

import (
	"strings"
	"testing"
	"time"
)

func TestTimeLimitsNeedNoGateways(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Report)
		want   Verdict
	}{
		"in time":       {func(*Report) {}, Met},
		"detected late": {func(r *Report) { r.Detection.Last.After = 11 * time.Second }, NotMet},
		"long TTL":      {func(r *Report) { r.Spec.Context.TTL = time.Minute }, NotMet},
		"not detected":  {func(r *Report) { r.Detection.Last = Moment{} }, NotMet},
		"stayed":        {func(r *Report) { r.Profiles = []ProfileResult{{Profile: "a", Result: Stayed}} }, NotMet},
		"aborted":       {func(r *Report) { r.Outcome.Cause = Aborted }, NotMeasurable},
		"missing log":   {func(r *Report) { r.Missing = []string{"b"} }, NotMeasurable},
	} {
		r := &Report{
			Spec: Spec{
				Mode: Outage, For: time.Minute,
				Hypothesis: Hypothesis{MaxDetectionSeconds: new(10.0), MaxDNSSeconds: new(10.0), MaxRecoverySeconds: new(45.0)},
				Context: Context{
					Zone: "gtm.test", Hosts: []string{"shop.gtm.test"}, Version: "1.2.3", Person: "token:oncall",
					TTL: 30 * time.Second, DNSOnly: true,
				},
			},
			Outcome: Outcome{State: Ended, Cause: Expired}, Nodes: []NodeLine{{}}, Incomplete: []string{"no gateway"},
			Detection: Detection{Last: Moment{Known: true, After: 8 * time.Second}},
		}
		tt.change(r)
		if r.Verdict, r.Clauses = evaluateHypothesis(r); r.Verdict != tt.want {
			t.Errorf("%s: got %q with %+v, want %q", name, r.Verdict, r.Clauses, tt.want)
		}
		firstPage, _, _ := strings.Cut(string(r.document().markdown()), "\n## ")
		for _, want := range []string{"| gtm.test |", "shop.gtm.test", "1.2.3", "token:oncall", "| Recovery time | at most 45 s |"} {
			if !strings.Contains(firstPage, want) {
				t.Errorf("%s: the first page lacks %q:\n%s", name, want, firstPage)
			}
		}
	}
}

func TestDNSOnlyReportHasOneDetectionTimeAndNoRequests(t *testing.T) {
	after := func(n int) Moment { return Moment{Known: true, After: time.Duration(n) * time.Second} }
	r := &Report{
		Spec:      Spec{Mode: Outage, Context: Context{DNSOnly: true}},
		Detection: Detection{First: after(6), Last: after(7), Complete: after(8)},
		Profiles:  []ProfileResult{{Profile: "a", Result: Moved}}, Shares: []Shares{{Location: "eu"}},
	}
	got := string(r.document().markdown())
	if !strings.Contains(got, "8 s at the last") || strings.Contains(got, "7 s") || strings.Contains(got, "| Requests") {
		t.Errorf("got\n%s\nwant a detection time of 8 s and no request columns", got)
	}
}

func TestRecoveryLimitMustExceedTheTTL(t *testing.T) {
	for limit, want := range map[float64]int{5: 1, 30: 1, 31: 0} {
		in := threeLocations()
		in.Spec.Mode = Loss
		in.Spec.Hypothesis.MaxRecoverySeconds, in.Spec.Context.TTL = &limit, 30*time.Second
		got := Precheck(in)
		if _, refused := Refusal(got); refused || len(got) != want {
			t.Errorf("%v s: got %+v, want %d warnings", limit, got, want)
		}
	}
}

func TestDetectionIsUnknownIfASlowCheckMayHaveMissedTheDrill(t *testing.T) {
	for length, want := range map[time.Duration]bool{time.Minute: false, 3 * time.Minute: true} {
		r := &Report{
			Spec: Spec{Mode: Outage, For: length}, Profiles: []ProfileResult{{Profile: "a", Result: Stayed}},
			Detection: Detection{ExpectedMax: 2 * time.Minute, Complete: Moment{Known: true}},
		}
		if got := r.detected(); got.Known != want {
			t.Errorf("after %v: got %+v, want Known %t", length, got, want)
		}
	}
}
