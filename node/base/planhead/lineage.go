package planhead

import (
	"slices"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// Span is a run of plans with consecutive sequence numbers that one node wrote
// in one term.
type Span struct {
	Term   uint64         `json:"term"`
	Writer cluster.NodeID `json:"writer,omitempty"` // empty if unknown
	First  uint64         `json:"first,omitempty"`
	Last   uint64         `json:"last"`
}

// Spans is a set of plans, oldest first.
type Spans []Span

// maxSpans limits each list of spans in a plan head. The oldest are dropped.
const maxSpans = 16

// Contains reports whether the plan that writer wrote under version v is in the
// set. An unknown writer matches any.
func (all Spans) Contains(v intent.PlanVersion, writer cluster.NodeID) bool {
	return slices.ContainsFunc(all, func(s Span) bool {
		sameWriter := s.Writer == writer || s.Writer == "" || writer == ""
		return sameWriter && s.Term == v.Term && s.First <= v.Seq && v.Seq <= s.Last
	})
}

// ReachesBackTo reports whether the set starts no later than version v.
func (all Spans) ReachesBackTo(v intent.PlanVersion) bool {
	return len(all) > 0 && (all[0].Term < v.Term || all[0].Term == v.Term && all[0].First <= v.Seq)
}

// With returns a copy of the set with s added.
func (all Spans) With(s Span) Spans {
	out := slices.Clone(all)
	if n := len(out) - 1; n >= 0 && out[n].Term == s.Term && out[n].Writer == s.Writer && out[n].Last+1 == s.First {
		out[n].Last = s.Last
		return out
	}
	out = append(out, s)
	return out[max(0, len(out)-maxSpans):]
}

// Ancestry returns the plan and the plans that it descends from. If its head was
// written by a release that does not record them, only its own term is known.
func (h Head) Ancestry() Spans {
	if len(h.Lineage) > 0 {
		return h.Lineage
	}
	return Spans{{Term: h.Term, Writer: h.Committer(), Last: h.Seq}}
}
