package simulation

import (
	"testing"
	"time"
)

// These tests replay faults that the simulation has found, with fixed steps.

// A primary that crashes right after it has begun to serve a plan must still know
// that plan afterwards, or it cannot report that a promotion has superseded it.
func TestPlanSupersededAfterCrashIsReported(t *testing.T) {
	simulate(t, 1, "api", func(s *simulation) {
		primary, other := s.regions[0], s.regions[1]
		s.partition(only(primary))
		s.promoteAt(other, other)
		s.crashAtNextChange(primary)
		c := s.putPlan(primary, s.document(len(s.changes)), "")
		s.pass(15 * time.Second)
		if !c.served || primary.process != nil {
			s.failf("the primary has not crashed while serving %v", c)
		}
	})
}

// An enable that seems to change nothing first asks the other nodes. It must not
// undo a disable that is acknowledged while it waits for one of them.
func TestWaitingEnableDoesNotUndoLaterDisable(t *testing.T) {
	simulate(t, 1, "api", func(s *simulation) {
		r, location := s.regions[0], s.regions[1]
		s.partition(only(s.regions[2]))
		s.override(r, location, false)
		s.pass(500 * time.Millisecond)
		s.override(r, location, true)
		s.pass(5 * time.Second)
		if !r.process.answers.disabled.has(location) {
			s.failf("%s is not disabled", location.name)
		}
	})
}

// A returning node must get the newest plan from a reachable peer before it
// serves, also if the primary does not respond.
func TestReturningNodeFetchesPlanWithoutPrimary(t *testing.T) {
	simulate(t, 1, "file", func(s *simulation) {
		primary, r := s.regions[0], s.regions[2]
		s.crash(r)
		c := s.editFile(primary, s.document(len(s.changes)))
		s.pass(10 * time.Second)
		s.partition(only(primary))
		s.pass(2 * time.Second)
		s.start(r) // checks the first answers
		s.pass(5 * time.Second)
		if r.process.answers.plan != c {
			s.failf("%s does not serve %v", r.name, c)
		}
	})
}

// Idle nodes renew their probe results and reports instead of writing new ones.
func TestIdleNodesSendOnlyRenewals(t *testing.T) {
	simulate(t, 1, "file", func(s *simulation) {
		s.pass(20 * time.Second)
		n := s.regions[0].process.node
		before := n.Observe.Observer.Rows().Ledger.Revision() + n.Base.Reports.Ledger.Revision()
		s.pass(50 * time.Second)
		if got := int(n.Observe.Observer.Rows().Ledger.Revision() + n.Base.Reports.Ledger.Revision() - before); got > 2*len(s.regions) {
			s.failf("got %d new records in 50 s, want at most a row and a report from each node", got)
		}
	})
}
