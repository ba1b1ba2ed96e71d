package election

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// Status is what a node tells the others.
type Status struct {
	// Started and Sequence order the statuses of a node.
	Started  time.Time `json:"started"`
	Sequence uint64    `json:"sequence"`

	NodeStatus
	Position // of the latest State that the node knows

	Hears    []NodeID                              `json:"hears,omitempty"` // the nodes that are not silent to it
	Profiles map[routing.ProfileName]ProfileStatus `json:"profiles"`
}

// NodeStatus is the part of a Status that describes the node itself.
type NodeStatus struct {
	ReplicaID uint64 `json:"replicaID,omitempty"` // its Voter.ID in the Group
	Leader    bool   `json:"leader,omitempty"`
	Leased    bool   `json:"leased,omitempty"`   // it has a lease, so a majority is in contact
	InUse     bool   `json:"inUse,omitempty"`    // it needs the Raft group
	Leaving   bool   `json:"leaving,omitempty"`  // it is shutting down, but still serves
	Restored  bool   `json:"restored,omitempty"` // it has started from a backup, and knows no Group yet
}

// ProfileStatus is a node's state of one profile.
type ProfileStatus struct {
	Record Record `json:"record,omitzero"`
	Claim  Claim  `json:"claim,omitzero"` // the latest that the node knows
	// Activated is the location of the activation that applies at the node.
	Activated routing.LocationName `json:"activated,omitempty"`

	Planned  bool `json:"planned,omitempty"`  // the node's plan has the profile
	Current  bool `json:"current,omitempty"`  // the node knows that it has missed no activation (lease.go)
	Unleased bool `json:"unleased,omitempty"` // its gateway would serve without a lease

	Checks
	Local
}

// Checks holds the results of a profile's primaryCheck at one node.
type Checks struct {
	Primary   Locations `json:"primary,omitempty"`   // those that pass, or did so shortly before they fell silent
	Replica   Locations `json:"replica,omitempty"`   // those that reply that they are not the primary
	Unchecked Locations `json:"unchecked,omitempty"` // those without a proper reply
}

// Local is the state of a profile at a node's gateway.
type Local struct {
	Ready   bool `json:"ready,omitempty"`   // it has a backend that works
	Broken  bool `json:"broken,omitempty"`  // all its backends are known to fail
	Busy    bool `json:"busy,omitempty"`    // it admits requests, or still has open ones
	Serving bool `json:"serving,omitempty"` // other gateways may relay to it
}

func (s *Status) state() State {
	records := Records{}
	for name, p := range s.Profiles {
		if p.Record != (Record{}) {
			records[name] = p.Record
		}
	}
	return State{s.Position, records}
}

// Publish returns the status to send from now on, which must not be modified, and reports whether it
// has changed. After a change, Step may have more to do.
func (e *Election) Publish(local map[routing.ProfileName]Local) (_ *Status, changed bool) {
	next := Status{
		Started: e.status.Started, Sequence: e.status.Sequence + 1, Position: e.state.Position,
		Leader: e.leads(), Leased: e.leased(), InUse: e.inUse(), Leaving: e.leaving, Restored: e.restored,
		Profiles: make(map[routing.ProfileName]ProfileStatus, len(e.state.Records)),
	}
	if e.replica.State.Group == e.state.Group {
		next.ReplicaID = e.replica.ID
	}
	for _, m := range e.members {
		if m.ID != e.self.ID && e.heardWithin(m.ID, minSilence) {
			next.Hears = append(next.Hears, m.ID)
		}
	}
	for name, r := range e.state.Records {
		next.Profiles[name] = ProfileStatus{Record: r}
	}
	for name, p := range e.profiles {
		p.Local = local[name]
		next.Profiles[name] = p.ProfileStatus
	}
	same := next.NodeStatus == e.status.NodeStatus && next.compare(&e.status.Position) == 0 &&
		slices.Equal(next.Hears, e.status.Hears) && maps.Equal(next.Profiles, e.status.Profiles)
	if !same {
		e.status = next
	}
	return new(e.status), !same
}
