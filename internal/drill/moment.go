package drill

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// moments fills in the report's event times.
//
// Do not reword the strings in r.Decided.How, r.FirstApplied.How and r.Failures.How. Compatibility
// tests compare them with earlier releases.
func (r *Report) moments(t *Timeline) {
	r.Decided = t.decided()
	r.FirstApplied = newMoment(r.Decided, t.earliest(Applied),
		"when the node published its first snapshot with the drill", notRecorded)
	r.LastApplied = newMoment(r.Decided, t.latestOfFirst(Applied),
		"when the last node applied the drill, among those that recorded it", notRecorded)
	r.FirstChanged = t.firstChanged(r.Decided)
	r.LastOld = t.lastOld(r.Decided)
	r.FirstRestored = newMoment(r.Decided, t.earliestOfLast(Lifted), "when the first node restored normal routing", notRecorded)
	r.LastRestored = newMoment(r.Decided, t.latest(Lifted), "when the last node restored normal routing", notRecorded)
	if why := t.stillApplied(); why != "" {
		r.LastRestored = Moment{How: why}
	}
}

const notRecorded = "no node recorded this event"

func (t *Timeline) decided() Moment {
	e, how := t.earliest(Decided), "when the node that was asked wrote it"
	if !e.happened() {
		e, how = t.earliest(Applied), "when the first node applied the drill, because the node that started it supplied no log"
	}
	return newMoment(Moment{At: e.At}, e, how, notRecorded)
}

// newMoment returns the time of an event. how says how it was measured, and why is the reason if it is unknown.
func newMoment(start Moment, e Event, how, why string) Moment {
	if !e.happened() {
		return Moment{How: why}
	}
	return knownMoment(start, e.At, e.Node, how)
}

func knownMoment(start Moment, at Stamp, node, how string) Moment {
	return Moment{Known: true, At: at, After: at.Since(start.At), Node: node, How: how}
}

// firstChanged finds the first DNS answer that a node gave after applying the drill. In outage
// mode, it finds the first answer after a node detected the outage.
func (t *Timeline) firstChanged(decided Moment) Moment {
	kind, event := Applied, "applied the drill"
	if t.Spec.Mode == Outage {
		kind, event = Detected, "detected the outage"
	}
	first := Moment{How: "no node answered a DNS query after it had " + event}
	for _, l := range t.Nodes {
		e := l.first(kind)
		before := sum(l.at(e.At).Answers)
		i := slices.IndexFunc(l.Samples, func(s Sample) bool { return s.At > e.At && sum(s.Answers) > before })
		if e.happened() && i >= 0 && (!first.Known || l.Samples[i].At < first.At) {
			first = knownMoment(decided, l.Samples[i].At, l.Node,
				"upper bound, taken from the first sample with DNS answers after the node had "+event)
		}
	}
	return first
}

// lastOld finds the last sample during the drill in which a DNS answer contained the drilled
// location.
func (t *Timeline) lastOld(decided Moment) Moment {
	const how = "upper bound, taken from the last sample during the drill in which a DNS answer contained the location"
	last := Moment{How: "no node answered DNS queries"}
	for i, sp := range t.spans() {
		l := t.Nodes[i]
		if !sp.known || sum(l.at(sp.to).Answers) == 0 {
			continue
		}
		if !last.Known {
			last.How = "no node returned the location after it had applied the drill"
		}
		before := l.at(sp.from).Answers[t.Spec.Location]
		for _, s := range l.Samples {
			if n := s.Answers[t.Spec.Location]; s.At > sp.from && s.At <= sp.to && n > before {
				if before = n; s.At > last.At {
					last = knownMoment(decided, s.At, l.Node, how)
				}
			}
		}
	}
	return last
}

// stillApplied returns a message naming a node that applied the drill but has not recorded its end,
// or "" if there is none.
func (t *Timeline) stillApplied() string {
	for _, l := range slices.Backward(t.Nodes) {
		if l.has(Applied) && !l.has(Lifted) {
			return fmt.Sprintf("node %s has not recorded the end of the drill", l.Node)
		}
	}
	return ""
}

