package election

import (
	"encoding/json"

	"meridian/routing"
)

// Saved is the part of an Election that survives a restart.
type Saved struct {
	State  State                         `json:"state"`
	Claims map[routing.ProfileName]Claim `json:"claims,omitempty"`
	// Restored is true from the restore of a backup until the node knows a Group.
	Restored bool `json:"restored,omitempty"`
	// Unverified is true from the restore until the first Step.
	Unverified bool `json:"unverified,omitempty"`
}

// Saved returns the state to save. It leaves out the claims that the State includes.
func (e *Election) Saved() Saved {
	s := Saved{State: e.state, Claims: map[routing.ProfileName]Claim{}, Restored: e.restored, Unverified: e.unverified}
	for name, c := range e.claims {
		if included := e.state.Records[name].Claim; c.merge(included) != included {
			s.Claims[name] = c
		}
	}
	return s
}

// FromBackup returns the state of a node that was restored. The backup's Group no longer exists.
func (s Saved) FromBackup() Saved {
	s.State.Position, s.Restored, s.Unverified = Position{}, true, true
	return s
}

// distrustBackup makes all profiles undecided, because any of them may have moved since the backup.
func (e *Election) distrustBackup(views map[routing.ProfileName]*View) {
	if !e.unverified {
		return
	}
	e.unverified = false
	for name, r := range e.state.Records {
		e.claims[name] = Claim{Generation: e.claims[name].merge(r.Claim).Generation + 1}
	}
	for name, v := range views {
		e.claims[name] = Claim{Generation: max(e.claims[name].Generation, v.Activation.Generation) + 1}
	}
}

// Migrate converts the records of data format 2.
func Migrate(data []byte) (Saved, error) {
	var old map[routing.ProfileName]struct {
		Term               uint64
		Location, Previous routing.LocationName
		Cause              Cause
		Pinned             bool
		Failback           struct {
			Revision        uint64
			Deposed         Locations
			Preferred, Over routing.LocationName
		}
	}
	err := json.Unmarshal(data, &old)
	records := Records{}
	for name, o := range old {
		r := Record{Version: o.Term, Location: o.Location, Previous: o.Previous, Cause: o.Cause, Deposed: o.Failback.Deposed}
		// Format 2 deposed a location only after a failure, and release 0.5.0 did not list it.
		if o.Cause == CauseWithdrawn || o.Cause == CauseDown && o.Failback.Revision == 0 {
			r.Deposed = r.Deposed.with(o.Previous)
		}
		if o.Failback.Preferred == o.Location && o.Cause == CauseSwitchover {
			r.Top = o.Failback.Over
		}
		if o.Pinned {
			r.Claim = Claim{Generation: firstGeneration, Locations: LocationsOf(o.Location)}
		}
		records[name] = r
	}
	return Saved{State: State{Records: records}}, err
}
