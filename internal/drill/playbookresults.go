package drill

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"meridian/internal/catalogue"
	"meridian/internal/playbook"
)

const (
	// sampledServices is the number of the busiest services whose traffic is followed over time.
	sampledServices = 10
	// directWindow is the time before the way back in which clients should have reached the standby directly.
	directWindow = 10 * oneSecond
	// burstWindow is the time before the run that shows how uneven the traffic of a service is.
	burstWindow = 60 * oneSecond
)

// PlaybookResults is what the cluster's history says about a run.
type PlaybookResults struct {
	Verdict  Verdict         `json:"verdict"`
	Clauses  []Clause        `json:"clauses,omitempty"`
	Failures FailedRequests  `json:"failures"` // of the playbook's services
	Profiles []ProfileImpact `json:"profiles,omitempty"`
	Events   []Event         `json:"events,omitempty"`
	Notes    []string        `json:"notes,omitempty"`
}

// Violations describes the claims that were not met.
func (r *PlaybookResults) Violations() (out []string) {
	for _, c := range r.Clauses {
		if c.Verdict == NotMet {
			out = append(out, c.Measure+": "+c.Measured)
		}
	}
	return out
}

// Abridge drops half of the events or of the services with the fewest failures, and reports whether there were any.
func (r *PlaybookResults) Abridge() bool {
	const note = "The report exceeded its size limit, so it lacks later events or the counts of some services."
	if !slices.Contains(r.Notes, note) {
		r.Notes = append(r.Notes, note)
	}
	if 4*len(r.Events) > len(r.Profiles) {
		r.Events = r.Events[:len(r.Events)/2]
		return true
	}
	r.Profiles = r.Profiles[:len(r.Profiles)/2]
	return len(r.Profiles) > 0
}

// Measure sets the results from the history of the run's period.
func (r *PlaybookReport) Measure(h *History) {
	all, moved := NewIncidentReport(h), map[string]bool{}
	for _, s := range r.Services {
		moved[string(s.Service)] = true
	}
	for _, p := range all.Profiles {
		if f := &r.Failures; moved[p.Profile] {
			r.Profiles = append(r.Profiles, p)
			f.Requests, f.Failed, f.Counted = f.Requests+p.Requests, f.Failed+p.Failed, f.Counted+p.Counted
			f.Estimated, f.Unconfirmed = f.Estimated+p.Estimated, f.Unconfirmed+p.Unconfirmed
		}
	}
	r.Events = slices.DeleteFunc(all.Events, func(e Event) bool { return e.Kind == catalogue.PlaybookStep })
	r.Verdict, r.Notes = NoHypothesis, all.Notes
	if r.RealLoss {
		return
	}
	counts := h.Read(h.Period, "")
	r.Clauses = slices.Concat(r.requestClauses(counts, h.Period), r.timeClauses(h))
	hasLimits := len(r.Clauses) > 0 || len(r.Spec.Signals.Abort) > 0
	r.Clauses = append(r.Clauses, r.stepsClause())
	r.Clauses = append(r.Clauses, r.directClause(h)...)
	if worst := worstVerdict(r.Clauses); hasLimits || worst != Met {
		r.Verdict = worst
	}
}

// requestClauses checks the limits on failures and latency.
func (r *PlaybookReport) requestClauses(counts *Recording, p Period) []Clause {
	var took buckets
	var gaps []string
	for _, l := range counts.gateways().logs {
		took = took.add(l.LatencyBounds, l.between(p.From, p.To).Latency)
		gaps = append(gaps, counts.Coverage[l.Node].GapNotes(l.Node, p)...)
	}
	h := r.Spec.Hypothesis
	h.MaxShiftSeconds = nil
	const how = "counted by all gateways, from the start of the run until just after its end"
	out := (&Report{
		Spec:     Spec{Hypothesis: h},
		Failures: Failures{Requests: r.Failures.Requests, Errors: r.Failures.Failed, How: how},
		Latency:  []Phase{1: {Requests: took.total(), P99: took.quantile(.99), How: how + ", for all services"}},
	}).requestClauses()
	for i := range out {
		if out[i].Verdict == Met && len(gaps) > 0 {
			out[i].Verdict, out[i].Why = NotMeasurable, strings.Join(gaps, " ")
		}
	}
	return out
}

