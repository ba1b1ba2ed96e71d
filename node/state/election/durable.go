package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// If the nodes forgot a Record in a restart, they would return to the earlier location, whose data is stale by
// then. A new location therefore opens only once a majority has saved its Record. With only two locations, the new
// one's voters that are in contact must have saved it. A location that is already open needs no further saves.
//
// So that a location is not closed for one that cannot open, all nodes test their disks before a move begins.

const (
	// maxDiskTest is how long a move waits for the other nodes' results, once this node has its own.
	maxDiskTest = 1500 * time.Millisecond
	// diskTestInterval is how often the test is repeated while a move is due. It must exceed the time that a
	// save can take, or a slow save would start the next test.
	diskTestInterval = 30 * time.Second
)

// diskTest is the latest test that this node has started or joined under the present Record.
type diskTest struct {
	number  uint64
	started time.Time
}

// SetDisk says what this node has on its disk, and whether it has failed to save something newer.
// The map must not be modified.
func (e *Election) SetDisk(saved map[routing.ProfileName]Saved, fails bool) {
	e.onDisk, e.diskFails = saved, fails
}

// trackDisk joins the tests of other nodes, and sets p.DiskTested and p.DiskFails.
func (e *Election) trackDisk(p *profile) {
	for _, other := range e.peers {
		if number := other.status.Profiles[p.name].DiskTest; number > p.DiskTest {
			p.DiskTest, p.test = number, diskTest{number: number, started: e.now}
		}
	}
	tested := e.onDisk[p.name].DiskTest
	if p.DiskTested < p.test.number && tested >= p.test.number {
		p.test.started = e.now // no status is sent during a save
	}
	p.DiskTested, p.DiskFails = tested, e.diskFails
}

// TestDisks starts a test of the disks if a move needs one, and reports whether the results are in or
// maxDiskTest has passed.
func (e *Election) TestDisks(name routing.ProfileName, to routing.LocationName) (done bool) {
	p := e.profiles[name]
	if p == nil || p.Location == "" || p.Location == to || !p.view.mustSave(to) {
		return true
	}
	if e.now.Sub(p.test.started) >= diskTestInterval {
		p.DiskTest++
		p.test = diskTest{number: p.DiskTest, started: e.now}
	}
	return e.now.Sub(p.test.started) >= maxDiskTest || !slices.ContainsFunc(e.members, func(m Member) bool {
		theirs := e.profileAt(m.ID, p)
		return e.present(m.ID) && theirs.DiskTested < p.test.number && !theirs.DiskFails
	})
}

// want votes for a move once it is known that it can be saved.
func (e *Election) want(p *profile, to routing.LocationName, why Cause) {
	if p.unsavable = e.cannotSave(p, to); e.TestDisks(p.name, to) && p.unsavable == "" {
		p.Wants, p.Why = to, why
	}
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

// enoughDisks reports whether a location may open once some nodes have saved its Record.
func (e *Election) enoughDisks(p *profile, to routing.LocationName, saves func(NodeID) bool) bool {
	if e.quorum.hasMajorities() {
		return e.quorum.reaches(majority, saves)
	}
	savesThere := func(m Member) bool { return m.Location == to && saves(m.ID) }
	lacks := func(id NodeID) bool { return e.present(id) && e.profileAt(id, p).Location != "" && !saves(id) }
	return slices.ContainsFunc(e.members, savesThere) && !slices.ContainsFunc(e.voters[to], lacks)
}

// isDurable reports whether the location of the Record may open as far as the disks are concerned.
// An operator can activate a location without them.
func (e *Election) isDurable(p *profile) bool {
	exempt := p.Established || p.Previous == "" || p.Cause == CauseForced || !p.view.mustSave(p.Location)
	return exempt || e.enoughDisks(p, p.Location, func(id NodeID) bool {
		theirs := e.profileAt(id, p)
		return theirs.compare(p.Record) == 0 && !theirs.Unsaved
	})
}

// cannotSave lists the locations with failing disks, if those are what keeps a location from opening.
func (e *Election) cannotSave(p *profile, to routing.LocationName) (locations Locations) {
	works := func(id NodeID) bool { return e.present(id) && !e.profileAt(id, p).DiskFails }
	if p.Location == "" || !p.view.mustSave(to) || e.enoughDisks(p, to, works) || !e.enoughDisks(p, to, e.present) {
		return ""
	}
	for _, m := range e.members {
		if e.present(m.ID) && !works(m.ID) {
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
	return e.cannotSave(p, p.Location)
}
