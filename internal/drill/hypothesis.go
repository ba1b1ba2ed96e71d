package drill

import (
	"cmp"
	"fmt"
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

// SignalBy returns the actor name to record when the named signal ends a drill.
func SignalBy(name string) string { return signalBy + name }

const signalBy = "signal "

// evaluateHypothesis checks each claim of the drill's hypothesis and returns the overall result.
// The worst claim decides it, in the order NotMet, NotMeasurable, Met.
func evaluateHypothesis(r *Report) (Verdict, []Clause) {
	list := []Clause{}
	for _, claim := range []func(*Report) (Clause, bool){rateClause, errorsClause, shiftClause, p99Clause} {
		if c, stated := claim(r); stated {
			list = append(list, r.requireFullDuration(r.requireFullCounts(c)))
		}
	}
	for _, target := range r.timeTargets() {
		if target.limit != nil {
			list = append(list, r.timeClause(target))
		}
	}
	if c, stated := signalClause(r); stated {
		list = append(list, r.requireFullDuration(c))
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
			Measure: "Regressions",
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

// requireFullCounts downgrades a clause from Met to NotMeasurable if some requests were not
// counted.
func (r *Report) requireFullCounts(c Clause) Clause {
	if c.Verdict == Met && len(r.Incomplete) > 0 {
		c.Verdict, c.Measured, c.Why = NotMeasurable, "", strings.Join(r.Incomplete, "; ")
	}
	return c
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

func rateClause(r *Report) (Clause, bool) {
	limit := r.Spec.Hypothesis.MaxErrorRate
	if limit == nil {
		return Clause{}, false
	}
	c := Clause{
		Measure: "Error rate",
		Claim:   "at most " + percent(*limit) + " of the requests fail", How: r.Failures.How,
	}
	rate, any := Part{N: r.Failures.Failed(), Of: r.Failures.Requests}.Share()
	if !any {
		c.Verdict, c.Why = NotMeasurable, r.whyNoRequests()
		return c, true
	}
	c.Measured, c.Verdict = percent(rate), verdictOf(rate <= *limit)
	return c, true
}

func errorsClause(r *Report) (Clause, bool) {
	limit := r.Spec.Hypothesis.MaxErrors
	if limit == nil {
		return Clause{}, false
	}
	c := Clause{
		Measure: "Failed requests",
		Claim:   fmt.Sprintf("at most %d requests fail", *limit), How: r.Failures.How,
	}
	if r.Failures.Requests == 0 {
		c.Verdict, c.Why = NotMeasurable, r.whyNoRequests()
		return c, true
	}
	c.Measured, c.Verdict = fmt.Sprint(r.Failures.Failed()), verdictOf(r.Failures.Failed() <= *limit)
	return c, true
}

func (r *Report) whyNoRequests() string {
	if len(r.Nodes) > 0 && len(r.Incomplete) > 0 {
		return strings.Join(r.Incomplete, "; ")
	}
	return "no requests arrived during the drill"
}

func shiftClause(r *Report) (Clause, bool) {
	limit := r.Spec.Hypothesis.MaxShiftSeconds
	if limit == nil {
		return Clause{}, false
	}
	c := Clause{
		Measure: "Time until clients had left",
		Claim:   "95 % of the late requests arrive within " + seconds(*limit), How: r.Late.How,
	}
	switch {
	case !r.Late.Known:
		c.Verdict, c.Why = NotMeasurable, "no gateway in the location supplied a log"
	case r.Late.N == 0 && r.beforeArrivals() == 0:
		c.Verdict, c.Why = NotMeasurable, "no client used the location before the drill"
	case r.Late.N == 0:
		c.Verdict, c.Measured = Met, "no late requests"
	default:
		c.compare(r.Late.T95, *limit)
	}
	return c, true
}

// beforeArrivals is the number of requests at the location before the drill.
func (r *Report) beforeArrivals() uint64 {
	for _, s := range r.Shares {
		if s.Location == r.Spec.Location {
			return s.Arrivals[0].N
		}
	}
	return 0
}

func p99Clause(r *Report) (Clause, bool) {
	limit := r.Spec.Hypothesis.MaxP99Millis
	if limit == nil {
		return Clause{}, false
	}
	during := r.Latency[1]
	c := Clause{
		Measure: "Latency",
		Claim:   "99 % of the requests take at most " + seconds(*limit/1000), How: during.How,
	}
	if during.Requests == 0 {
		c.Verdict, c.Why = NotMeasurable, "no request was measured during the drill"
		return c, true
	}
	c.compare(during.P99, *limit/1000)
	return c, true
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

func signalClause(r *Report) (Clause, bool) {
	if len(r.Spec.Signals.Abort) == 0 {
		return Clause{}, false
	}
	c := Clause{
		Measure: "Signals",
		Claim:   "no abort signal fires", Verdict: Met, Measured: "none fired", How: "checked by the nodes at fixed intervals",
	}
	if r.Outcome.Cause == Aborted && strings.HasPrefix(r.Outcome.By, signalBy) {
		c.Verdict, c.Measured = NotMet, r.Outcome.By+" fired: "+r.Outcome.Text
	}
	return c, true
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
