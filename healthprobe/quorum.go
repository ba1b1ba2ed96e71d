package healthprobe

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"meridian/routing"
)

// MaxObservers is the most observers whose rows a Quorum keeps.
const MaxObservers = 4096

// rowGrace is how long the last rows of a location count in any case. Every node
// sends or renews its row once a second.
const rowGrace = 3 * time.Second

// longSilence is the gap between two rows after which their observer is assumed
// to have been cut off, even if its location was not found down.
const longSilence = 10 * time.Second

// spreadTime is how long a change of a health status takes to appear in the rows
// of all nodes.
const spreadTime = 2 * time.Second

// ErrTooManyObservers is returned for a row that would exceed MaxObservers.
var ErrTooManyObservers = errors.New("too many observers")

// Subject is a target a Quorum decides about.
type Subject struct {
	Target   TargetID
	Own      routing.LocationName // its location if it is one of our gateways; else empty
	Interval time.Duration
	Initial  Initial // status before any decision has been made
	Extended bool    // Target.Extended; only votes with Entry.Extended count

	Addresses []netip.Addr // addresses that are decided about separately; see Target.EachAddress
}

// Quorum holds the received rows and the decided health statuses. It is pure: it takes
// the current time as an argument and returns any changes. It is not safe for
// concurrent use. The zero Quorum is ready to use.
type Quorum struct {
	rows  map[string]received
	held  map[TargetID]routing.Health
	times map[TargetID]targetTimes

	lost     map[routing.LocationName]bool      // as of the last decision
	returned map[routing.LocationName]time.Time // see Elector.Returned
}

// targetTimes is what a Quorum remembers about a target besides its status.
type targetTimes struct {
	changed time.Time // when the status last changed at this node; zero if it never did
	steady  time.Time // see steadySince
}

// received is a row with its times on this node's clock.
type received struct {
	row         Row
	written     time.Time
	at          time.Time // when the row was last renewed, or else written
	reconnected time.Time // when rows resumed after the observer was cut off; zero if it never was
}

// predatesReconnect reports whether a failure may be a leftover of the time when
// the observer was cut off: it began before the observer reconnected, and no
// probe that certainly started afterwards has confirmed it.
func (h *received) predatesReconnect(e *Entry, interval time.Duration) bool {
	if e.Health != routing.Down || e.First.IsZero() || h.reconnected.IsZero() {
		return false
	}
	began, probed := h.written.Add(-h.row.At.Sub(e.First)), h.at.Add(-e.AgeAt(h.row.Renewed, interval))
	return began.Before(h.reconnected) && probed.Before(h.reconnected.Add(interval+rowGrace))
}

// Receive stores a row, given the time at which it was written. It ignores an older or
// repeated row and returns false. A row outside the limits is refused.
func (q *Quorum) Receive(written time.Time, r Row) (bool, error) {
	if err := r.Validate(); err != nil {
		return false, fmt.Errorf("receiving a row: %w", err)
	}
	old, known := q.rows[r.Observer]
	if known && !r.newer(old.row) {
		return false, nil
	}
	if !known && len(q.rows) >= MaxObservers {
		return false, fmt.Errorf("receiving the row of %q: %w (the limit is %d)", r.Observer, ErrTooManyObservers, MaxObservers)
	}
	if q.rows == nil {
		q.rows = make(map[string]received)
	}
	next := received{row: r, written: written, at: written.Add(r.Renewed), reconnected: old.reconnected}
	if gap := next.at.Sub(old.at); gap > rowGrace && q.lost[r.Location] || known && gap >= longSilence {
		next.reconnected = next.at
	}
	q.rows[r.Observer] = next
	return true, nil
}

// Observers returns the number of rows.
func (q *Quorum) Observers() int { return len(q.rows) }

// Remove drops an observer that has left for good.
func (q *Quorum) Remove(observer string) { delete(q.rows, observer) }

// Stamp writes the current health statuses into r, so that joining nodes can adopt
// them.
func (q *Quorum) Stamp(r *Row) {
	for i := range r.Entries {
		if h, known := q.held[r.Entries[i].Target]; known {
			r.Entries[i].Held = h
		}
	}
}