// timeClauses checks the limits on times, which each service must meet on the way out.
func (r *PlaybookReport) timeClauses(h *History) (out []Clause) {
	add := func(measure string, limit *float64, services []ServiceRecovery, of func(ServiceRecovery) time.Duration) {
		if limit == nil {
			return
		}
		c := Clause{Measure: measure, Claim: strings.ToLower(measure[:1]) + measure[1:] + " is at most " + seconds(*limit)}
		c.How, c.Verdict, c.Why = "for each service, from its first step", NotMeasurable, "not every service was seen to move"
		times := map[time.Duration]ServiceRecovery{}
		for _, s := range services {
			times[of(s)] = s
		}
		if len(services) > 0 && !slices.ContainsFunc(services, func(s ServiceRecovery) bool { return s.Out == 0 }) {
			slowest := slices.Max(slices.Collect(maps.Keys(times)))
			c.Verdict, c.Why = verdictOf(slowest.Seconds() <= *limit), ""
			c.Measured = fmt.Sprintf("%s (%s)", formatPrecise(slowest), times[slowest].Service)
		}
		out = append(out, c)
	}
	limits := r.Spec.Hypothesis
	add("Recovery time", limits.MaxRecoverySeconds, r.Services, func(s ServiceRecovery) time.Duration { return s.Out })
	add("Time until DNS had moved", limits.MaxDNSSeconds, r.Services, func(s ServiceRecovery) time.Duration {
		return s.Out - s.cached
	})
	const shift = "Time until 95 % of the late requests had arrived"
	add(shift, limits.MaxShiftSeconds, r.busiest(), func(s ServiceRecovery) time.Duration {
		away := Period{StampOf(s.began), r.turnedBack(h)}
		left := h.Read(away, string(s.Service)).gateways(r.Spec.Location)
		at, late := away.From, left.count(TotalRequests, away.From, away.To)
		for at < away.To && left.count(TotalRequests, away.From, at) < .95*late {
			at += oneSecond
		}
		return at.Since(away.From)
	})
	return out
}

// busiest returns the services with the most requests.
func (r *PlaybookReport) busiest() []ServiceRecovery {
	requests := map[string]uint64{}
	for _, p := range r.Profiles {
		requests[p.Profile] = p.Requests
	}
	of := func(s ServiceRecovery) uint64 { return requests[string(s.Service)] }
	out := slices.DeleteFunc(slices.Clone(r.Services), func(s ServiceRecovery) bool { return of(s) == 0 || s.began.IsZero() })
	slices.SortStableFunc(out, func(a, b ServiceRecovery) int { return cmp.Compare(of(b), of(a)) })
	return out[:min(len(out), sampledServices)]
}

// turnedBack returns when the way back began, or the end of the period.
func (r *PlaybookReport) turnedBack(h *History) Stamp {
	if e := r.run.Latest(r.run.Stay()); e != nil && e.Passed() {
		return h.Clip(Period{h.From, StampOf(e.Ended)}).To
	}
	return h.To
}

