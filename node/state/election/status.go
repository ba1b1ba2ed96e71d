package election

import (
	"time"

	"meridian/routing"
)

const (
	// Lease is how long a confirmation lets a gateway admit requests.
	Lease = 5 * time.Second
	// DrainTime is how long open requests may take after that. They are aborted then, which takes up
	// to AbortTime.
	// A backend that works on an aborted request for longer than that can overlap with the next location.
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

// Saved is the part of a profile's state that survives a restart.
type Saved struct {
	Record
	// Clear is true once no gateway of another location can be serving under an earlier Record.
	Clear bool `json:"clear,omitempty"`
	// Established is true once a majority has confirmed the Record.
	Established bool `json:"established,omitempty"`
	// Contested is true if another location has passed its primaryCheck at this node while the active one
	// did too. It is probably stale, so it takes over only when the active one says that it is a replica.
	Contested bool `json:"contested,omitempty"`
	// Pinned is true if a gateway of the active location was forced when it was last in contact. It then
	// serves without a majority, so only an operator can replace it.
	Pinned bool `json:"pinned,omitempty"`
	// Releases grows whenever Pinned ends. It tells a node that saw the end from one that missed the start.
	Releases uint64 `json:"releases,omitempty"`
	// StandbyLost is true if this node's location is the active one of two, and was running when it lost contact.
	StandbyLost bool `json:"standbyLost,omitempty"`
	// ActiveResumesAlone is true if a node of the active location had ResumesAlone at the last contact.
	ActiveResumesAlone bool `json:"activeResumesAlone,omitempty"`
	// DiskTest is the number of the latest test of the disks. Saving it is the test (disktest.go).
	DiskTest uint64 `json:"diskTest,omitempty"`
}

// Status is what a node tells the others.
type Status struct {
	// Started and Sequence order the statuses of a node.
	Started  time.Time `json:"started"`
	Sequence uint64    `json:"sequence"`

	// Electorates is the latest list that the node has tried to save. See voters.go.
	Electorates []Electorate `json:"electorates,omitempty"`
	Wanted      Electorate   `json:"wanted,omitzero"`
	Silent      []NodeID     `json:"silent,omitempty"`

	Leaving  bool                                  `json:"leaving,omitempty"` // it is shutting down, but still serves
	Profiles map[routing.ProfileName]ProfileStatus `json:"profiles"`
}

// ProfileStatus is a node's state of one profile.
type ProfileStatus struct {
	Saved
	Wants routing.LocationName `json:"wants,omitempty"`
	Why   Cause                `json:"why,omitempty"`

	Primary    Locations `json:"primary,omitempty"`    // those that pass their primaryCheck at this node
	CheckFails bool      `json:"checkFails,omitempty"` // that of its own location gets no proper reply

	// CurrentSince is when the majority of Current last formed after a gap.
	CurrentSince time.Time `json:"currentSince,omitzero"`
	// ActivationEnded is true if the Record is an activation whose override is known to be gone.
	ActivationEnded bool `json:"activationEnded,omitempty"`
	// Unsaved is true if the Record is not on the node's disk.
	Unsaved bool `json:"unsaved,omitempty"`
	// DiskTested is the DiskTest that the node has saved.
	DiskTested uint64 `json:"diskTested,omitempty"`
	// ResumesAlone is true if the node cannot clear StandbyLost on its disk. After a restart, it would serve
	// without waiting for the standby, so the standby must not take over.
	ResumesAlone bool `json:"resumesAlone,omitempty"`

	Current bool `json:"current,omitempty"` // it is part of a majority that knows it was not replaced
	Ready   bool `json:"ready,omitempty"`   // its gateway has a backend that works
	Broken  bool `json:"broken,omitempty"`  // all backends of its gateway are known to fail
	Forced  bool `json:"forced,omitempty"`  // an operator has activated the location, so it needs no majority
	Busy    bool `json:"busy,omitempty"`    // its gateway admits requests, or still has open ones
	Serving bool `json:"serving,omitempty"` // other gateways may relay to it
}
