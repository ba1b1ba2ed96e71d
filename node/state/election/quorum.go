package election

import (
	"cmp"
	"slices"
	"time"
)

// Electorate is a set of voters. Each location has one vote, which its voters share equally.
type Electorate struct {
	Number    uint64     `json:"number,omitempty"`    // later electorates have higher numbers
	Locations [][]NodeID `json:"locations,omitempty"` // the voters of each location, oldest first
	// WholeVotes means that a location casts its whole vote, and that half is never enough. This rule
	// applies until the voters are first agreed. Nodes that used another one then could form a second majority.
	WholeVotes bool `json:"legacy,omitempty"`
}

func (e Electorate) compare(o Electorate) int {
	return cmp.Or(cmp.Compare(e.Number, o.Number), slices.CompareFunc(e.Locations, o.Locations, slices.Compare))
}

func (e Electorate) equal(o Electorate) bool { return e.compare(o) == 0 }

// hasMajorities reports whether a majority can remain after the loss of a location.
func (e Electorate) hasMajorities() bool { return len(e.Locations) > 2 }

// threshold is a share of all votes.
type threshold bool

const (
	half     threshold = false // keeps the active location, because the other half cannot replace it
	majority threshold = true
)

func (e Electorate) reaches(t threshold, yes func(NodeID) bool) bool {
	const roundingError = 1e-9
	surplus := -float64(len(e.Locations)) / 2
	for _, voters := range e.Locations {
		if !e.WholeVotes {
			surplus += float64(count(voters, yes)) / float64(len(voters))
		} else if agree(voters, yes) {
			surplus++
		}
	}
	return surplus > roundingError || t == half && !e.WholeVotes && surplus > -roundingError
}

func count(voters []NodeID, yes func(NodeID) bool) (n int) {
	for _, id := range voters {
		if yes(id) {
			n++
		}
	}
	return n
}

// agree reports whether most of a location's voters say yes. The oldest breaks a tie.
func agree(voters []NodeID, yes func(NodeID) bool) bool {
	balance := 2*count(voters, yes) - len(voters)
	return balance > 0 || balance == 0 && len(voters) > 0 && yes(voters[0])
}

// consensus reports whether every location with a voter that is present says yes, and there is one.
// The other locations are left out if mayIgnore is true for all their voters.
func (e Electorate) consensus(present, mayIgnore, yes func(NodeID) bool) (found bool) {
	for _, voters := range e.Locations {
		here := slices.DeleteFunc(slices.Clone(voters), func(id NodeID) bool { return !present(id) })
		switch {
		case agree(here, yes):
			found = true
		case len(here) > 0, count(voters, mayIgnore) < len(voters):
			return false
		}
	}
	return found
}

// quorum lists the electorates that must all agree. Those without majorities always do.
type quorum []Electorate

func (q quorum) hasMajorities() bool { return slices.ContainsFunc(q, Electorate.hasMajorities) }

func (q quorum) reaches(t threshold, yes func(NodeID) bool) bool {
	return !slices.ContainsFunc(q, func(e Electorate) bool { return e.hasMajorities() && !e.reaches(t, yes) })
}

// halfSince returns the latest time that the times of half of the votes are not before, or the zero time.
func (q quorum) halfSince(timeOf func(NodeID) time.Time) (latest time.Time) {
	for _, e := range q {
		for _, id := range slices.Concat(e.Locations...) {
			at := timeOf(id)
			if at.After(latest) && q.reaches(half, func(other NodeID) bool { return !timeOf(other).Before(at) }) {
				latest = at
			}
		}
	}
	return latest
}
