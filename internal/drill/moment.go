package drill

import (
	"cmp"
	"fmt"
	"time"
)

// moments fills in the report's event times.
//
// Do not reword the strings in r.Decided.How, r.FirstApplied.How and r.Failures.How. Compatibility
// tests compare them with earlier releases.
func (r *Report) moments(t *Timeline) {
	r.Decided = t.decided()
	at := func(s nodeMark, ok bool, how, why string) Moment { return newMoment(r.Decided, s, ok, how, why) }
	s, ok := t.earliest(Applied)
	r.FirstApplied = at(s, ok, "when the node published its first snapshot with the drill", "no node recorded this event")
	s, ok = t.latestOfFirst(Applied)
	r.LastApplied = at(s, ok, "when the last node applied the drill, among those that recorded it", "no node recorded this event")
	r.FirstChanged = t.firstChanged(r.Decided)
	r.LastOld = t.lastOld(r.Decided)
	s, ok = t.earliestOfLast(Lifted)
	r.FirstRestored = at(s, ok, "when the first node restored normal routing", "no node recorded this event")
	s, ok = t.latest(Lifted)
	r.LastRestored = at(s, ok && t.stillApplied() == "", "when the last node restored normal routing", cmp.Or(t.stillApplied(), "no node recorded this event"))
}

func (t *Timeline) decided() Moment {
	if s, ok := t.earliest(Decided); ok {
		return Moment{Known: true, At: s.mark.At, Node: s.node, How: "when the node that was asked wrote it"}
	}
	if s, ok := t.earliest(Applied); ok {
		return Moment{Known: true, At: s.mark.At, Node: s.node, How: "when the first node applied the drill, because the node that started it supplied no log"}
	}
	return Moment{How: "no node recorded this event"}
}

func newMoment(decided Moment, s nodeMark, ok bool, how, why string) Moment {
	if !ok {
		return Moment{How: why}
	}
	return Moment{Known: true, At: s.mark.At, After: s.mark.At.Since(decided.At), Node: s.node, How: how}
}

// firstChanged finds the first DNS answer that a node gave after applying the drill. In outage
// mode, it finds the first answer after a node detected the outage.
func (t *Timeline) firstChanged(decided Moment) Moment {
	var best nodeMark
	found, kind, event := false, Applied, "applied the drill"
	if t.Spec.Mode == Outage {
		kind, event = Detected, "detected the outage"
	}
	for _, l := range t.Nodes {
		m, applied := l.first(kind)
		at, ok := l.answeredAfter(m.At)
		if applied && ok && (!found || at < best.mark.At) {
			best, found = nodeMark{node: l.Node, mark: Mark{At: at}}, true
		}
	}
	return newMoment(decided, best, found, "upper bound, taken from the first sample with DNS answers after the node had "+event,
		"no node answered a DNS query after it had "+event)
}

// answeredAfter returns the time of the first sample after t in which the DNS answer count
// increased.
func (l NodeLog) answeredAfter(t Stamp) (Stamp, bool) {
	before := sum(l.at(t).Answers)
	for _, s := range l.Samples {
		if s.At > t && sum(s.Answers) > before {
			return s.At, true
		}
	}
	return 0, false
}

// lastOld finds the last sample during the drill in which a DNS answer contained the drilled
// location.
func (t *Timeline) lastOld(decided Moment) Moment {
	var best nodeMark
	found, counted := false, false
	for i, sp := range t.spans() {
		l := t.Nodes[i]
		counted = counted || sp.known && sum(l.at(sp.to).Answers) > 0
		at, ok := l.lastAnswerWithLocation(t.Spec, sp)
		if ok && (!found || at > best.mark.At) {
			best, found = nodeMark{node: l.Node, mark: Mark{At: at}}, true
		}
	}
	why := "no node answered DNS queries"
	if counted {
		why = "no node returned the location after it had applied the drill"
	}
	return newMoment(decided, best, found, "upper bound, taken from the last sample during the drill in which a DNS answer contained the location", why)
}

func (l NodeLog) lastAnswerWithLocation(spec Spec, sp span) (at Stamp, found bool) {
	if !sp.known {
		return 0, false
	}
	before := l.at(sp.from).Answers[spec.Location]
	for _, s := range l.Samples {
		if n := s.Answers[spec.Location]; s.At > sp.from && s.At <= sp.to && n > before {
			at, found, before = s.At, true, n
		}
	}
	return at, found
}

// stillApplied returns a message naming a node that applied the drill but has not recorded its end,
// or "" if there is none.
func (t *Timeline) stillApplied() string {
	out := ""
	for _, l := range t.Nodes {
		_, applied := l.first(Applied)
		if _, lifted := l.last(Lifted); applied && !lifted {
			out = fmt.Sprintf("node %s has not recorded the end of the drill", l.Node)
		}
	}
	return out
}

// nodeLines returns one summary row per node.
func (t *Timeline) nodeLines(decided Moment) []NodeLine {
	var out []NodeLine
	for _, l := range t.Nodes {
		line := NodeLine{
			Node: l.Node, Location: l.Location, Samples: len(l.Samples),
			Step: time.Duration(l.StepMillis) * time.Millisecond, Uncertainty: time.Duration(l.Uncertainty) * time.Millisecond,
		}
		applied, ok := l.first(Applied)
		line.Applied = newMoment(decided, nodeMark{l.Node, applied}, ok, "when the node applied the drill", "not recorded")
		lifted, ok := l.last(Lifted)
		line.Lifted = newMoment(decided, nodeMark{l.Node, lifted}, ok, "when the node restored normal routing", "not recorded")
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
	first, applied := t.earliest(Applied)
	last, lifted := t.latest(Lifted)
	out := make([]span, len(t.Nodes))
	for i, l := range t.Nodes {
		s := span{from: first.mark.At, to: l.end(), known: applied}
		if lifted {
			s.to = last.mark.At
		}
		if m, ok := l.first(Applied); ok {
			s.from = m.At
		}
		if m, ok := l.last(Lifted); ok {
			s.to = m.At
		}
		s.to = max(s.to, s.from)
		out[i] = s
	}
	return out
}

// settled returns the period with its end extended by Settle, to include the requests that were
// still in flight when the drill ended.
func (s span) settled() (from, to Stamp) { return s.from, s.to + Stamp(Settle.Milliseconds()) }

// nodeMark is a drill event and the node that recorded it.
type nodeMark struct {
	node string
	mark Mark
}

// earliest returns the first event of kind k on any node.
func (t *Timeline) earliest(k Kind) (nodeMark, bool) { return t.pick(NodeLog.first, k, false) }
func (t *Timeline) latest(k Kind) (nodeMark, bool)   { return t.pick(NodeLog.last, k, true) }
func (t *Timeline) latestOfFirst(k Kind) (nodeMark, bool) {
	return t.pick(NodeLog.first, k, true)
}

func (t *Timeline) earliestOfLast(k Kind) (nodeMark, bool) {
	return t.pick(NodeLog.last, k, false)
}

// pick selects an event of kind k across all nodes. It calls the given function to get one
// candidate from each node's log. It returns the latest candidate if late is true, and the earliest
// otherwise.
func (t *Timeline) pick(of func(NodeLog, Kind) (Mark, bool), k Kind, late bool) (best nodeMark, found bool) {
	for _, l := range t.Nodes {
		m, ok := of(l, k)
		if ok && (!found || late && m.At > best.mark.At || !late && m.At < best.mark.At) {
			best, found = nodeMark{node: l.Node, mark: m}, true
		}
	}
	return best, found
}
