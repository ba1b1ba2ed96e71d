package drill

import (
	"strings"
	"testing"
	"time"

	"meridian/internal/playbook"
	"meridian/routing"
)

// The times of the run in these tests, in seconds.
const runStart, runTurn, runEnd = 100, 160, 170

// requestPattern returns the requests of a service that arrive in us and in eu in one second.
type requestPattern func(second int) (us, eu uint64)

// clientsThatMove sends n requests at an interval. They leave us after a delay, and may never reach eu.
func clientsThatMove(n uint64, every, delay int, arrive bool) requestPattern {
	return func(second int) (us, eu uint64) {
		switch {
		case second%every != 0:
		case second < runStart+delay:
			us = n
		case arrive:
			eu = n
		}
		return us, eu
	}
}

// completedRun returns the report of a drill in which all steps were done. The first step has the given result.
func completedRun(result string, steps ...playbook.Step) *PlaybookReport {
	b := &playbook.Playbook{From: "us", Steps: steps}
	var log []playbook.Entry
	for i, s := range b.Sequence(false) {
		e := playbook.Entry{Turn: 1, Step: i, Status: playbook.Done, Began: time.Unix(runStart, 0), Ended: time.Unix(runStart, 0)}
		if s.Kind == playbook.Stay {
			e.Ended = time.Unix(runTurn, 0)
		}
		log = append(log, e)
	}
	log[0].Text = result
	return NewPlaybookReport(playbook.NewRun(b, false, log), Spec{Location: "us"}, func(int) string { return "" }, strings.TrimSpace)
}

func historyWith(services map[string]requestPattern) *History {
	return &History{Period: Period{runStart * oneSecond, runEnd * oneSecond}, Read: func(p Period, service string) *Recording {
		r := &Recording{Period: p, Step: oneSecond, Coverage: map[string]Coverage{"us": {Gateway: true}, "eu": {Gateway: true}}}
		r.Nodes = []NodeLog{{Node: "us", Location: "us"}, {Node: "eu", Location: "eu"}}
		var totals [2]uint64
		for second := range runEnd {
			for i, n := range totals {
				r.Nodes[i].Samples = append(r.Nodes[i].Samples, Sample{At: Stamp(second) * oneSecond, Arrivals: n})
			}
			us, eu := services[service](second)
			totals[0], totals[1] = totals[0]+us, totals[1]+eu
		}
		return r
	}}
}

func TestClientsReachTheStandbyDirectly(t *testing.T) {
	for name, tt := range map[string]struct {
		other requestPattern // beside a busy service whose clients move
		want  Verdict
		says  string
	}{
		"steady clients move":     {clientsThatMove(10, 1, 5, true), Met, ""},
		"rare clients move":       {clientsThatMove(1, 19, 5, true), Met, ""},
		"bursts move":             {clientsThatMove(60, 18, 5, true), Met, ""},
		"steady clients stay":     {clientsThatMove(10, 1, 999, true), NotMeasurable, "clients of other still connected"},
		"steady clients get lost": {clientsThatMove(10, 1, 5, false), NotMet, "clients of other left"},
		"rare clients get lost":   {clientsThatMove(1, 4, 5, false), NotMeasurable, "no request for other"},
		// There is a burst just before the run, but none just before the way back.
		"large bursts move": {clientsThatMove(9000, 18, 5, true), NotMeasurable, "too few requests"},
		"the first burst":   {clientsThatMove(9000, runStart-2, 5, true), NotMeasurable, "no request for other"},
	} {
		r := completedRun("", playbook.Step{Kind: playbook.Move, Services: []routing.ProfileName{"busy", "other"}})
		r.Profiles = []ProfileImpact{{Profile: "busy", Requests: 2}, {Profile: "other", Requests: 1}}
		got := r.directClause(historyWith(map[string]requestPattern{"busy": clientsThatMove(100, 1, 5, true), "other": tt.other}))
		if len(got) != 1 || got[0].Verdict != tt.want || !strings.Contains(got[0].Why+got[0].Measured, tt.says) {
			t.Errorf("%s: got %+v, want %s and %q", name, got, tt.want, tt.says)
		}
	}
}

func TestPauseThatDrainedNothingIsNotMet(t *testing.T) {
	db := []routing.ProfileName{"db"}
	for result, want := range map[string]Verdict{"": NoHypothesis, "db had already moved": NotMet} {
		r := completedRun(result, playbook.Step{Kind: playbook.Pause, Services: db}, playbook.Step{Kind: playbook.Move, Services: db})
		if r.Measure(historyOf()); r.Verdict != want {
			t.Errorf("pause with the result %q: got %s with %+v, want %s", result, r.Verdict, r.Clauses, want)
		}
	}
}
