package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/routing"
)

// Period is the time between two instants.
type Period struct {
	From Stamp `json:"from"`
	To   Stamp `json:"to"`
}

// Length returns the duration of the period, or zero if it ends before it begins.
func (p Period) Length() time.Duration { return max(0, p.To.Since(p.From)) }

// Clip returns the part of o that is within p, which may be empty.
func (p Period) Clip(o Period) Period {
	from := max(p.From, o.From)
	return Period{from, max(from, min(p.To, o.To))}
}

// WithContext returns p extended at both ends, as needed to analyze incidents. The time before p
// shows the usual traffic, and the time after p covers faults that began in p but were detected
// later.
// A report looks no further back, so it misses the start of an incident that began long before p.
func (p Period) WithContext() Period { return p.widen(baselineLength*oneSecond, maxDetection) }

func (p Period) widen(before, after Stamp) Period { return Period{p.From - before, p.To + after} }
func (p Period) touches(o Period) bool            { return p.From <= o.To && o.From <= p.To }
func (p Period) contains(at Stamp) bool           { return p.touches(Period{at, at}) }

// Periods is a list of periods.
type Periods []Period

// Touch reports whether any of the periods has an instant in common with p.
func (all Periods) Touch(p Period) bool { return slices.ContainsFunc(all, p.touches) }

// Merge sorts the periods, and joins those that are at most distance apart.
func (all Periods) Merge(distance Stamp) (out Periods) {
	slices.SortFunc(all, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
	for _, p := range all {
		if last := len(out) - 1; last >= 0 && p.From <= out[last].To+distance {
			out[last].To = max(out[last].To, p.To)
		} else {
			out = append(out, p)
		}
	}
	return out
}

// Gaps returns the parts of p that none of the periods covers. The periods must be sorted and must
// not overlap, as in the result of Merge.
func (all Periods) Gaps(p Period) (out Periods) {
	from := p.From
	for _, next := range slices.Concat(all, Periods{{p.To, p.To}}) {
		if gap := p.Clip(Period{from, next.From}); gap.Length() > 0 {
			out = append(out, gap)
		}
		from = next.To
	}
	return out
}

// Recording holds the stored traffic counts for a period and for the surrounding time that
// Period.WithContext adds. The samples of all nodes have the same timestamps. In a Recording,
// Sample.Errors includes refused and abandoned requests.
type Recording struct {
	Period
	Step     Stamp
	TTL      time.Duration // the longest DNS TTL of any profile
	Nodes    []NodeLog
	Coverage map[string]Coverage // keyed by node name
}

// Coverage says for which times and at what resolution a node has stored counts, and holds their
// totals.
type Coverage struct {
	Gateway  bool
	Recorded Periods
	// Resumed lists the times at which the node started, or continued after it had been suspended.
	Resumed []Stamp

	// The following fields cover only the requested period, without the time that
	// Period.WithContext adds.

	// Interval is the longest sampling interval of the node's total counts. ProfileInterval is the
	// same for its per-profile counts.
	Interval, ProfileInterval time.Duration
	Profiles                  map[string]*Tally
	// Total holds the counts of the requested profile, or of the whole node if no profile was
	// requested.
	Total Tally
}

// Tally holds counts of DNS answers and requests. They can be fractional, because a stored interval
// that lies only partly within the requested period is prorated.
type Tally struct{ Answers, Requests, Failed, Abandoned float64 }

// Plus returns the sum of two tallies.
func (t Tally) Plus(o Tally) Tally {
	return Tally{t.Answers + o.Answers, t.Requests + o.Requests, t.Failed + o.Failed, t.Abandoned + o.Abandoned}
}

// recordingLag is how long it takes for a request to appear in the stored counts.
const recordingLag = 3 * oneSecond

// GapNotes describes the first few parts of a period in which a node has no counts.
func (c Coverage) GapNotes(node string, p Period) (out []string) {
	const maxGaps = 3
	for _, gap := range c.Recorded.Gaps(p) {
		if gap.To-gap.From <= recordingLag {
			continue
		}
		if len(out) == maxGaps {
			return append(out, fmt.Sprintf("The counts of node %s have more gaps.", node))
		}
		why := "It was not running or is unreachable, or its records were lost or have expired."
		if slices.Contains(c.Resumed, gap.To) {
			why = "It started or resumed at that time."
		}
		out = append(out, fmt.Sprintf("Node %s has no counts from %s until %s. %s", node, gap.From, gap.To, why))
	}
	return out
}

// gateways returns the traffic of the gateways in the given locations, or of all gateways if no
// location is given.
func (r *Recording) gateways(in ...routing.LocationName) (g traffic) {
	for i := range r.Nodes {
		if l := &r.Nodes[i]; r.Coverage[l.Node].Gateway && (cmp.Or(in...) == "" || slices.Contains(in, l.Location)) {
			g.logs = append(g.logs, l)
		}
	}
	return g
}

// resolution returns the coarsest time resolution that any node has, for the total counts and for
// the per-profile counts.
func (r *Recording) resolution() (totals, profiles time.Duration) {
	totals = r.Step.Since(0)
	for _, c := range r.Coverage {
		totals, profiles = max(totals, c.Interval), max(profiles, c.ProfileInterval)
	}
	return totals, max(totals, profiles)
}

// timeline returns each node's samples during p, with the counters adjusted to start at zero.
func (r *Recording) timeline(p Period) *Timeline {
	t := &Timeline{Nodes: slices.Clone(r.Nodes)}
	p = r.Clip(p)
	for i, l := range t.Nodes {
		last := min(int((p.To-r.From+r.Step-1)/r.Step), len(l.Samples)-1)
		part := l.Samples[min(int((p.From-r.From)/r.Step), last) : last+1]
		t.Nodes[i].Samples = make([]Sample, len(part))
		for j, s := range part {
			t.Nodes[i].Samples[j] = s.minus(part[0])
		}
	}
	return t
}

// answers counts the DNS answers during p. out.Of is their total, and out.N is the number that
// contained one of the given locations.
func (r *Recording) answers(p Period, locations []routing.LocationName) (out Part) {
	for name, n := range (&Timeline{Nodes: r.Nodes}).sumBetween(p.From, p.To, answered) {
		if out.Of += n; slices.Contains(locations, name) {
			out.N += n
		}
	}
	return out
}
