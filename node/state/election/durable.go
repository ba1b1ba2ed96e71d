package election

import (
	"slices"

	"meridian/routing"
)

// If the nodes forgot a Record in a restart, they would return to the earlier location, whose data is stale
// by then. A new location therefore opens only once a majority has saved its Record. Without majorities, those of
// its own voters that are in contact must have saved it. A location that is already open needs no further saves.
//
// A move does not begin if it is known that the disks fail. If that turns out only after the previous location has
// closed, it is also enough that all its gateways have saved the Record, because they will then not open again.

// SetSaved says what this node has on its disk. The map must not be modified.
func (e *Election) SetSaved(saved map[routing.ProfileName]Saved) { e.onDisk = saved }

// SetDisk says whether this node's disk is full, and whether its next save is likely to fail.
func (e *Election) SetDisk(full, fails bool) { e.diskFull, e.diskFails = full, fails }

// trackDisk sets p.DiskFull, p.DiskFails and p.Unsaved.
func (e *Election) trackDisk(p *profile) {
	p.DiskFull, p.DiskFails = e.diskFull && p.view.keepsDeposedOut(), e.diskFails
	p.Unsaved = e.onDisk[p.name].compare(p.Record) != 0
}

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

// enoughDisks reports whether a location may open once some nodes have saved its Record.
func (e *Election) enoughDisks(p *profile, to routing.LocationName, saves func(NodeID) bool) bool {
	if e.quorum.hasMajorities() {
		return e.quorum.reaches(majority, saves)
	}
	takesPart := func(id NodeID) bool { return e.present(id) && e.profileAt(id, p).Location != "" }
	lacks := func(id NodeID) bool { return takesPart(id) && !saves(id) }
	return e.now.Sub(e.lastHeard(to)) < Lease && !slices.ContainsFunc(e.voters[to], lacks)
}

// isDurable reports whether the location of the Record may open as far as the disks are concerned.
func (e *Election) isDurable(p *profile) bool {
	saved := func(id NodeID) bool {
		theirs := e.profileAt(id, p)
		return theirs.compare(p.Record) == 0 && !theirs.Unsaved
	}
	mayReopen := func(m Member) bool { return m.Gateway && m.Location == p.Previous && !saved(m.ID) }
	return !p.awaitsSaves() || e.enoughDisks(p, p.Location, saved) ||
		p.view.HasGatewaysIn(p.Previous) && !slices.ContainsFunc(e.members, mayReopen)
}

// cannotSave lists the locations with failing disks, if those are what keeps a location from opening.
func (e *Election) cannotSave(p *profile, to routing.LocationName) (locations Locations) {
	fails := func(id NodeID) bool { return e.present(id) && e.profileAt(id, p).DiskFails }
	works := func(id NodeID) bool { return e.present(id) && !fails(id) }
	if !p.view.mustSave(to) || e.enoughDisks(p, to, works) || !e.enoughDisks(p, to, e.present) {
		return ""
	}
	for location, voters := range e.voters {
		locations = locations.set(location, slices.ContainsFunc(voters, fails))
	}
	return locations
}

// unsavedIn returns Result.Unsaved.
func (e *Election) unsavedIn(p *profile) Locations {
	if p.Forced || e.isDurable(p) {
		return ""
	}
	return e.cannotSave(p, p.Location)
}

// want votes for a move, unless it could not be saved.
func (e *Election) want(p *profile, to routing.LocationName, why Cause) {
	if p.Location != "" {
		p.unsavable = e.cannotSave(p, to)
	}
	if p.unsavable == "" {
		p.Wants, p.Why = to, why
	}
}
