package election

import (
	"cmp"
	"maps"
	"slices"

	"meridian/routing"
)

// Records holds the Record of each profile that has ever had singleActive. That of a deleted profile stays, so that
// a plan which brings it back does not make a stale location active.
type Records = map[routing.ProfileName]Record

// State is the state machine of the Raft group. Its map and slice are never modified.
type State struct {
	Position
	Records Records `json:"records"`
}

// Position identifies a State, and lists its voters.
type Position struct {
	Group  Group   `json:"group,omitzero"`
	Index  uint64  `json:"index,omitempty"`
	Voters []Voter `json:"voters,omitempty"`
}

// Group identifies a Raft group. It is zero until one has been founded.
type Group struct {
	Generation uint64 `json:"generation"` // grows when a group replaces one that has lost its majority
	ID         uint64 `json:"id"`
	From       uint64 `json:"from,omitempty"` // the last known index of the replaced group
}

// Voter is a member of the Raft group.
type Voter struct {
	ID       uint64               `json:"id"` // a node that has lost its log gets a new one
	Node     NodeID               `json:"node"`
	Location routing.LocationName `json:"location"`
}

func (p *Position) compare(o *Position) int {
	return cmp.Or(cmp.Compare(p.Group.Generation, o.Group.Generation), cmp.Compare(p.Group.ID, o.Group.ID),
		cmp.Compare(p.Index, o.Index))
}

// continues reports whether a later Position includes everything that an earlier one does.
func (p *Position) continues(earlier *Position) bool {
	switch p.Group.Generation - earlier.Group.Generation {
	case 0:
		return p.Group == earlier.Group
	case 1:
		return p.Group.From >= earlier.Index
	}
	return true // a node that was stopped for that long must not halt the service
}

func (p *Position) exists() bool { return p.Group != Group{} }

// locations returns those that have voters.
func (p *Position) locations() (all Locations) {
	for _, v := range p.Voters {
		all = all.with(v.Location)
	}
	return all
}

// byMajority reports whether the group has a majority without any one location, so that gateways need leases.
func (p *Position) byMajority() bool { return len(p.locations().List()) > 2 }

func (p *Position) votes(id NodeID) bool {
	return slices.ContainsFunc(p.Voters, func(v Voter) bool { return v.Node == id })
}

// Apply returns the State after a log entry. A change applies only if it has the Version of the present Record.
func (s State) Apply(changes Records) State {
	next := make(Records, len(s.Records))
	maps.Copy(next, s.Records)
	for name, r := range changes {
		if r.Version == next[name].Version {
			r.Version++
			r.Fenced = r.Fenced && s.byMajority()
			next[name] = r
		}
	}
	s.Records = next
	return s
}

// WithVoters returns the State after a change of the voters.
func (s State) WithVoters(voters []Voter) State {
	s.Voters = voters
	unfenced := Records{}
	for name, r := range s.Records {
		if r.Fenced && !s.byMajority() {
			r.Fenced = false
			unfenced[name] = r
		}
	}
	return s.Apply(unfenced)
}
