package election

import (
	"maps"
	"slices"

	"meridian/routing"
)

// If the nodes forgot a Record in a restart, they would return to the earlier location, whose data is stale by
// then. A new location therefore opens only once a majority has saved its Record. With only two locations, the new
// one's voters that are in contact must have saved it. A location that is already open needs no further saves.

// SetDisk says what this node has on its disk, and reports whether that has changed. The map must not be modified.
func (e *Election) SetDisk(saved map[routing.ProfileName]Saved) (changed bool) {
	changed, e.onDisk = !maps.Equal(saved, e.onDisk), saved
	return changed
}

// SaveStarted says that this value of Saved is being written. It must not be modified.
func (e *Election) SaveStarted(saved map[routing.ProfileName]Saved) { e.writing = saved }

// SaveEnded says that the attempt to save these values of Saved and Voters is over, even if it has failed.
// They must not be modified.
func (e *Election) SaveEnded(saved map[routing.ProfileName]Saved, voters []Electorate) {
	e.attempted, e.attemptedVoters = saved, voters
}

// awaitsSave reports whether a move is still being saved. The node must not confirm it yet, because after
// a restart it would confirm the earlier location while the lease of the new one lasts.
func (e *Election) awaitsSave(p *profile) bool {
	elsewhere := func(s Saved) bool { return s.Location != "" && s.Location != p.Location }
	return elsewhere(e.attempted[p.name]) || elsewhere(e.writing[p.name])
}

// mustSave reports whether a move to a location has to be saved first. Without gateways, nothing waits for that.
func (v *View) mustSave(to routing.LocationName) bool {
	return v.keepsDeposedOut() && !v.FollowsPrimary && v.HasGatewaysIn(to)
}

// enoughDisks reports whether a move survives a restart if some nodes save it. An activation needs no majority,
// because nodes that restart wait for the locations that may have been activated (resume.go).
func (e *Election) enoughDisks(p *profile, m Move, saves func(NodeID) bool) bool {
	if e.quorum.hasMajorities() {
		if enough := e.quorum.reaches(majority, saves); enough || m.Cause != CauseForced {
			return enough
		}
	}
	savesThere := func(node Member) bool { return node.Location == m.To && saves(node.ID) }
	lacks := func(id NodeID) bool { return e.present(id) && e.profileAt(id, p).Location != "" && !saves(id) }
	return slices.ContainsFunc(e.members, savesThere) && !slices.ContainsFunc(e.voters[m.To], lacks)
}

// blockingDisks lists the locations of the nodes in contact that do not save, if they are what prevents a move.
func (e *Election) blockingDisks(p *profile, m Move, saves func(NodeID) bool) (locations Locations) {
	works := func(id NodeID) bool { return e.present(id) && saves(id) }
	if e.enoughDisks(p, m, works) || !e.enoughDisks(p, m, e.present) {
		return ""
	}
	for _, node := range e.members {
		if e.present(node.ID) && !saves(node.ID) {
			locations = locations.set(node.Location, true)
		}
	}
	return locations
}

// isDurable reports whether the location of the Record may open as far as the disks are concerned.
// An activation does not wait, because the operator has either had the disks tested or bypassed that.
func (e *Election) isDurable(p *profile) bool {
	exempt := p.Established || p.Previous == "" || p.Cause == CauseForced || !p.view.mustSave(p.Location)
	return exempt || e.enoughDisks(p, Move{p.Location, p.Cause}, func(id NodeID) bool {
		theirs := e.profileAt(id, p)
		return theirs.compare(p.Record) == 0 && !theirs.Unsaved
	})
}

// unsavedIn returns Result.Unsaved.
func (e *Election) unsavedIn(p *profile) Locations {
	if mayBeSlow := e.now.Sub(p.since) < maxDiskTest; mayBeSlow || p.Forced || e.isDurable(p) {
		return ""
	}
	return e.blockingDisks(p, Move{p.Location, p.Cause}, func(id NodeID) bool { return !e.profileAt(id, p).Unsaved })
}
