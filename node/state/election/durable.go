package election

import (
	"slices"

	"meridian/routing"
)

// If the nodes forgot a Record in a restart, they would return to the earlier location, whose data is stale
// by then. A new location therefore opens only once a majority has saved its Record, or any node if there are
// no majorities. A location that is already open needs no further saves.

// SetSaved says what this node has on its disk. The map must not be modified.
func (e *Election) SetSaved(saved map[routing.ProfileName]Saved) { e.onDisk = saved }

// SetDiskFails says whether the next save is likely to fail.
func (e *Election) SetDiskFails(fails bool) { e.diskFails = fails }

// profileAt returns a node's state of a profile.
func (e *Election) profileAt(id NodeID, p *profile) ProfileStatus {
	if id == e.self.ID {
		return p.ProfileStatus
	}
	return e.peer(id).status.Profiles[p.name]
}

// mustSave reports whether a move to a location has to be saved first. Without gateways, nothing waits for that.
func (v *View) mustSave(to routing.LocationName) bool {
	return v.keepsDeposedOut() && !v.FollowsPrimary && v.HasGatewaysIn(to)
}

// awaitsSaves reports whether the Record still has to be saved. An operator can activate a location without that.
func (p *profile) awaitsSaves() bool {
	return !p.Established && p.Previous != "" && p.Cause != CauseForced && p.view.mustSave(p.Location)
}

// enoughDisks reports whether a Record is safe once some nodes have saved it.
func (e *Election) enoughDisks(saves func(NodeID) bool) bool {
	if e.quorum.hasMajorities() {
		return e.quorum.reaches(majority, saves)
	}
	return slices.ContainsFunc(e.members, func(m Member) bool { return (m.Voter || len(e.voters) == 0) && saves(m.ID) })
}

// isDurable reports whether the location of the Record may open as far as the disks are concerned.
func (e *Election) isDurable(p *profile) bool {
	return !p.awaitsSaves() || e.enoughDisks(func(id NodeID) bool {
		theirs := e.profileAt(id, p)
		return theirs.compare(p.Record) == 0 && !theirs.Unsaved
	})
}

// lackingDisks lists the locations of the nodes in contact that fail to save, unless the others are enough.
func (e *Election) lackingDisks(p *profile, fails func(ProfileStatus) bool) (locations Locations) {
	if e.enoughDisks(func(id NodeID) bool { return e.present(id) && !fails(e.profileAt(id, p)) }) {
		return ""
	}
	for _, m := range e.members {
		if m.Voter && e.present(m.ID) && fails(e.profileAt(m.ID, p)) {
			locations = locations.set(m.Location, true)
		}
	}
	return locations
}

// unsavedIn returns Result.Unsaved.
func (e *Election) unsavedIn(p *profile) Locations {
	if p.Forced || e.isDurable(p) {
		return ""
	}
	return e.lackingDisks(p, func(s ProfileStatus) bool { return s.Unsaved })
}

// cannotSaveMove lists the locations whose disks would keep another location from opening.
func (e *Election) cannotSaveMove(p *profile, to routing.LocationName) Locations {
	if p.Location == "" || p.Location == to || !p.view.mustSave(to) {
		return ""
	}
	return e.lackingDisks(p, func(s ProfileStatus) bool { return s.DiskFails })
}
