package election

import (
	"cmp"
	"time"

	"meridian/routing"
)

const (
	// Lease is how long a confirmation lets a gateway admit requests.
	Lease = 5 * time.Second
	// DrainTime is how long open requests may take after that. They are aborted then, which takes up
	// to AbortTime.
	DrainTime = 4 * time.Second
	AbortTime = 1500 * time.Millisecond
	// stopTime is the time after which a gateway without a confirmation has stopped.
	stopTime = Lease + DrainTime + AbortTime
)

// NodeID identifies a node.
type NodeID string

// Member describes a registered node.
type Member struct {
	ID         NodeID
	Location   routing.LocationName
	Gateway    bool
	NameServer bool
	Voter      bool
}

// Cause says why a location became active.
type Cause string

// The causes.
const (
	CauseFirst     Cause = "first"     // no location was active
	CauseForced    Cause = "forced"    // an operator has named it
	CauseWithdrawn Cause = "withdrawn" // an operator or a drill has taken the previous one out of service
	CauseDown      Cause = "down"      // the previous one has failed
	CausePreferred Cause = "preferred" // it has a better priority, and can be used again
)

// Record names the active location of a profile. The zero Record names none.
type Record struct {
	Term     uint64               `json:"term"`
	Location routing.LocationName `json:"location"`
	Previous routing.LocationName `json:"previous,omitempty"`
	Cause    Cause                `json:"cause,omitempty"`
	// ForcedTerm is the Term of the last Record up to this one that an operator has caused.
	ForcedTerm uint64 `json:"forcedTerm,omitempty"`
}

// next returns the Record that follows r.
func (r Record) next(location routing.LocationName, cause Cause) Record {
	next := Record{Term: r.Term + 1, Location: location, Previous: r.Location, Cause: cause, ForcedTerm: r.ForcedTerm}
	if cause == CauseForced {
		next.ForcedTerm = next.Term
	}
	return next
}

// compare orders records. Two that differ only in their explanation are equal.
func (r Record) compare(o Record) int {
	return cmp.Or(cmp.Compare(r.Term, o.Term), cmp.Compare(r.Location, o.Location))
}

// Saved is the part of a profile's state that survives a restart.
type Saved struct {
	Record
	// Clear is true once no gateway of another location can be serving under an earlier Record.
	Clear bool `json:"clear,omitempty"`
	// Pinned is true if a gateway of the active location was forced when it was last in contact. It then
	// serves without a majority, so only an operator can replace it.
	Pinned bool `json:"pinned,omitempty"`
	// Releases grows whenever Pinned ends. It tells a node that saw the end from one that missed the start.
	Releases uint64 `json:"releases,omitempty"`
}

// Status is what a node tells the others.
type Status struct {
	// Started and Sequence order the statuses of a node.
	Started  time.Time `json:"started"`
	Sequence uint64    `json:"sequence"`

	Leaving  bool                                  `json:"leaving,omitempty"` // it is shutting down, but still serves
	Profiles map[routing.ProfileName]ProfileStatus `json:"profiles"`
}

// ProfileStatus is a node's state of one profile.
type ProfileStatus struct {
	Saved
	Wants routing.LocationName `json:"wants,omitempty"`
	Why   Cause                `json:"why,omitempty"`

	Current bool `json:"current,omitempty"` // it is part of a majority that may serve
	Ready   bool `json:"ready,omitempty"`   // its gateway has a backend that works
	Broken  bool `json:"broken,omitempty"`  // all backends of its gateway are known to fail
	Forced  bool `json:"forced,omitempty"`  // an operator has activated the location, so it needs no majority
	Busy    bool `json:"busy,omitempty"`    // its gateway admits requests, or still has open ones
	Serving bool `json:"serving,omitempty"` // other gateways may relay to it
}
