package healthprobe

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// Clone returns a copy of q that another goroutine may use.
func (q *Quorum) Clone() *Quorum {
	out := *q // the rows and the other maps are replaced, never modified
	out.rows = maps.Clone(q.rows)
	return &out
}

// IfLost returns the decisions on the subjects near a location, as the others would make them if it
// went silent. Every observer that can probe those targets then finds them down, with the trust in
// its own network that it has now. If observersLost is false, the nodes in that location keep voting.
// q is not changed.
func (q *Quorum) IfLost(
	now time.Time, lost routing.LocationName, observersLost bool, locations []routing.LocationName, subjects []Subject,
) []Decision {
	subjects = slices.DeleteFunc(slices.Clone(subjects), func(s Subject) bool { return s.Near != lost })
	after := *q
	after.rows = map[string]received{}
	for observer, h := range q.rows {
		if h.row.Location != lost || !observersLost {
			h.row, h.reconnected = h.row.silenced(subjects), time.Time{}
			after.rows[observer] = h
		}
	}
	for i := range subjects {
		if subjects[i].Addresses = nil; observersLost {
			subjects[i].Drilled = lost
		}
	}
	if after.Here == lost {
		after.Here = ""
	}
	return after.Decide(now, locations, subjects)
}

// silenced returns the entries that r would have for some subjects if they stopped responding.
func (r Row) silenced(subjects []Subject) Row {
	out := r
	out.Entries, out.Anchor, out.Abstains = nil, AnchorAnswered, false
	if r.Unanchored {
		out.Anchor = AnchorNoResponse
	}
	for i := range subjects {
		e, known := r.Entry(subjects[i].Target)
		if !known { // the observer is about to apply the plan
			e = Entry{Target: subjects[i].Target}
		}
		if !e.Reason.blind() || e.Reason == ReasonOwnNetwork {
			e = Entry{Target: e.Target, Health: routing.Down, Reason: ReasonTimeoutConnect}
		}
		out.Entries = append(out.Entries, e)
	}
	slices.SortFunc(out.Entries, func(a, b Entry) int { return cmp.Compare(a.Target, b.Target) })
	return out
}
