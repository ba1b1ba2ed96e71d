package election

import (
	"slices"
	"time"

	"meridian/routing"
)

// So that a location is not closed for one that cannot open (durable.go), the disks are tested before each move.
// One node raises Saved.DiskTest, and every node reports when it has saved that number.

const (
	// maxDiskTest is how long the nodes have to pass a test. By then, a lost node no longer counts as in contact.
	maxDiskTest = Lease + time.Second
	// diskTestInterval is how often a failed test is repeated while a move is due, so that its results stay recent.
	diskTestInterval = 30 * time.Second
)

// Move is a change of the active location.
type Move struct {
	To    routing.LocationName
	Cause Cause
}

// DiskTest is a test that this node has started.
type DiskTest struct {
	Move
	number  uint64 // 0 if the move needs no test
	started time.Time
}

// dueMove is a move that has won the election, and waits for its DiskTest.
type dueMove struct {
	test   DiskTest
	failed Locations // see Result.FailedDiskTest
	seen   bool      // it was still due in the latest Step
	silent bool      // the active location was out of contact then
}

// trackDisk joins the tests of other nodes, and reports what this node has saved.
func (e *Election) trackDisk(p *profile) {
	onDisk := e.onDisk[p.name]
	p.DiskTested, p.DiskTest = onDisk.DiskTest, max(p.DiskTest, onDisk.DiskTest)
	for _, other := range e.peers {
		p.DiskTest = max(p.DiskTest, other.status.Profiles[p.name].DiskTest)
	}
	e.trackResumesAlone(p, onDisk)
}

// trackResumesAlone sets p.ResumesAlone and p.ActiveResumesAlone. A save that has timed out can still reach the disk,
// so StandbyLost counts as cleared only once a later test has passed.
func (e *Election) trackResumesAlone(p *profile, onDisk Saved) {
	if p.hadStandbyLost && !p.StandbyLost {
		p.DiskTest++
		p.clearingTest = p.DiskTest
	}
	p.hadStandbyLost = p.StandbyLost
	mayBeOnDisk := onDisk.StandbyLost || onDisk.DiskTest < p.clearingTest
	p.ResumesAlone = mayBeOnDisk && !p.StandbyLost && !e.quorum.hasMajorities()

	registered := slices.ContainsFunc(e.members, func(m Member) bool { return m.Location == p.Location })
	removed := !registered && e.now.Sub(e.started) > Lease
	if last := e.lastHeard(p.Location); removed || !last.IsZero() {
		p.ActiveResumesAlone = slices.ContainsFunc(e.members, func(m Member) bool {
			recent := m.ID == e.self.ID || last.Sub(e.peer(m.ID).heard) < Lease
			return m.Location == p.Location && recent && e.profileAt(m.ID, p).ResumesAlone
		})
	}
}

// TestDisks starts the test for a move.
func (e *Election) TestDisks(name routing.ProfileName, m Move) DiskTest {
	p := e.profiles[name]
	if p == nil || p.Location == "" || p.Location == m.To && m.Cause != CauseForced || !p.view.mustSave(m.To) {
		return DiskTest{Move: m}
	}
	p.DiskTest++
	return DiskTest{Move: m, number: p.DiskTest, started: e.now}
}

// DiskResult lists the locations whose disks prevent a move. A node that has not reported a result has not passed.
// done is true if the list is empty, or maxDiskTest has passed.
func (e *Election) DiskResult(name routing.ProfileName, t DiskTest) (failed Locations, done bool) {
	p := e.profiles[name]
	if p == nil || t.number == 0 {
		return "", true
	}
	failed = e.blockingDisks(p, t.Move, func(id NodeID) bool {
		return e.profileAt(id, p).DiskTested >= t.number
	})
	if t.To != p.Location && p.ActiveResumesAlone {
		failed = failed.set(p.Location, true)
	}
	return failed, failed == "" || e.now.Sub(t.started) >= maxDiskTest
}

// passesDiskTest runs the test for a move that has won the election. An activation has had its own.
func (e *Election) passesDiskTest(p *profile, m Move) bool {
	if m.Cause == CauseForced {
		return true
	}
	if p.due.test.To != m.To || e.now.Sub(p.due.test.started) >= diskTestInterval {
		p.due.test = e.TestDisks(p.name, m)
	}
	p.due.seen, p.due.silent = true, e.now.Sub(e.lastHeard(p.Location)) >= Lease
	failed, done := e.DiskResult(p.name, p.due.test)
	if done {
		p.due.failed = failed
	}
	return failed == ""
}

// forgetStaleTest makes sure that the next move gets a test of its own.
func (p *profile) forgetStaleTest() {
	if !p.due.seen {
		p.due = dueMove{}
	}
	p.due.seen = false
}

// MoveUnder returns the move that an operator asks for by changing the View to next, or the zero Move.
func (e *Election) MoveUnder(name routing.ProfileName, next *View) Move {
	p := e.profiles[name]
	if p == nil {
		return Move{}
	}
	if next.Forced != "" {
		if next.Forced == p.view.Forced {
			return Move{}
		}
		return Move{next.Forced, CauseForced}
	}
	withdrawn := func(c Candidate) bool { return c.Fitness == Disabled || c.Fitness == Withdrawn }
	before, after := p.view.candidate(p.Location), next.candidate(p.Location)
	switch {
	case withdrawn(before):
		return Move{}
	case withdrawn(after):
	case after.Drilled && !before.Drilled && !next.Frozen:
		after.Fitness = Failed // health checks will notice the outage drill
	default:
		return Move{}
	}
	forecast := *p
	forecast.view = next
	best := e.bestOther(&forecast)
	if best.Fitness <= after.Fitness {
		return Move{}
	}
	return Move{best.Location, CauseWithdrawn}
}
