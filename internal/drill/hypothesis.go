package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Verdict says whether a drill stayed within the limits that the operator set in its Hypothesis.
type Verdict string

// These are the possible results of a drill.
const (
	Met           Verdict = "met"
	NotMet        Verdict = "not met"
	NotMeasurable Verdict = "not measurable"
	NoHypothesis  Verdict = "no hypothesis stated"
)

// Label returns the result as text for people.
func (v Verdict) Label() string {
	return strings.Replace(string(v), string(NoHypothesis), "no limits set", 1)
}

// Clause holds one claim of a drill's hypothesis, such as "at most 5 requests fail", and the result
// of checking it.
type Clause struct {
	Measure  string  `json:"measure,omitempty"` // a short name of what is measured
	Claim    string  `json:"claim"`
	Verdict  Verdict `json:"verdict"`
	Measured string  `json:"measured,omitempty"`
	// Why explains why the claim could not be measured.
	Why string `json:"why,omitempty"`
	How string `json:"how"`
}

// UnmetLimits describes the claims that were not met or could not be measured. It leaves out those that
// r.Regressions and r.Clients describe.
func (r *Report) UnmetLimits() (out []string) {
	for _, c := range r.Clauses {
		described := c.Measure == regressionsMeasure || c.Measure == clientsMeasure && c.Verdict == NotMet
		if c.Verdict != Met && !described {
			out = append(out, fmt.Sprintf("%q is %s: %s", c.Claim, c.Verdict, cmp.Or(c.Why, c.Measured)))
		}
	}
	return out
}

const regressionsMeasure, clientsMeasure = "Regressions", "Clients"

// SignalBy returns the actor name to record when the named signal ends a drill.
func SignalBy(name string) string { return signalBy + name }

const signalBy = "signal "

// evaluateHypothesis checks each claim of the drill's hypothesis and returns the overall result.
// The worst claim decides it, in the order NotMet, NotMeasurable, Met.
func evaluateHypothesis(r *Report) (Verdict, []Clause) {
	var list []Clause
	for _, c := range r.requestClauses() {
		if c.Verdict == Met && len(r.Incomplete) > 0 { // the requests that were not counted may violate it
			c.Verdict, c.Measured, c.Why = NotMeasurable, "", strings.Join(r.Incomplete, "; ")
		}
		list = append(list, r.requireFullDuration(c))
	}
	for _, target := range r.timeTargets() {
		if target.limit != nil {
			list = append(list, r.timeClause(target))
		}
	}
	if len(r.Spec.Signals.Abort) > 0 {
		list = append(list, r.requireFullDuration(r.signalClause()))
	}
	if r.Spec.Obstacle != "" {
		list = append(list, Clause{
			Measure: "Readiness",
			Claim:   "a real loss would move the clients too", Verdict: NotMet, Measured: r.Spec.Obstacle,
			How: "the health status and the answers were computed as if the location had gone silent when the drill started",
		})
	}
	if c, applies := r.clientsClause(len(list) > 0); applies {
		list = append(list, c)
	}
	if len(list) == 0 {
		return NoHypothesis, nil
	}
	if worse := r.Regressions(); len(worse) > 0 { // every hypothesis implicitly claims that there is no regression
		list = append(list, Clause{
			Measure: regressionsMeasure,
			Claim:   "clients are served as well as before the drill", Verdict: NotMet, Measured: strings.Join(worse, "; "), How: comparisonMethod,
		})
	}
	if c, violated := stayedClause(r); violated {
		list = append(list, c)
	}
	return worstVerdict(list), list
}

func worstVerdict(list []Clause) Verdict {
	verdict := Met
	for _, c := range list {
		if c.Verdict == NotMet || c.Verdict == NotMeasurable && verdict == Met {
			verdict = c.Verdict
		}
	}
	return verdict
}

// requestClauses checks the limits that need the request counts of gateways.
func (r *Report) requestClauses() (out []Clause) {
	h, failed := r.Spec.Hypothesis, r.Failures.Failed()
	if limit := h.MaxErrorRate; limit != nil {
		rate, _ := Part{N: failed, Of: r.Failures.Requests}.Share()
		claim := "at most " + percent(*limit) + " of the requests fail"
		out = append(out, r.failuresClause("Error rate", claim, percent(rate), rate <= *limit))
	}
	if limit := h.MaxErrors; limit != nil {
		claim := fmt.Sprintf("at most %d requests fail", *limit)
		out = append(out, r.failuresClause("Failed requests", claim, fmt.Sprint(failed), failed <= *limit))
	}
	if h.MaxShiftSeconds != nil {
		out = append(out, r.shiftClause(*h.MaxShiftSeconds))
	}
	if h.MaxP99Millis != nil {
		out = append(out, r.p99Clause(*h.MaxP99Millis/1000))
	}
	return out
}

