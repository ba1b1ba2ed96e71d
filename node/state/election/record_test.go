package election

import (
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

func manualFailback(v *View) { v.ManualFailback = true }

func TestDeposedLocationWaitsForAnOperator(t *testing.T) {
	longtest.Mark(t)
	inEachLayout(t, func(s *sim) {
		s.eachView(manualFailback)
		s.set(0, Failed)
		s.expect(2*stopTime, "ab", "b")
		s.set(0, Fit)
		s.nodes[0].saved = nil
		for _, n := range s.nodes {
			s.start(n)
		}
		for _, f := range []Fitness{Failed, Disabled, Fit} {
			s.set(1, f)
			s.expect(2*stopTime, "b", "b")
		}
		s.nodes[0].election.Release(testProfile, "a", false)
		s.expect(stopTime, "b", "b")
		s.set(1, Failed)
		s.expect(2*stopTime, "ba", "a")
	})
}

func TestSwitchoverDeposesOnlyALocationThatDoesNotWork(t *testing.T) {
	for unready, want := range map[routing.LocationName]Locations{"": "", "a": "a"} {
		s := settled(t, 1, 1)
		s.eachView(manualFailback)
		s.eachView(func(v *View) { v.Candidates[0].Down = true })
		s.unready = unready
		s.run(moment)
		s.switchover("b", false)
		s.expect(2*stopTime, "ab", "b")
		if got := s.nodes[1].result.Deposed; got != want {
			t.Errorf("with %q unready: got %q deposed, want %q", unready, got, want)
		}
	}
}

func TestOnlyARealFailureDeposes(t *testing.T) {
	for c, want := range map[Candidate]Locations{
		{Fitness: Disabled}: "", {Fitness: Disabled, Down: true}: "a", {Fitness: Failed, Down: true, Drilled: true}: "",
	} {
		s := settled(t, 1, 1, 0)
		c.Location, c.Gateways = "a", true
		s.eachView(func(v *View) { manualFailback(v); v.Candidates[0] = c })
		if s.expect(2*stopTime, "ab", "b"); s.nodes[2].result.Deposed != want {
			t.Errorf("%+v: %q is deposed, want %q", c, s.nodes[2].result.Deposed, want)
		}
	}
}

func TestFailoverOfAnEarlierReleaseDeposes(t *testing.T) {
	s := newSim(t, 1, 1, 1)
	for _, n := range s.nodes {
		n.view.ManualFailback = true
		n.saved[testProfile] = Saved{Term: 2, Location: "b", Previous: "a", Cause: CauseDown, Clear: true}
		s.start(n)
	}
	s.expect(stopTime, "b", "b")
	s.nodes[1].election.Release(testProfile, "a", true)
	s.expect(stopTime, "ba", "a")
}

func (s *sim) switchover(to routing.LocationName, pause bool) {
	s.t.Helper()
	e := s.nodes[s.rng.IntN(len(s.nodes))].election
	if err := e.CheckSwitchover(testProfile, to, pause); err != nil {
		s.t.Fatal(err)
	}
	e.Switchover(testProfile, to, pause)
}

func TestSwitchover(t *testing.T) {
	longtest.Mark(t)
	inEachLayout(t, func(s *sim) {
		s.switchover("b", true)
		s.expect(stopTime, "a", "")
		s.unready = "b"
		s.eachView(func(v *View) { v.Candidates[1].Fitness, v.Candidates[1].Confirmed = Failed, true })
		s.run(moment)
		s.switchover("b", false)
		s.expect(PauseTime, "", "")
		s.unready = ""
		s.expect(2*testDelay, "b", "b") // its health status lags behind
		s.set(1, Fit)
		s.expect(stopTime, "b", "b")
		s.stop("b")
		s.set(1, Failed)
		s.expect(2*stopTime, "a", "a")
	})
}

func TestNewPrioritiesEndAPreference(t *testing.T) {
	s := settled(t, 1, 1, 1)
	s.switchover("b", false)
	s.expect(2*stopTime, "ab", "b")
	s.eachView(func(v *View) { v.Candidates[0], v.Candidates[2] = v.Candidates[2], v.Candidates[0] })
	s.expect(stopTime, "bc", "c")
	s.eachView(func(v *View) { v.Candidates[0], v.Candidates[2] = v.Candidates[2], v.Candidates[0] })
	s.expect(stopTime, "ca", "a")
}

func TestSilentLocationOfTwoIsNotDrained(t *testing.T) {
	s := settled(t, 1, 1)
	s.isolate("a")
	s.nodes[1].election.Switchover(testProfile, "b", true)
	if s.expect(PauseTime, "a", "a"); s.nodes[1].result.Drained {
		t.Error("b reports that a is drained")
	}
}

func TestFollowsThePrimary(t *testing.T) {
	s := newSim(t, 1, 1, 1, 0)
	s.overlaps = true // the database fences the previous primary
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	s.stop("c")
	a, b := s.nodes[0], s.nodes[1]
	for _, step := range []struct {
		what, want string
		do         func()
	}{
		{"no primary", "", func() {}},
		{"first primary", "b", func() { b.primary = "b" }},
		{"a stale one returns", "b", func() { a.primary = "a"; s.run(stopTime) }},
		{"the primary's node restarts", "", func() { b.primary, b.checkFails = "", true; s.start(b) }},
		{"the stale one's node restarts", "", func() { s.start(a) }},
		{"demotion", "a", func() { b.checkFails = false }},
		{"a replica's check fails", "", func() { a.primary = ""; s.run(moment); a.checkFails = true }},
		{"promotion", "a", func() { a.primary, a.checkFails = "a", false }},
		{"pause", "", func() { a.election.Switchover(testProfile, "b", true) }},
		{"no promotion follows", "a", func() { s.run(PauseTime) }},
		{"only the check fails", "a", func() { a.primary, a.checkFails = "", true }},
		{"the standby is silent too", "", func() { s.isolate("b"); s.run(Lease) }},
		{"promotion without contact", "b", func() { b.primary = "b" }},
	} {
		step.do()
		if s.run(moment); s.locations(s.open) != step.want {
			t.Errorf("%s: %q is active, want %q", step.what, s.locations(s.open), step.want)
		}
		if got, want := a.result.Contested, strings.HasSuffix(step.what, "node restarts"); got != want {
			t.Errorf("%s: got Contested = %t, want %t", step.what, got, want)
		}
	}
}

func TestFailingCheckDoesNotYieldToAStalePrimary(t *testing.T) {
	s := newSim(t, 1, 1, 1)
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	a, b := s.nodes[0], s.nodes[1]
	a.primary, b.primary = "a", "a" // without gateways, every node runs all checks
	s.run(stopTime)
	a.primary, b.primary = LocationsOf("a", "b"), LocationsOf("a", "b")
	s.run(2 * stopTime)
	b.primary = "b"
	s.run(moment)
	a.primary, a.checkFails = "b", true
	s.run(stopTime)
	s.expectEverywhere("a")
}

func TestStandbyNodeWithoutACheckResultCannotVouchForItsLocation(t *testing.T) {
	s := newSim(t, 1, 1, 2)
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	a, cutOff, other := s.nodes[0], s.nodes[1], s.nodes[2]
	a.primary = "a"
	s.expect(stopTime, "a", "a")
	a.primary, a.checkFails, other.checkFails = "", true, true
	s.expect(stopTime, "a", "a") // both nodes of the standby reply
	cutOff.side, other.checkFails = 1, false
	s.expect(stopTime, "a", "a") // the other node sees a replica
	other.checkFails = true
	s.run(stopTime) // a's open requests end
	cutOff.primary = "b"
	s.run(moment)
	s.expect(stopTime, "b", "b")
}

func TestQueuedStatusDoesNotOpenASuspendedLocation(t *testing.T) {
	s := newSim(t, 1, 1, 1)
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	a, b := s.nodes[0], s.nodes[1]
	a.primary = "a"
	s.expect(stopTime, "a", "a")
	s.now = s.now.Add(2 * Lease)
	a.primary, a.checkFails = "", true
	a.election.Receive(s.now, b.ID, b.status)
	if s.step(a); s.open(a) {
		t.Error("a is open, although b may have been promoted since it sent its status")
	}
}

func TestPromotedStandbyDoesNotWaitForItsHealthStatus(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("a")
	s.set(0, Failed)
	s.unready = "b"
	s.eachView(func(v *View) { v.Candidates[1].Fitness, v.Candidates[1].Confirmed = Failed, true })
	s.expect(2*stopTime, "", "")
	s.unready = ""
	s.expect(moment, "b", "b")
}

func TestFailureThatIsDetectedAfterTheMoveDeposes(t *testing.T) {
	for _, planned := range []bool{false, true} {
		s := settled(t, 1, 1, 0)
		s.eachView(manualFailback)
		if planned {
			s.switchover("b", true)
		} else {
			s.set(0, Disabled)
		}
		s.run(time.Second)
		s.stop("a")
		s.run(moment)
		s.eachView(func(v *View) { v.Candidates[0].Down = true })
		if s.run(Lease); s.nodes[2].result.Deposed != "a" {
			t.Errorf("switchover %t: a is not deposed", planned)
		}
	}
}

func TestStandbyThatCannotReachThePrimaryDoesNotAnswer(t *testing.T) {
	s := settled(t, 1, 1)
	s.nodes[0].primary = "a"
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	s.isolate("a")
	s.nodes[1].view.Candidates[0].Down = true
	if s.expect(stopTime, "a", "a"); s.nodes[0].result.NoMajority || !s.nodes[1].result.NoMajority {
		t.Errorf("got %+v and %+v, want only b not to answer", s.nodes[0].result, s.nodes[1].result)
	}
}
