package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// electorate holds the voters of each location, oldest first.
type electorate map[routing.LocationName][]NodeID

func electorateOf(members []Member) electorate {
	out := electorate{}
	for _, m := range members {
		if m.Voter {
			out[m.Location] = append(out[m.Location], m.ID)
		}
	}
	return out
}

// hasMajorities reports whether a majority can remain after the loss of a location.
func (e electorate) hasMajorities() bool { return len(e) > 2 }

// agree reports whether most of a location's voters say yes. The oldest breaks a tie.
func agree(voters []NodeID, yes func(NodeID) bool) bool {
	balance := 0
	for _, id := range voters {
		if balance--; yes(id) {
			balance += 2
		}
	}
	return balance > 0 || balance == 0 && len(voters) > 0 && yes(voters[0])
}

// majority reports whether most locations say yes.
func (e electorate) majority(yes func(NodeID) bool) bool {
	count := 0
	for _, voters := range e {
		if agree(voters, yes) {
			count++
		}
	}
	return 2*count > len(e)
}

// majoritySince returns the latest time that the times of a majority are not before, or the zero time.
func (e electorate) majoritySince(timeOf func(NodeID) time.Time) (latest time.Time) {
	for _, voters := range e {
		for _, id := range voters {
			at := timeOf(id)
			if at.After(latest) && e.majority(func(other NodeID) bool { return !timeOf(other).Before(at) }) {
				latest = at
			}
		}
	}
	return latest
}

// consensus reports whether every location with a voter that is present says yes, and there is one.
// The other locations are left out if mayIgnore is true for all their voters.
func (e electorate) consensus(present, mayIgnore, yes func(NodeID) bool) (found bool) {
	for _, voters := range e {
		here := slices.DeleteFunc(slices.Clone(voters), func(id NodeID) bool { return !present(id) })
		switch {
		case len(here) > 0 && agree(here, yes):
			found = true
		case len(here) > 0, slices.ContainsFunc(voters, func(id NodeID) bool { return !mayIgnore(id) }):
			return false
		}
	}
	return found
}