func (r *PlaybookReport) stepsClause() Clause {
	c := Clause{Measure: "Steps", Claim: "all steps succeed without an alarm", Verdict: Met, How: "the log of the run"}
	failed := slices.IndexFunc(r.Steps, func(s StepRecord) bool {
		interrupted := r.run.Head().Status == playbook.Aborted && s.Turn <= r.run.Head().Turn && s.Text == playbook.Interrupted
		undrained := s.Status == playbook.Done && r.run.Steps[s.Step-1].Kind == playbook.Pause && s.Text != ""
		return undrained || s.Status == playbook.Skipped || s.Status == playbook.Failed && !interrupted
	})
	complete := true
	for i := range r.run.Steps {
		complete = complete && r.run.Latest(i) != nil && r.run.Latest(i).Passed()
	}
	switch alarms := r.run.Alarms; {
	case len(alarms) > 0:
		c.Verdict, c.Measured = NotMet, alarms[0].By+": "+alarms[0].Text
	case failed >= 0:
		s := r.Steps[failed]
		c.Verdict, c.Measured = NotMet, fmt.Sprintf("step %d %s", s.Step, s.Status)
		if s.Status == playbook.Done {
			c.Measured = fmt.Sprintf("at step %d, %s", s.Step, s.Text)
		}
	case !complete:
		c.Verdict, c.Why = NotMeasurable, "not all steps have run"
	}
	return c
}

// arrivals counts the requests at the gateways of a playbook's location, and at all gateways.
type arrivals struct{ there, all float64 }

func (a arrivals) plus(o arrivals) arrivals { return arrivals{a.there + o.there, a.all + o.all} }
func (a arrivals) elsewhere() float64       { return a.all - a.there }

// vanished reports whether less than a share of the requests that have left the location arrive elsewhere.
func (a arrivals) vanished(before arrivals, share float64) bool {
	return a.elsewhere()-before.elsewhere() < share*(before.there-a.there)
}

// directClause checks that clients reached the standby themselves, because relays would not survive a real loss.
// It judges each service, so that a busy one hides no other. It applies only if gateways in the location had clients.
func (r *PlaybookReport) directClause(h *History) []Clause {
	end, location := r.turnedBack(h), r.Spec.Location.Label()
	var allBefore, allAfter arrivals
	var stayed, lost, unseen []string
	for _, s := range r.busiest() {
		counts := h.Read(Period{h.From, end}, string(s.Service))
		there, all := counts.gateways(r.Spec.Location), counts.gateways()
		between := func(from, to Stamp) arrivals {
			return arrivals{there.count(TotalRequests, from, to), all.count(TotalRequests, from, to)}
		}
		before, after := between(h.From-directWindow, h.From), between(end-directWindow, end)
		allBefore, allAfter = allBefore.plus(before), allAfter.plus(after)
		all.start, all.from = h.From-burstWindow, h.From
		switch burst := all.dispersion(TotalRequests); {
		case after.there >= 1 && 2*after.there > before.there:
			stayed = append(stayed, string(s.Service))
		case after.vanished(before, .5) && clearlyFewer(after.all/burst, before.all/burst, 1):
			lost = append(lost, string(s.Service))
		case before.there >= 1 && between(h.From, end).elsewhere() < .5:
			unseen = append(unseen, string(s.Service))
		}
	}
	c := Clause{
		Measure: "Clients", Claim: "clients reach the standby directly", Verdict: NotMeasurable,
		Measured: fmt.Sprintf("%.0f of %.0f requests still arrived in %s, against %.0f of %.0f before",
			allAfter.there, allAfter.all, location, allBefore.there, allBefore.all),
		How: "the requests of the busiest services in the 10 s before the way back, and before the run",
	}
	switch {
	case allBefore.there+allAfter.there < 1:
		return nil
	case len(lost) > 0:
		c.Verdict, c.Measured = NotMet, "most clients of "+strings.Join(lost, ", ")+" left and did not arrive elsewhere"
	case len(stayed) > 0:
		c.Why = fmt.Sprintf("most clients of %s still connected to %s; wait for several TTLs before the way back",
			strings.Join(stayed, ", "), location)
	case len(unseen) > 0:
		c.Why = "no request for " + strings.Join(unseen, ", ") + " arrived in another location"
	case allAfter.vanished(allBefore, .25):
		c.Why = "too few requests arrived elsewhere in the 10 s before the way back"
	default:
		c.Verdict = Met
	}
	return []Clause{c}
}
