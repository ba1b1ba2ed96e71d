package healthprobe

import (
	"slices"
	"time"

	"meridian/routing"
)

// resolve determines the health status of a target. It counts the votes with
// Decide and then applies the rules that make all nodes agree:
//
//   - A single vote does not take a target down if there is evidence against it.
//   - The target's own location breaks a tie in favor of up, because more than
//     half of all locations then reach the target.
//   - Locations that are all down themselves do not take this node's location down.
//   - A target that responds stays down while electors hold it.
//   - If the votes do not decide, the status that most locations have applies.
func resolve(previous routing.Health, e Electorate, votes []Vote) Decision {
	d := Decide(previous, e, votes)
	switch {
	case d.Cause == CauseMajority && d.Health == routing.Down:
		d.Health, d.Cause = e.checkDown(previous, &d, votes)
	case d.Cause == CauseMajority, d.Cause == CauseTie && 2*d.Up == d.Electors && e.reachesItself(votes):
		d.Health, d.Cause = e.applyHolds(previous, &d, votes)
	case d.Up+d.Down == 0 && slices.ContainsFunc(votes, e.missedHold):
		// Nodes often abstain for several seconds after a partition, but their holds still apply.
		d.Health, d.Cause = routing.Down, CauseHeld
	}
	d.Disputed = d.Health != routing.Down && d.Down > 0 && d.Up == 0 && e.accusersLost(votes)
	if d.Cause == CauseMajority || d.Cause == CauseHeld {
		return d
	}
	if common := e.commonStatus(votes); common != routing.Unchecked && common != previous {
		d.Health, d.Cause = common, CauseAdopted
	}
	return d
}

// checkDown returns the status of a target that enough electors find down.
func (e Electorate) checkDown(previous routing.Health, d *Decision, votes []Vote) (routing.Health, Cause) {
	switch {
	case e.lastLocation(votes):
		return routing.Up, CauseMajority
	case d.Down < d.Needed && e.disputed(votes):
		return previous, CauseTooFew
	}
	return routing.Down, CauseMajority
}

// lastLocation reports whether the target is a working gateway in this node's location,
// and all other electors are down. A location that can send but not receive votes
// everything down, and with all gateways down, DNS would return that location again.
//
// Their votes stand if they got a response, if they are only held down, or if this location may have
// lost its public side. If it cannot probe its own gateway, it overrules only locations that do not
// respond either.
func (e Electorate) lastLocation(votes []Vote) bool {
	if e.Own == "" || e.Own != e.Here || e.DoubtsOwnNetwork || e.respondsTo(votes) {
		return false
	}
	unprobed := slices.ContainsFunc(e.narrow(e.Own, votes), func(v Vote) bool { return v.Location == e.Own && v.Inferred })
	if !e.reachesItself(votes) && !e.elector(e.Own).Blind {
		return false
	}
	return !slices.ContainsFunc(e.Electors, func(s Elector) bool {
		return s.Location != e.Here && !s.Absent && (!s.Lost || s.Held || unprobed && !s.Silent)
	})
}

// respondsTo reports whether an elector votes down although it gets a response from the target.
func (e Electorate) respondsTo(votes []Vote) bool {
	return slices.ContainsFunc(votes, func(v Vote) bool {
		return v.Answered && v.Health == routing.Down && v.current(e.Fresh) && slices.Contains(e.deciding(), v.Location)
	})
}

// accusersLost reports whether all electors that vote down are down themselves.
func (e Electorate) accusersLost(votes []Vote) bool {
	return !slices.ContainsFunc(e.deciding(), func(l routing.LocationName) bool {
		health, _ := locationVote(l, e.Fresh, e.narrow(l, votes))
		return health == routing.Down && !e.elector(l).Lost
	})
}

// disputed reports whether the only vote of two electors, which is down, must not
// decide. That is so if the other elector abstains but reaches the target: a node
// abstains because its failures are doubtful, not its successes. It is also so
// if the vote comes from a location that is down itself while another location
// still sends rows, as in a one-way partition.
func (e Electorate) disputed(votes []Vote) bool {
	electors := e.deciding()
	voter := electors[0]
	if health, _ := locationVote(voter, e.Fresh, votes); health != routing.Down {
		voter = electors[1]
	}
	lost := e.elector(voter).Lost
	return slices.ContainsFunc(votes, func(v Vote) bool {
		if v.Location == voter {
			return false
		}
		reaches := v.Abstains && v.Health == routing.Up && v.current(e.Fresh) && slices.Contains(electors, v.Location)
		return reaches || lost && v.RowAge < rowGrace
	})
}

