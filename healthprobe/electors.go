package healthprobe

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"meridian/internal/network/arrivals"
	"meridian/routing"
)

// panel is an Electorate with the rows of the locations that are present.
type panel struct {
	Electorate
	observers   []received // sorted by location
	lastContact time.Time  // the latest row of the locations that are absent
}

func (q *Quorum) newPanel(locations []routing.LocationName, subjects []Subject, absent func(routing.LocationName) bool) panel {
	lost := q.lostLocations(subjects)
	silent := q.everyGateway(subjects, func(s *Subject) bool { return !q.history[s.Target].responds })
	failing := q.everyGateway(subjects, func(s *Subject) bool { return !q.history[s.Target].held })
	e := Electorate{Electors: make([]Elector, 0, len(locations)), Here: q.Here, CutOffUntil: q.cutOffUntil}
	var lastContact time.Time
	for _, l := range locations {
		if absent(l) && q.heard[l].After(lastContact) {
			lastContact = q.heard[l]
		}
		e.Electors = append(e.Electors, Elector{
			Location: l, Lost: lost[l], Silent: lost[l] && silent[l], Held: lost[l] && !failing[l],
			Absent: absent(l), Returned: q.returned[l],
		})
	}
	observers := slices.SortedFunc(maps.Values(q.rows), func(a, b received) int {
		return cmp.Or(cmp.Compare(a.row.Location, b.row.Location), cmp.Compare(a.row.Observer, b.row.Observer))
	})
	observers = slices.DeleteFunc(observers, func(h received) bool { return absent(h.row.Location) })
	e.spans = spansOf(observers)
	for i := range observers {
		if row := &observers[i].row; row.Location == q.Here && row.hasDoubts() {
			if e.DoubtsOwnNetwork = true; lost[q.Here] || q.doubtConfirmed {
				*row = row.withoutDoubted()
			}
		}
	}
	if !absent(q.Here) {
		q.doubtConfirmed = e.DoubtsOwnNetwork && (lost[q.Here] || q.doubtConfirmed)
	}
	return panel{e, observers, lastContact}
}

// absent returns the locations that do not take part in decisions: those that are gone,
// and those whose rows lag the newest row by longSilence. If a node without a prober loses
// contact, no row is newer, so the rows that happened to arrive last do not decide alone.
func (q *Quorum) absent(now time.Time, locations []routing.LocationName, subjects []Subject) map[routing.LocationName]bool {
	heard := make(map[routing.LocationName]time.Time, len(locations))
	for _, l := range locations {
		heard[l] = cmp.Or(q.heard[l], now)
	}
	var newest time.Time
	for _, h := range q.rows {
		heard[h.row.Location] = arrivals.Latest(heard[h.row.Location], h.at)
		newest = arrivals.Latest(newest, h.at)
	}
	q.heard = heard
	absent := q.gone(now, subjects)
	for l, at := range heard {
		absent[l] = absent[l] || newest.Sub(at) >= longSilence
	}
	return absent
}

// expireSuperseded expires the up vote of a silent node if another node in its location has seen the
// target go down since. Nodes can lose contact in the very outage that they have to decide about.
func (e Electorate) expireSuperseded(now time.Time, votes []Vote) {
	for i := range votes {
		old := &votes[i]
		if old.RowAge < rowGrace || old.Health != routing.Up || !old.current(e.Fresh) {
			continue
		}
		for _, v := range e.narrow(old.Location, votes) {
			votesDown := v.Health == routing.Down && v.Anchored && !v.Abstains && v.RowAge < rowGrace
			if votesDown && v.Location == old.Location && now.Sub(v.Since) < old.Age {
				old.Age = e.Fresh
			}
		}
	}
}

// everyGateway returns the locations all of whose gateways fulfil a condition. It ignores those
// that nobody can check.
func (q *Quorum) everyGateway(subjects []Subject, so func(*Subject) bool) map[routing.LocationName]bool {
	all := make(map[routing.LocationName]bool)
	for i := range subjects {
		if s := &subjects[i]; s.Own != "" && !s.Service && !q.history[s.Target].notChecked {
			before, seen := all[s.Own]
			all[s.Own] = (before || !seen) && so(s)
		}
	}
	return all
}

// gone returns the locations that send no rows and whose gateways are down in
// all current rows. Their last rows are ignored: otherwise locations that fail
// together would keep each other up.
func (q *Quorum) gone(now time.Time, subjects []Subject) map[routing.LocationName]bool {
	speaking := make(map[routing.LocationName][]Row)
	for _, h := range q.rows {
		if now.Sub(h.at) < rowGrace {
			speaking[h.row.Location] = append(speaking[h.row.Location], h.row)
		}
	}
	return q.everyGateway(subjects, func(s *Subject) bool { return speaking[s.Own] == nil && foundDown(s.Target, speaking) })
}

// foundDown reports whether some locations find a target down, and none up.
func foundDown(id TargetID, speaking map[routing.LocationName][]Row) bool {
	found := false
	for _, rows := range speaking {
		for i := range rows {
			e, _ := rows[i].Entry(id)
			if e.Health == routing.Up {
				return false
			}
			found = found || e.Health == routing.Down && !rows[i].Abstains
		}
	}
	return found
}

// updateLost records which locations are lost, and when the others returned.
func (q *Quorum) updateLost(now time.Time, subjects []Subject) {
	lost := q.lostLocations(subjects)
	returned := make(map[routing.LocationName]time.Time, len(lost))
	for location, isLost := range lost {
		returned[location] = q.returned[location]
		if q.lost[location] && !isLost {
			returned[location] = now
		}
	}
	q.lost, q.returned = lost, returned
}

// lostLocations returns the locations all of whose gateways are down.
func (q *Quorum) lostLocations(subjects []Subject) map[routing.LocationName]bool {
	return q.everyGateway(subjects, func(s *Subject) bool { return q.held[s.Target] == routing.Down })
}

// spansOf returns the position of each location in observers, which are sorted by location.
// The votes on a target are in the same order.
func spansOf(observers []received) map[routing.LocationName]span {
	spans, start := map[routing.LocationName]span{}, 0
	for i := range observers {
		if observers[i].row.Location != observers[start].row.Location {
			start = i
		}
		spans[observers[i].row.Location] = span{start, i + 1}
	}
	return spans
}
