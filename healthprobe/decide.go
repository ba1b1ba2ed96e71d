package healthprobe

import (
	"net/netip"
	"slices"
	"time"

	"meridian/routing"
)

// Vote is one probing node's view of one target, as received by this node.
type Vote struct {
	Location routing.LocationName
	Health   routing.Health // Unchecked if the node does not vote
	Holding  bool           // Health is up, but the node delays the target's return
	InForce  routing.Health // the health status at that node; Unchecked if it is unknown or may be outdated
	Failing  bool           // health is not known yet, but every probe has failed
	Anchored bool           // the node has no reason to doubt its own network; see Entry.anchored
	Abstains bool
	Blind    bool // the node cannot probe the target
	Reason   Reason
	Answered bool // see Entry
	Inferred bool
	RowAge   time.Duration // since its row was written or renewed, on the receiver's monotonic clock
	Age      time.Duration // since the underlying probe, including transit time
	Since    time.Time     // of Health, on the receiver's clock
}

// current reports whether the vote is based on a recent probe.
func (v Vote) current(fresh time.Duration) bool {
	return v.Age >= 0 && v.Age < fresh && v.RowAge < fresh
}

// Elector is a location with at least one registered probing node.
type Elector struct {
	Location routing.LocationName
	Lost     bool      // a quorum has declared it down
	Silent   bool      // it is lost, and its gateways do not respond at all
	Held     bool      // it is lost, but one of its gateways passes its check again
	Absent   bool      // it is out of contact, so the others decide without it
	Blind    bool      // none of its nodes can probe the target
	Returned time.Time // when it was last found up again after being lost; zero if it never was
}

// Electorate is the set of locations that decide about one target.
type Electorate struct {
	Electors []Elector
	Own      routing.LocationName // the target's location if it is one of our gateways; else empty
	Here     routing.LocationName // the location of the node that decides
	Fresh    time.Duration        // age below which a vote counts: FreshFor(interval)

	// DoubtsOwnNetwork is set while this node cannot tell whether its public network works.
	DoubtsOwnNetwork bool

	// CutOffUntil is when this node last returned from a loss of its own network.
	CutOffUntil time.Time

	// spans is an optional index with the position of each location in the votes, which must
	// then be grouped by location.
	spans map[routing.LocationName]span
}

// span is a range of indexes.
type span struct{ start, end int }

// narrow returns a part of votes that contains all votes of a location.
func (e Electorate) narrow(location routing.LocationName, votes []Vote) []Vote {
	if e.spans == nil {
		return votes
	}
	s := e.spans[location]
	return votes[s.start:s.end]
}

// Decision is the health status of one target and how it was determined.
type Decision struct {
	Target   TargetID
	Health   routing.Health
	Failing  bool      // Unchecked, and every probe has failed, by a quorum or with nobody else to ask
	Moved    bool      // its address is new, and had no status yet; it is Failing until it gets one
	Since    time.Time // when the target came up, on this node's clock; zero if unknown
	Electors int       // n: the locations that decide
	Needed   int       // electors that have to agree
	Up, Down int       // number of locations that voted up and down
	Cause    Cause

	Resort routing.Resort // applies if Health is Down
	// NotChecked is why no location can probe the target, or "" if one can.
	NotChecked Reason
	// Disputed is true if a target stays up although all votes are against it, because they come
	// from locations that are down themselves.
	Disputed bool
	stopped  bool // the target was up, and now refuses connections

	DownAddresses []netip.Addr // those of Subject.Addresses that are down
}

// Cause is the reason for a Decision.
type Cause string

// The causes. The first three and CauseNeighbors can change the health status. The others keep
// the previous health status.
const (
	CauseMajority   Cause = "majority"    // enough electors agree
	CauseHeld       Cause = "held"        // the target responds, but enough electors delay its return
	CauseAdopted    Cause = "adopted"     // the votes do not decide, and most locations have this status
	CauseTie        Cause = "tie"         // as many up as down
	CauseTooFew     Cause = "too_few"     // fewer electors than a quorum agree
	CauseUnanchored Cause = "unanchored"  // too few locations vote, and their references do not respond
	CauseNeighbors  Cause = "neighbors"   // nobody can probe the target, and those around it are down
	CauseNobody     Cause = "no_electors" // no location may decide
)

// FreshFor is the age below which a vote on a target counts.
func FreshFor(interval time.Duration) time.Duration { return max(3*interval, 10*time.Second) }

