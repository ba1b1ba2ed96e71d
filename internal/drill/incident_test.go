package drill

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestReportsKeepTheNewestIncidents follows EarlierUntil through 50 incidents, of which the first never ends.
func TestReportsKeepTheNewestIncidents(t *testing.T) {
	const total, distance = 50, 1000 * oneSecond
	for _, step := range []Stamp{oneSecond, 60 * oneSecond} { // one window, or one for each incident
		h := &History{Period: Period{oneSecond, (total + 1) * distance}}
		h.Read = func(p Period, _ string) *Recording { return &Recording{Period: p, Step: step} }
		for i := range Stamp(total) {
			name, at := fmt.Sprint(int(i)), (i+1)*distance
			h.Faults = append(h.Faults, Fault{At: at, Ended: at + oneSecond, Subject: name, Profiles: []string{name}})
		}
		h.Faults[0].Ended = 0
		var pages []string
		for h.To != 0 && len(pages) < total {
			r := NewIncidentReport(h)
			all := r.Incidents
			pages = append(pages, fmt.Sprintf("%s, %s-%s", all[0].Service, all[1].Service, all[len(all)-1].Service))
			if offered := strings.Contains(fmt.Sprint(r.lead()), "--until"); offered != (r.EarlierUntil != 0) {
				t.Errorf("got %q, want a command if and only if there are earlier incidents", r.lead())
			}
			h.To = r.EarlierUntil
		}
		if want := []string{"0, 30-49", "0, 10-29", "0, 1-9"}; !slices.Equal(pages, want) {
			t.Errorf("step %d: got the pages %q, want %q", step, pages, want)
		}
	}
}

func TestPlannedFaultsAreNoIncidents(t *testing.T) {
	h := &History{Period: Period{oneSecond, 600 * oneSecond}}
	h.Read = func(p Period, _ string) *Recording { return &Recording{Period: p, Step: oneSecond} }
	h.Faults = []Fault{
		{At: 100 * oneSecond, Subject: "disabled", Planned: true, Down: true},
		{At: 101 * oneSecond, Subject: "broken", Profiles: []string{"shop"}},
	}
	got := NewIncidentReport(h).Incidents
	if len(got) != 1 || len(got[0].Faults) != 1 || got[0].Faults[0].Subject != "broken" {
		t.Errorf("got %+v, want only the real fault", got)
	}
}

func TestIncidentSaysWhereClientsWent(t *testing.T) {
	in := Incident{FirstChanged: Moment{Known: true}, Shares: []Shares{
		{Location: "eu", Answers: [3]Part{{30, 100}, {0, 100}}},
		{Location: "jp", Answers: [3]Part{{30, 100}, {31, 100}}},
		{Location: "us", Answers: [3]Part{{40, 100}, {69, 100}}},
	}}
	if in.findDestinations(); !strings.HasSuffix(in.sentence(), "Clients were sent to us.") {
		t.Errorf("got %q, want it to name only us", in.sentence())
	}
}

func TestUnmetLimits(t *testing.T) {
	r := Report{Clauses: []Clause{
		{Claim: "at most 5 requests fail", Verdict: NotMet, Measured: "7"},
		{Claim: "no abort signal fires", Verdict: Met},
		{Measure: regressionsMeasure, Verdict: NotMet},
	}}
	if got, want := r.UnmetLimits(), []string{`"at most 5 requests fail" is not met: 7`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
