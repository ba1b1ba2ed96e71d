package drill

import (
	"fmt"
	"maps"
	"slices"

	"meridian/internal/success"
	"meridian/routing"
)

// A change is a regression only if it is larger than the usual variation of the traffic,
// and also large enough to matter.
// The comparison therefore misses clients whose traffic is smaller than the variation of their new location.
const (
	// minChange is the smallest change in a request count that can be a regression.
	minChange = 5

	// Traffic changes with the time of day, so counts may drift from their expected value. The
	// tolerated fraction starts at minDrift and grows with the length of the drill.
	minDrift, driftPerMinute, maxDrift = 0.02, 0.01, 0.75

	// minLoss is a fraction of the requests diverted from the drilled location. If more than this
	// fraction never arrives elsewhere, that is a regression.
	minLoss = 2.0 / 3
	// exactScale is the scale of an expected value that is practically free of chance.
	exactScale = 0.001
)

// Comparison compares a request count during the drill with the time before it. It finds
// the failures that do not show as server errors.
// It cannot tell what caused a change, so test traffic must have a fixed rate from before the drill until
// its end.
type Comparison struct {
	Measure Measure `json:"measure"`
	// Location is empty if the comparison covers all locations together.
	Location routing.LocationName `json:"location,omitempty"`
	// Requests is the total number of requests during the drill.
	Requests uint64 `json:"requests"`
	Counted  uint64 `json:"counted"`
	// Expected is the value predicted for Counted from the traffic before the drill.
	Expected uint64 `json:"expected"`
	Worse    bool   `json:"worse"`
}

// Measure selects the request counter to compare.
type Measure string

// These are the request counters that can be compared.
const (
	RejectedRequests  Measure = "rejected"
	AbandonedRequests Measure = "abandoned"
	TotalRequests     Measure = "total"

	startedRequests Measure = "started"
	failedRequests  Measure = "failed"
)

func (m Measure) of(s *Sample) float64 {
	switch m {
	case RejectedRequests:
		return float64(s.Rejected)
	case AbandonedRequests:
		return float64(s.Abandoned)
	case startedRequests:
		return float64(s.Started)
	case failedRequests:
		return float64(s.Errors + s.Refused)
	}
	return float64(s.Arrivals)
}

// String describes the comparison in a sentence without a full stop.
func (c Comparison) String() string {
	where := ""
	if c.Location != "" {
		where = " in " + c.Location.Label()
	}
	what := count(c.Counted, "request") + " arrived"
	switch c.Measure {
	case RejectedRequests:
		what = fmt.Sprintf("%d of %d requests%s were rejected with a 4xx status or its gRPC equivalent", c.Counted, c.Requests, where)
	case AbandonedRequests:
		what = fmt.Sprintf("%d of %d requests%s were abandoned by their clients", c.Counted, c.Requests, where)
	}
	return fmt.Sprintf("%s, compared with %d expected from the time before the drill", what, c.Expected)
}

// Regressions describes the counts that were clearly worse than before the drill.
func (r *Report) Regressions() (out []string) {
	for _, c := range r.Comparisons {
		if c.Worse {
			out = append(out, c.String())
		}
	}
	return out
}

// comparisons compares the request counts during the drill with those before it. complete must be
// true only if all gateways supplied their counts. The returned notes explain what could not be
// compared.
func (t *Timeline) comparisons(complete bool, services []recovery) (out []Comparison, notes []string) {
	all, known := t.traffic()
	if !known {
		return nil, nil
	}
	drilled := all.in(t.Spec.Location)
	if len(drilled.logs) == 0 {
		return nil, append(notes, "The drill was not compared with the time before it, because that needs the counts of the drilled location.")
	}
	moved := drilled.projected(TotalRequests) * t.Spec.Portion()
	for _, m := range []Measure{RejectedRequests, AbandonedRequests} {
		out = append(out, t.compareFailures(m, all, moved)...)
	}
	if all.before(TotalRequests) == 0 {
		return out, notes
	}
	if !complete || t.sentToUncounted(all) {
		return out, append(notes, "The total number of requests was not compared with the time before the drill, because clients may have moved to servers that supplied no counts.")
	}
	if slices.ContainsFunc(services, func(r recovery) bool { return r.stopped }) {
		return out, append(notes, "Some clients stopped sending requests and DNS queries after they had moved.")
	}
	return append(out, compareTotal(all, drilled, moved)), notes
}

// compareFailures compares rejected or abandoned requests across all locations. If the total shows
// no regression, it also checks each location, because a large location can hide the regression of
// a small one.
func (t *Timeline) compareFailures(m Measure, all traffic, moved float64) []Comparison {
	out := []Comparison{compareRise(m, all, all, traffic{}, moved)}
	if out[0].Worse {
		return out
	}
	locations := map[routing.LocationName]bool{}
	for _, l := range all.logs {
		locations[l.Location] = true
	}
	for _, name := range slices.Sorted(maps.Keys(locations)) {
		incoming := all.filter(func(l *NodeLog) bool { return l.Location == t.Spec.Location && l.Location != name })
		if c := compareRise(m, all, all.in(name), incoming, moved); c.Worse {
			c.Location = name
			out = append(out, c)
		}
	}
	return out
}