// Decide decides about every subject and returns all decisions, in the order of
// the subjects; a caller compares Health with that of the previous decision.
// Locations are those with a registered probing node. A location is lost if all
// its gateways among the subjects were down before this call. A subject without
// a verdict starts with the one that most rows contain.
func (q *Quorum) Decide(now time.Time, locations []routing.LocationName, references bool, subjects []Subject) []Decision {
	lost := q.lostLocations(subjects)
	electorate := Electorate{Electors: make([]Elector, 0, len(locations)), References: references}
	for _, s := range locations {
		electorate.Electors = append(electorate.Electors, Elector{Location: s, Lost: lost[s], Returned: q.returned[s]})
	}
	gone := q.gone(now, subjects)
	observers := slices.SortedFunc(maps.Values(q.rows), func(a, b received) int {
		return cmp.Or(cmp.Compare(a.row.Location, b.row.Location), cmp.Compare(a.row.Observer, b.row.Observer))
	})
	observers = slices.DeleteFunc(observers, func(h received) bool { return gone[h.row.Location] })
	electorate.spans = spansOf(observers)
	decisions := make([]Decision, 0, len(subjects))
	held := make(map[TargetID]routing.Health, len(subjects))
	times := make(map[TargetID]targetTimes, len(subjects))
	votes := make([]Vote, 0, len(observers))
	decide := func(s Subject) Decision {
		electorate.Own, electorate.Fresh = s.Own, FreshFor(s.Interval)
		var adopted routing.Health
		changed := q.times[s.Target].changed
		votes, adopted = votesOn(votes[:0], now, observers, s, changed)
		before, known := q.held[s.Target]
		if !known {
			before = s.begin(adopted)
		}
		decision := resolve(before, electorate, votes)
		decision.Target = s.Target
		if decision.Health != before {
			changed = now
		}
		times[s.Target] = targetTimes{changed: changed, steady: electorate.steadySince(votes)}
		switch decision.Health {
		case routing.Unchecked:
			decision.Failing = onlyFailures(electorate, votes)
		case routing.Up:
			decision.Since = upSince(votes)
		case routing.Down, routing.Failing:
		}
		held[s.Target] = decision.Health
		return decision
	}
	for _, s := range subjects {
		decision := decide(s)
		for i, address := range s.addressSubjects() {
			if d := decide(address); d.Health == routing.Down || d.Failing {
				decision.DownAddresses = append(decision.DownAddresses, s.Addresses[i])
			}
		}
		decisions = append(decisions, decision)
	}
	q.held, q.times = held, times
	q.updateLost(now, subjects)
	return decisions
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
	return everyGateway(subjects, func(s *Subject) bool { return q.held[s.Target] == routing.Down })
}

// begin is the first verdict on a subject: the one in other nodes' rows, else
// its initial state.
func (s Subject) begin(adopted routing.Health) routing.Health {
	if adopted == routing.Unchecked && s.Initial == InitialWait {
		return routing.Down
	}
	return adopted
}

// everyGateway returns the locations all of whose gateways fulfil a condition.
func everyGateway(subjects []Subject, so func(*Subject) bool) map[routing.LocationName]bool {
	all := make(map[routing.LocationName]bool)
	for i := range subjects {
		if s := &subjects[i]; s.Own != "" {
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
	return everyGateway(subjects, func(s *Subject) bool { return speaking[s.Own] == nil && foundDown(s.Target, speaking) })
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

// votesOn adds the votes on a target to a list, and returns the verdict that
// most fresh rows contain; a tie is none. changed is when the target's status
// last changed at this node.
func votesOn(votes []Vote, now time.Time, observers []received, s Subject, changed time.Time) ([]Vote, routing.Health) {
	balance, fresh, hint, settled := 0, FreshFor(s.Interval), 0, changed.Add(spreadTime)
	for i := range observers {
		h := &observers[i]
		b := Vote{Location: h.row.Location, Abstains: h.row.Abstains, RowAge: now.Sub(h.at), Age: -1}
		if e := h.row.find(s.Target, &hint); e != nil && (e.Extended || !s.Extended) {
			b.Health, b.Holding, b.Anchored = e.Health, e.Holding, e.anchored(h.row.Anchor)
			b.Abstains = b.Abstains || h.predatesReconnect(e, s.Interval)
			if b.RowAge < rowGrace && !h.at.Before(settled) {
				b.InForce = e.Held
			}
			b.Failing = e.Health == routing.Unchecked && e.Reason.Failure()
			b.Since = h.written.Add(-h.row.At.Sub(e.Since))
			if e.Age >= 0 {
				b.Age = e.AgeAt(h.row.Renewed, s.Interval) + b.RowAge
			}
			if b.RowAge < fresh {
				balance += weigh(e.Held)
			}
		}
		votes = append(votes, b)
	}
	return votes, Tipped(balance)
}

// Tipped returns the health status that has a majority, if any. The balance is the
// number of up votes minus the number of down votes.
func Tipped(balance int) routing.Health {
	switch {
	case balance > 0:
		return routing.Up
	case balance < 0:
		return routing.Down
	}
	return routing.Unchecked
}

func weigh(h routing.Health) int {
	switch h {
	case routing.Up:
		return 1
	case routing.Down:
		return -1
	case routing.Unchecked, routing.Failing:
	}
	return 0
}

// anchored reports whether a vote proves that its observer's network works: the
// target answered, or a reference did.
func (e Entry) anchored(a Anchor) bool {
	return a == AnchorAnswered || e.Answered || e.Health == routing.Up
}