// requireFullDuration downgrades a clause from Met to NotMeasurable unless the drill ran for its
// full duration.
func (r *Report) requireFullDuration(c Clause) Clause {
	if c.Verdict != Met || r.Outcome.State == Ended && r.Outcome.Cause == Expired {
		return c
	}
	why := cmp.Or(string(r.Outcome.Cause), string(r.Outcome.State))
	c.Verdict, c.Why = NotMeasurable, "within the limit so far, but the drill has not run for its full duration: "+why
	return c
}

func verdictOf(met bool) Verdict {
	if met {
		return Met
	}
	return NotMet
}

func (r *Report) failuresClause(measure, claim, measured string, met bool) Clause {
	c := Clause{Measure: measure, Claim: claim, Verdict: NotMeasurable, How: r.Failures.How}
	switch {
	case r.Failures.Requests > 0:
		c.Measured, c.Verdict = measured, verdictOf(met)
	case len(r.Nodes) > 0 && len(r.Incomplete) > 0:
		c.Why = strings.Join(r.Incomplete, "; ")
	default:
		c.Why = "no requests arrived during the drill"
	}
	return c
}

func (r *Report) shiftClause(limit float64) Clause {
	usedBefore := func(s Shares) bool { return s.Location == r.Spec.Location && s.Arrivals[0].N > 0 }
	c := Clause{
		Measure: "Time until clients had left",
		Claim:   "95 % of the late requests arrive within " + seconds(limit), How: r.Late.How,
	}
	switch {
	case !r.Late.Known:
		c.Verdict, c.Why = NotMeasurable, "no gateway in the location supplied a log"
	case r.Late.N == 0 && !slices.ContainsFunc(r.Shares, usedBefore):
		c.Verdict, c.Why = NotMeasurable, "no client used the location before the drill"
	case r.Late.N == 0:
		c.Verdict, c.Measured = Met, "no late requests"
	default:
		c.compare(r.Late.T95, limit)
	}
	return c
}

func (r *Report) p99Clause(limit float64) Clause {
	during := r.Latency[1]
	c := Clause{Measure: "Latency", Claim: "99 % of the requests take at most " + seconds(limit), How: during.How}
	if during.Requests == 0 {
		c.Verdict, c.Why = NotMeasurable, "no request was measured during the drill"
	} else {
		c.compare(during.P99, limit)
	}
	return c
}

// compare sets the clause's result according to whether q is within limit. q is known only as a
// range, so the result is NotMeasurable if the limit falls inside that range.
func (c *Clause) compare(q Quantile, limit float64) {
	c.Measured = q.String()
	switch {
	case !q.Open && q.High <= limit:
		c.Verdict = Met
	case q.Low >= limit:
		c.Verdict = NotMet
	default:
		c.Verdict, c.Why = NotMeasurable, "the limit and the measured value are in the same histogram bucket"
	}
}

func (r *Report) signalClause() Clause {
	c := Clause{
		Measure: "Signals",
		Claim:   "no abort signal fires", Verdict: Met, Measured: "none fired", How: "checked by the nodes at fixed intervals",
	}
	if r.Outcome.Cause == Aborted && strings.HasPrefix(r.Outcome.By, signalBy) {
		c.Verdict, c.Measured = NotMet, r.Outcome.By+" fired: "+r.Outcome.Text
	}
	return c
}

// Failures are the errors that clients saw.
type Failures struct {
	// Known is true if at least one gateway supplied a log.
	Known    bool   `json:"known"`
	Requests uint64 `json:"requests"`
	Errors   uint64 `json:"errors"`  // requests that got a 5xx status or no response
	Refused  uint64 `json:"refused"` // requests that got a 503 because the location was disabled
	How      string `json:"how"`
}

// Failed is the number of failed requests, as counted by the gateways.
func (f Failures) Failed() uint64 { return f.Errors + f.Refused }

// failures sums the failed requests of all gateways.
func (t *Timeline) failures(spans []span) Failures {
	out := Failures{How: "no gateway supplied a log"}
	for i, l := range t.Nodes {
		if !spans[i].known || !l.fromGateway() {
			continue
		}
		d := l.between(spans[i].settled())
		out.Known = true
		out.How = "counted by all gateways, as their clients saw it, from applying the drill to " + duration(Settle) + " after its end"
		out.Requests += d.Arrivals
		out.Errors += d.Errors
		out.Refused += d.Refused
	}
	return out
}