// compareRise checks whether a group of gateways had more rejected or abandoned requests during the
// drill than before it.
//
// The parameter own holds the traffic of that group. incoming holds the traffic of the gateways
// whose clients may have been diverted to the group. Some requests of those clients failed before
// the drill too, so their failures are added to the expected count. moved is the expected number of
// diverted requests.
func compareRise(m Measure, all, own, incoming traffic, moved float64) Comparison {
	counted, requests := own.during(m), own.during(TotalRequests)
	failedBefore := own.before(m) + incoming.before(m)

	// Some failures are proportional to the traffic. Others, such as requests from scanners, occur
	// at a constant rate and are proportional to the elapsed time. To allow for both, multiply the
	// earlier count by the largest of the time and traffic ratios.
	growth := all.during(TotalRequests) / max(1, all.before(TotalRequests))
	scale := max(own.timeScale(), growth, requests/max(1, own.before(TotalRequests)+incoming.before(TotalRequests)))
	expected := scale * failedBefore
	// Even without a baseline, it is a regression if most requests are rejected or abandoned.
	noBaseline := failedBefore < minChange || own.before(TotalRequests) < requests
	burst := max(own.dispersion(m), incoming.dispersion(m))
	significant := func(excess float64) bool {
		return noBaseline && excess >= requests/2 ||
			clearlyMore((expected+excess-own.drift()*expected)/burst, expected/burst, scale)
	}
	worse := isRegression(counted-expected, requests, moved, significant)
	return newComparison(m, requests, counted, expected, worse)
}

// isRegression reports whether an excess of bad requests is significant and large enough to matter. affected is
// the number of requests that the drill moved. If those could be noticed, the other requests cannot hide them.
func isRegression(excess, requests, affected float64, significant func(excess float64) bool) bool {
	matters := excess >= success.MinRise*requests ||
		affected > 0 && excess >= success.MinRise*affected && significant(affected)
	return excess >= minChange && matters && significant(excess)
}

// clearlyMore reports whether a count exceeds its expected value by more than chance explains. That value is
// an earlier count multiplied by scale, so it is less certain if scale is large.
func clearlyMore(count, expected, scale float64) bool {
	scale = max(scale, exactScale)
	return success.Fewer(expected/scale, count, 1/scale, success.Evident)
}

// clearlyFewer is the opposite of clearlyMore. It needs more evidence, because clients also pause by themselves.
func clearlyFewer(count, expected, scale float64) bool {
	scale = max(scale, exactScale)
	return success.Fewer(count, expected/scale, scale, success.Certain)
}

// compareTotal checks whether the total number of requests dropped during the drill. A drop
// suggests that clients could not reach the other locations, for example because of a firewall or a
// certificate.
// The drop counts if it exceeds half of the total, or if most of the drilled traffic has left and more than
// minLoss of that has not arrived elsewhere.
func compareTotal(all, drilled traffic, moved float64) Comparison {
	counted, expected := all.during(TotalRequests), all.projected(TotalRequests)
	burst := all.dispersion(TotalRequests)
	significant := func(loss float64) bool {
		return clearlyFewer((expected-loss+all.drift()*expected)/burst, expected/burst, all.timeScale())
	}
	lost := expected - counted
	left := drilled.projected(TotalRequests) - drilled.during(TotalRequests)
	matters := lost > expected/2 || left > moved/2 && significant(left) && lost > minLoss*left
	enough := all.from-all.start >= minBaseline
	worse := enough && lost >= minChange && significant(lost) && matters
	return newComparison(TotalRequests, counted, counted, expected, worse)
}

func newComparison(m Measure, requests, counted, expected float64, worse bool) Comparison {
	return Comparison{Measure: m, Requests: whole(requests), Counted: whole(counted), Expected: whole(expected), Worse: worse}
}

// drift returns the fraction by which a count may differ from its expected value because traffic changes gradually.
func (g traffic) drift() float64 {
	return min(minDrift+driftPerMinute*g.to.Since(g.from).Minutes(), maxDrift)
}

// sentToUncounted reports whether clients may have been sent to a location without
// Meridian's gateways during the drill.
func (t *Timeline) sentToUncounted(all traffic) bool {
	for name, answers := range t.sumBetween(all.from, all.to, answered) {
		if answers > 0 && len(all.in(name).logs) == 0 {
			return true
		}
	}
	return len(all.in(t.Spec.Location).logs) == len(all.logs)
}