// reachesItself reports whether the target is a gateway that its own location
// finds up.
func (e Electorate) reachesItself(votes []Vote) bool {
	health, _ := locationVote(e.Own, e.Fresh, votes)
	return health == routing.Up
}

// applyHolds returns the status of a target that enough electors reach. It is up
// if enough of them do not hold it, and down if a quorum does. That includes nodes
// that missed the outage. Holds that may stem from a partition can only keep a
// target down. A node that had lost its own network follows any hold from that time.
func (e Electorate) applyHolds(previous routing.Health, d *Decision, votes []Vote) (routing.Health, Cause) {
	holding, trusted := 0, 0
	for _, location := range e.deciding() {
		if !e.holds(location, e.narrow(location, votes)) {
			continue
		}
		holding++
		if !e.heldWhileCutOff(location, votes) {
			trusted++
		}
	}
	switch {
	case holding == 0, d.Up-holding >= d.Needed:
		return routing.Up, CauseMajority
	case trusted >= d.Needed, slices.ContainsFunc(votes, e.missedHold):
		return routing.Down, CauseHeld
	}
	return previous, CauseTooFew
}

// missedHold reports whether another location holds a target because of an outage that
// began before this node regained its network.
// Until such a vote arrives, the name servers of a location that has just returned may include it in their
// answers, although the other locations still hold it.
func (e Electorate) missedHold(v Vote) bool {
	return v.Holding && v.Location != e.Here && v.current(e.Fresh) && v.Since.Before(e.CutOffUntil)
}

// holds reports whether a location votes up, but does not have a majority of nodes
// that would let the target return.
func (e Electorate) holds(location routing.LocationName, votes []Vote) bool {
	balance, holding := 0, false
	for _, v := range votes {
		switch {
		case v.Location != location || v.Abstains || !v.current(e.Fresh):
		case v.Holding:
			balance, holding = balance-1, true
		default:
			balance += weigh(v.Health)
		}
	}
	if !holding || balance > 0 {
		return false
	}
	health, _ := locationVote(location, e.Fresh, votes)
	return health == routing.Up
}

// heldWhileCutOff reports whether a location's holds may stem from a partition: it is
// down, or it saw the outage begin before it last returned.
func (e Electorate) heldWhileCutOff(location routing.LocationName, votes []Vote) bool {
	elector := e.elector(location)
	return elector.Lost || slices.ContainsFunc(votes, func(v Vote) bool {
		return v.Location == location && v.Holding && v.Since.Before(elector.Returned)
	})
}

// elector returns the elector for a location, or the zero Elector if there is none.
func (e Electorate) elector(location routing.LocationName) Elector {
	for _, elector := range e.Electors {
		if elector.Location == location {
			return elector
		}
	}
	return Elector{}
}

// commonStatus returns the status that is in force at more than half of all
// locations, or Unchecked if there is none.
func (e Electorate) commonStatus(votes []Vote) routing.Health {
	var count [routing.Down + 1]int
	for _, elector := range e.Electors {
		balance := 0
		for _, v := range e.narrow(elector.Location, votes) {
			if v.Location == elector.Location {
				balance += weigh(v.InForce)
			}
		}
		status := Tipped(balance)
		if count[status]++; 2*count[status] > len(e.Electors) {
			return status
		}
	}
	return routing.Unchecked
}

// steadySince returns the time since which at least half of the electors have found
// the target up without interruption, so that no majority can have found it down.
// It returns the zero time if fewer than half find it up.
func (e Electorate) steadySince(votes []Vote) time.Time {
	electors := e.deciding()
	times := make([]time.Time, 0, usualElectors)
	for _, location := range electors {
		if since, ok := e.locationUpSince(location, e.narrow(location, votes)); ok {
			times = append(times, since)
		}
	}
	half := (len(electors) + 1) / 2
	if half == 0 || len(times) < half {
		return time.Time{}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[half-1]
}

// locationUpSince returns the time since which all nodes of a location that have a
// current result find the target up.
func (e Electorate) locationUpSince(location routing.LocationName, votes []Vote) (since time.Time, ok bool) {
	for _, v := range votes {
		switch {
		case v.Location != location || !v.current(e.Fresh):
		case v.Health != routing.Up || v.Holding:
			return time.Time{}, false
		case !ok || v.Since.After(since):
			since, ok = v.Since, true
		}
	}
	return since, ok
}
