package election

import (
	"slices"
	"testing"
	"time"
)

// testDisks runs an operator's test on a node.
func (s *sim) testDisks(from NodeID, m Move) (failed Locations, took time.Duration) {
	e, start := s.node(from).election, s.now
	for test := e.TestDisks(testProfile, m); ; s.run(tick) {
		if failed, done := e.DiskResult(testProfile, test); done {
			return failed, s.now.Sub(start)
		}
	}
}

func TestEachMoveHasItsOwnDiskTest(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		move := Move{"b", CauseSwitchover}
		if failed, took := s.testDisks("a0", move); failed != "" || took > 2*time.Second {
			s.t.Errorf("good disks: %q failed after %v", failed, took)
		}
		s.run(time.Second)
		s.setDisks(bad, "a")
		if failed, _ := s.testDisks("a0", move); !failed.Has("b") || failed.Has("a") {
			s.t.Errorf("got %q, want b but not a", failed)
		}
		s.set(0, Disabled)
		s.expect(time.Minute, "a", "a")
	})
}

func TestMoveThatIsDueAgainIsTestedAgain(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.setDisks(bad, "a")
	s.set(0, Disabled)
	s.expect(maxDiskTest+2*time.Second, "a", "a")
	s.set(0, Fit)
	if s.run(2 * time.Second); s.node("a0").result.FailedDiskTest != "" {
		t.Errorf("got %+v, although no move is due", s.node("a0").result)
	}
	s.node("a0").disk, s.node("b0").disk = bad, good // a0 has passed only the earlier test
	s.set(0, Disabled)
	s.expect(time.Minute, "a", "a")
}

func TestFailedDiskTestIsReportedWithoutGaps(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.setDisks(bad, "a")
	s.set(0, Disabled)
	s.run(maxDiskTest + 2*time.Second)
	for range 3 * diskTestInterval / tick {
		if s.run(tick); s.node("a0").result.FailedDiskTest != "b c" {
			t.Fatalf("got %q, want b c", s.node("a0").result.FailedDiskTest)
		}
	}
}

func TestLostNodeDoesNotFailTheDiskTest(t *testing.T) {
	for lost, layout := range map[NodeID][]int{"c0": {1, 1, 0}, "b1": {1, 2}} {
		s := settled(t, layout...)
		s.eachView(manualFailback)
		s.node(lost).election = nil
		if failed, _ := s.testDisks("a0", Move{"b", CauseSwitchover}); failed != "" {
			t.Errorf("without %s: %q failed", lost, failed)
		}
	}
}

func TestSlowDiskPassesTheTest(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.setDisks(bad, "")
	s.set(0, Disabled)
	s.expect(maxDiskTest-time.Second, "a", "a")
	s.setDisks(good, "")
	s.expect(stopTime, "ab", "b")
}

func TestActivationNeedsOnlyTheDisksOfItsLocation(t *testing.T) {
	for disk, want := range map[simDisk]Locations{good: "", bad: "b c"} {
		s := settled(t, 1, 1, 0)
		s.eachView(manualFailback)
		s.stop("a")
		s.node("b0").disk, s.node("c0").disk = disk, bad
		if failed, _ := s.testDisks("b0", Move{"b", CauseForced}); failed != want {
			t.Errorf("got %q, want %q", failed, want)
		}
	}
}

func TestStandbyWaitsWhileTheActiveLocationWouldResumeAlone(t *testing.T) {
	for _, repaired := range []bool{false, true} {
		s := settled(t, 1, 1)
		s.eachView(manualFailback)
		restore := s.stop("b")
		s.expect(time.Minute, "a", "a")
		s.node("a0").disk = bad
		restore()
		if s.expect(time.Minute, "a", "a"); repaired {
			s.node("a0").disk = good
			s.run(moment)
		}
		s.stop("a")
		s.set(0, Failed)
		served := s.run(time.Minute)
		s.node("b0").unknown = "a" // its registry is incomplete at first
		s.start(s.node("b0"))
		s.node("b0").unknown = ""
		served += s.run(time.Minute)
		if failed := s.node("b0").result.FailedDiskTest; (served != "") != repaired || failed.Has("a") == repaired {
			t.Errorf("repaired: %t: %q served, and %q failed the test", repaired, served, failed)
		}
		s.stop("b")
		s.set(0, Fit)
		s.start(s.node("a0"))
		if after := s.run(time.Minute); served != "" && after != "" {
			t.Error("a serves after b has")
		}
	}
}

func TestRemovedLocationCannotResumeAlone(t *testing.T) {
	s := settled(t, 1, 1)
	s.eachView(manualFailback)
	restore := s.stop("b")
	s.run(time.Minute)
	s.node("a0").disk = bad
	restore()
	s.run(time.Minute)
	s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	s.node("b0").unknown = "a"
	s.expect(time.Minute, "b", "b")
}

func TestVotersAreAnnouncedOnlyAfterTheirSave(t *testing.T) {
	s := settled(t, 2, 1, 0)
	before := s.node("b0").status.Electorates
	s.setDisks(slow, "")
	s.node("a1").election = nil
	s.run(time.Minute)
	if got := s.node("b0").status.Electorates; !slices.EqualFunc(got, before, Electorate.equal) {
		t.Errorf("got %+v during the save, want %+v", got, before)
	}
	s.setDisks(good, "")
	s.run(moment)
	if got := s.node("b0").status.Electorates; len(got) != 1 || got[0].equal(before[0]) {
		t.Errorf("got %+v after the save, want new voters", got)
	}
}

func TestMoveUnder(t *testing.T) {
	s := settled(t, 1, 1, 0)
	for name, tt := range map[string]struct {
		change func(*View)
		want   Move
	}{
		"nothing":          {func(*View) {}, Move{}},
		"standby disabled": {func(v *View) { v.Candidates[1].Fitness = Disabled }, Move{}},
		"both disabled":    {func(v *View) { v.Candidates[0].Fitness, v.Candidates[1].Fitness = Disabled, Disabled }, Move{}},
		"active disabled":  {func(v *View) { v.Candidates[0].Fitness = Disabled }, Move{"b", CauseWithdrawn}},
		"drill":            {func(v *View) { v.Candidates[0].Fitness = Withdrawn }, Move{"b", CauseWithdrawn}},
		"outage drill":     {func(v *View) { v.Candidates[0].Drilled = true }, Move{"b", CauseWithdrawn}},
		"paused failover":  {func(v *View) { v.Candidates[0].Drilled, v.Frozen = true, true }, Move{}},
		"activation":       {func(v *View) { v.Forced = "b" }, Move{"b", CauseForced}},
	} {
		next := s.node("a0").view
		next.Candidates = slices.Clone(next.Candidates)
		tt.change(&next)
		if got := s.node("a0").election.MoveUnder(testProfile, &next); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