// nodeLines returns one summary row per node.
func (t *Timeline) nodeLines(decided Moment) []NodeLine {
	var out []NodeLine
	for _, l := range t.Nodes {
		line := NodeLine{
			Node: l.Node, Location: l.Location, Samples: len(l.Samples),
			Step: time.Duration(l.StepMillis) * time.Millisecond, Uncertainty: time.Duration(l.Uncertainty) * time.Millisecond,
			Applied: newMoment(decided, l.first(Applied), "when the node applied the drill", "not recorded"),
			Lifted:  newMoment(decided, l.last(Lifted), "when the node restored normal routing", "not recorded"),
		}
		for _, m := range l.Marks {
			if m.Kind == Gap {
				line.Gaps++
			}
		}
		out = append(out, line)
	}
	return out
}

// Phase holds the request latency before, during or after the drill.
type Phase struct {
	Name     string `json:"name"` // "before", "during" or "after"
	Requests uint64 `json:"requests"`
	// P50 and P99 are percentiles of the request latency, in seconds.
	P50 Quantile `json:"p50"`
	P99 Quantile `json:"p99"`
	How string   `json:"how"`
}

func (t *Timeline) phases(spans []span) []Phase {
	var out []Phase
	for n, name := range []string{"before", "during", "after"} {
		var took buckets
		for i, l := range t.Nodes {
			if spans[i].known {
				took = took.add(l.LatencyBounds, l.phase(n, spans[i]).Latency)
			}
		}
		p := Phase{Name: name, Requests: took.total(), P50: took.quantile(.5), P99: took.quantile(.99)}
		p.How = "histogram of the time from the arrival of a request to the end of its response, over all gateways"
		if p.Requests == 0 {
			p.How = "no request was measured"
		}
		out = append(out, p)
	}
	return out
}

// Settle is the grace period after a drill in which requests are still attributed to it. It is
// needed because requests are counted on completion.
const Settle = 5 * time.Second

// span is the period (from, to] in which a node applied the drill.
type span struct {
	from, to Stamp
	// known is false if no node applied the drill, in which case the period is meaningless.
	known bool
}

// spans returns the period in which each node applied the drill. If a node did not record its
// start, the earliest start of any node is used. If it did not record its end, the latest end is
// used.
func (t *Timeline) spans() []span {
	first, last := t.earliest(Applied), t.latest(Lifted)
	out := make([]span, len(t.Nodes))
	for i, l := range t.Nodes {
		from := cmp.Or(l.first(Applied), first).At
		to := cmp.Or(l.last(Lifted).At, last.At, l.end())
		out[i] = span{from: from, to: max(from, to), known: first.happened()}
	}
	return out
}

// settled returns the period with its end extended by Settle, to include the requests that were
// still in flight when the drill ended.
func (s span) settled() (from, to Stamp) { return s.from, s.to + Stamp(Settle.Milliseconds()) }

// earliest returns the first event of kind k on any node, or a zero Event.
func (t *Timeline) earliest(k Kind) Event       { return t.pick(NodeLog.first, k, false) }
func (t *Timeline) latest(k Kind) Event         { return t.pick(NodeLog.last, k, true) }
func (t *Timeline) latestOfFirst(k Kind) Event  { return t.pick(NodeLog.first, k, true) }
func (t *Timeline) earliestOfLast(k Kind) Event { return t.pick(NodeLog.last, k, false) }

// pick selects an event of kind k across all nodes. It calls the given function to get one
// candidate from each node's log. It returns the latest candidate if late is true, and the earliest
// otherwise.
func (t *Timeline) pick(of func(NodeLog, Kind) Event, k Kind, late bool) (best Event) {
	for _, l := range t.Nodes {
		if e := of(l, k); e.happened() && (!best.happened() || late && e.At > best.At || !late && e.At < best.At) {
			best = e
		}
	}
	return best
}