// Decide counts the votes on one target. Each location has one vote, which is that of
// the majority of its nodes with fresh results; a tie is no vote. Decide is pure, and
// the order of electors and votes does not matter.
//
//   - The electors are all locations with a probing node, except those that are
//     absent or cannot probe the target. The target's own location is an
//     elector only if no other is left.
//   - The health status changes when ⌊n/2⌋+1 electors agree. With two electors,
//     one vote is enough if the other does not vote.
//   - A single vote must be anchored. So must one of the votes if at least half
//     of all locations are absent.
//
// A minority of locations cannot tell its own isolation from the loss of the others, but
// it does not need to. Only resolvers that reach it see its answers, and their clients can
// usually reach its gateways too.
func Decide(held routing.Health, e Electorate, votes []Vote) Decision {
	electors := e.deciding()
	r := Decision{Health: held, Electors: len(electors), Needed: len(electors)/2 + 1}
	if len(electors) == 0 {
		r.Needed, r.Cause = 0, CauseNobody
		return r
	}
	anchored := false
	for _, location := range electors {
		health, anchor := locationVote(location, e.Fresh, e.narrow(location, votes))
		switch health {
		case routing.Up:
			r.Up++
		case routing.Down:
			r.Down++
		case routing.Unchecked, routing.Failing:
		}
		anchored = anchored || anchor
	}
	r.Cause = r.cause(anchored, e.minority())
	if r.Cause == CauseMajority {
		r.Health = r.majority()
	}
	return r
}

// onlyFailures reports whether a quorum has seen only failures of a target whose health
// is not known yet. It modifies the votes.
func onlyFailures(e Electorate, votes []Vote) bool {
	for i := range votes {
		if votes[i].Failing {
			votes[i].Health = routing.Down
		}
	}
	return Decide(routing.Unchecked, e, votes).Health == routing.Down
}

// upSince returns the time at which a target came up: the median among the observers
// that find it up, or the earlier of the two middle values. All nodes therefore agree,
// even if an observer restarted or missed a probe.
func upSince(votes []Vote) time.Time {
	var base time.Time
	offsets := make([]time.Duration, 0, 64) // durations sort much faster than times
	for i := range votes {
		if v := &votes[i]; v.Health == routing.Up && !v.Holding {
			if len(offsets) == 0 {
				base = v.Since
			}
			offsets = append(offsets, v.Since.Sub(base))
		}
	}
	if len(offsets) == 0 {
		return time.Time{}
	}
	slices.Sort(offsets)
	return base.Add(offsets[(len(offsets)-1)/2])
}

// usualElectors is the capacity of lists of electors. It is constant so that they need no allocation.
const usualElectors = 8

// deciding returns the locations that decide.
func (e Electorate) deciding() []routing.LocationName {
	return e.decidingIn(make([]routing.LocationName, 0, usualElectors))
}

// decidingIn is like deciding, but fills an empty buffer.
func (e Electorate) decidingIn(all []routing.LocationName) []routing.LocationName {
	others := false
	for i := range e.Electors {
		s := &e.Electors[i]
		if s.Absent || s.Blind {
			continue
		}
		all = append(all, s.Location)
		others = others || s.Location != e.Own
	}
	if others {
		all = slices.DeleteFunc(all, func(l routing.LocationName) bool { return l == e.Own })
	}
	return all
}

// minority reports whether at least half of all locations are absent.
func (e Electorate) minority() bool {
	absent := 0
	for _, s := range e.Electors {
		if s.Absent {
			absent++
		}
	}
	return absent > 0 && 2*absent >= len(e.Electors)
}

// locationVote is the vote of most fresh nodes of the location; Unchecked is no
// vote. It is anchored if one of those is.
func locationVote(location routing.LocationName, fresh time.Duration, votes []Vote) (routing.Health, bool) {
	var count [routing.Down + 1]int
	var anchored [routing.Down + 1]bool
	for _, b := range votes {
		if b.Location != location || b.Abstains || !b.current(fresh) {
			continue
		}
		count[b.Health]++
		anchored[b.Health] = anchored[b.Health] || b.Anchored
	}
	switch up, down := count[routing.Up], count[routing.Down]; {
	case up > down:
		return routing.Up, anchored[routing.Up]
	case down > up:
		return routing.Down, anchored[routing.Down]
	default:
		return routing.Unchecked, false
	}
}

// cause returns whether the votes decide, and if not, why not.
func (r Decision) cause(anchored, minority bool) Cause {
	votes := r.Up + r.Down
	switch {
	case !anchored && (votes == 1 && r.Electors <= 2 || votes > 0 && minority):
		return CauseUnanchored
	case votes == 1 && r.Electors == 2, max(r.Up, r.Down) >= r.Needed:
		return CauseMajority
	case votes > 0 && r.Up == r.Down:
		return CauseTie
	default:
		return CauseTooFew
	}
}

func (r Decision) majority() routing.Health {
	if r.Up > r.Down {
		return routing.Up
	}
	return routing.Down
}
