package drill

import (
	"cmp"
	"fmt"
	"time"
)

// moments sets the times of the report. The compatibility tests compare the How texts
// of Decided, FirstApplied and Failures with those of earlier releases.
func (r *Report) moments(t *Timeline) {
	r.Decided = t.decided()
	at := func(s sighting, ok bool, how, why string) Moment { return since(r.Decided, s, ok, how, why) }
	s, ok := t.earliest(Applied)
	r.FirstApplied = at(s, ok, "when the node published its first snapshot with the drill", "no node recorded this event")
	s, ok = t.lastFirst(Applied)
	r.LastApplied = at(s, ok, "when the last node applied the drill, among those that recorded it", "no node recorded this event")
	r.FirstChanged = t.firstChanged(r.Decided)
	r.LastOld = t.lastOld(r.Decided)
	s, ok = t.firstLast(Lifted)
	r.FirstRestored = at(s, ok, "when the first node restored normal routing", "no node recorded this event")
	s, ok = t.latest(Lifted)
	r.LastRestored = at(s, ok && t.allLifted(), "when the last node restored normal routing", cmp.Or(t.unlifted(), "no node recorded this event"))
}

func (t *Timeline) decided() Moment {
	if s, ok := t.earliest(Decided); ok {
		return Moment{Known: true, At: s.at.At, Node: s.node, How: "when the node that was asked wrote it"}
	}
	if s, ok := t.earliest(Applied); ok {
		return Moment{Known: true, At: s.at.At, Node: s.node, How: "when the first node applied the drill, because the node that started it supplied no log"}
	}
	return Moment{How: "no node recorded this event"}
}

func since(decided Moment, s sighting, ok bool, how, why string) Moment {
	if !ok {
		return Moment{How: why}
	}
	return Moment{Known: true, At: s.at.At, After: s.at.At.Since(decided.At), Node: s.node, How: how}
}

// firstChanged is the first sample with an answer from a node that had applied
// the drill or, in outage mode, had detected the outage.
func (t *Timeline) firstChanged(decided Moment) Moment {
	var best sighting
	found, kind, event := false, Applied, "applied the drill"
	if t.Spec.Mode == Outage {
		kind, event = Detected, "detected the outage"
	}
	for _, l := range t.Nodes {
		m, applied := l.first(kind)
		at, ok := l.answeredAfter(m.At)
		if applied && ok && (!found || at < best.at.At) {
			best, found = sighting{node: l.Node, at: Mark{At: at}}, true
		}
	}
	return since(decided, best, found, "upper bound, taken from the first sample with DNS answers after the node had "+event, "no node answered a DNS query after it had "+event)
}

// answeredAfter returns the first sample with more answers after t.
func (l NodeLog) answeredAfter(t Stamp) (Stamp, bool) {
	before := sum(l.at(t).Answers)
	for _, s := range l.Samples {
		if s.At > t && sum(s.Answers) > before {
			return s.At, true
		}
	}
	return 0, false
}

// lastOld is the last sample, while the drill was in force, with an answer of
// the drilled location.
func (t *Timeline) lastOld(decided Moment) Moment {
	var best sighting
	found, counted := false, false
	for i, sp := range t.spans() {
		l := t.Nodes[i]
		counted = counted || sp.known && sum(l.at(sp.to).Answers) > 0
		at, ok := l.lastLed(t.Spec, sp)
		if ok && (!found || at > best.at.At) {
			best, found = sighting{node: l.Node, at: Mark{At: at}}, true
		}
	}
	why := "no node answered DNS queries"
	if counted {
		why = "no node returned the location after it had applied the drill"
	}
	return since(decided, best, found, "upper bound, taken from the last sample during the drill in which a DNS answer contained the location", why)
}

func (l NodeLog) lastLed(spec Spec, sp span) (at Stamp, found bool) {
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

func (t *Timeline) allLifted() bool { return t.unlifted() == "" }

// unlifted lists the nodes that still have the drill in force, according to
// their logs.
func (t *Timeline) unlifted() string {
	out := ""
	for _, l := range t.Nodes {
		_, applied := l.first(Applied)
		if _, lifted := l.last(Lifted); applied && !lifted {
			out = fmt.Sprintf("node %s has not recorded the end of the drill", l.Node)
		}
	}
	return out
}

// lines describes each node's part.
func (t *Timeline) lines(decided Moment) []NodeLine {
	var out []NodeLine
	for _, l := range t.Nodes {
		line := NodeLine{
			Node: l.Node, Location: l.Location, Samples: len(l.Samples),
			Step: time.Duration(l.StepMillis) * time.Millisecond, Doubt: time.Duration(l.Doubt) * time.Millisecond,
		}
		applied, ok := l.first(Applied)
		line.Applied = since(decided, sighting{l.Node, applied}, ok, "when the node applied the drill", "not recorded")
		lifted, ok := l.last(Lifted)
		line.Lifted = since(decided, sighting{l.Node, lifted}, ok, "when the node restored normal routing", "not recorded")
		for _, m := range l.Marks {
			if m.Kind == Gap {
				line.Gaps++
			}
		}
		out = append(out, line)
	}
	return out
}

// Phase has the latency of requests in a part of the drill.
type Phase struct {
	Name     string   `json:"name"` // before, during, after
	Requests uint64   `json:"requests"`
	P50      Quantile `json:"p50"` // seconds
	P99      Quantile `json:"p99"`
	How      string   `json:"how"`
}

func (t *Timeline) phases(spans []span) []Phase {
	var out []Phase
	for n, name := range []string{"before", "during", "after"} {
		var took piles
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

// Settle is how long after the end of the drill requests still belong to it,
// because they are counted when they end.
const Settle = 5 * time.Second

// span is when the drill was in force on a node: (from, to].
type span struct {
	from, to Stamp
	known    bool // some node applied the drill
}

// spans returns the span of each node. A node without marks gets the first and
// the last mark of the others.
func (t *Timeline) spans() []span {
	first, applied := t.earliest(Applied)
	last, lifted := t.latest(Lifted)
	out := make([]span, len(t.Nodes))
	for i, l := range t.Nodes {
		s := span{from: first.at.At, to: l.end(), known: applied}
		if lifted {
			s.to = last.at.At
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

// settled is the span extended by the time that requests in progress need to
// end.
func (s span) settled() (from, to Stamp) { return s.from, s.to + Stamp(Settle.Milliseconds()) }

// sighting is a mark on a node.
type sighting struct {
	node string
	at   Mark
}

// earliest returns the earliest of the nodes' first marks of a kind, latest the
// latest of their last ones; lastFirst the latest of their first ones, and
// firstLast the earliest of their last ones.
func (t *Timeline) earliest(k Kind) (sighting, bool) { return t.pick(NodeLog.first, k, false) }
func (t *Timeline) latest(k Kind) (sighting, bool)   { return t.pick(NodeLog.last, k, true) }
func (t *Timeline) lastFirst(k Kind) (sighting, bool) {
	return t.pick(NodeLog.first, k, true)
}

func (t *Timeline) firstLast(k Kind) (sighting, bool) {
	return t.pick(NodeLog.last, k, false)
}

// pick chooses among one mark of each node.
func (t *Timeline) pick(of func(NodeLog, Kind) (Mark, bool), k Kind, late bool) (best sighting, found bool) {
	for _, l := range t.Nodes {
		m, ok := of(l, k)
		if ok && (!found || late && m.At > best.at.At || !late && m.At < best.at.At) {
			best, found = sighting{node: l.Node, at: m}, true
		}
	}
	return best, found
}
