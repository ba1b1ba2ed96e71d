package election

import (
	"fmt"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

const moment = 3 * time.Second

// inEachLayout runs a test on settled clusters with two locations, with and without a witness.
func inEachLayout(t *testing.T, test func(*sim)) {
	for _, layout := range [][]int{{1, 1}, {2, 2}, {1, 1, 0}, {2, 3, 0}} {
		t.Run(fmt.Sprint(layout), func(t *testing.T) { test(settled(t, layout...)) })
	}
}

func settled(t *testing.T, gateways ...int) *sim {
	s := newSim(t, 1, gateways...)
	s.expect(moment, "a", "a")
	s.expect(20*time.Second, "a", "a")
	return s
}

func (s *sim) stop(location routing.LocationName) (restart func()) {
	var stopped []*simNode
	for _, n := range s.nodes {
		if n.Location == location {
			n.election, stopped = nil, append(stopped, n)
		}
	}
	return func() {
		for _, n := range stopped {
			s.start(n)
		}
	}
}

func (s *sim) isolate(location routing.LocationName) {
	for _, n := range s.nodes {
		s.cut[[2]routing.LocationName{location, n.Location}], s.cut[[2]routing.LocationName{n.Location, location}] = true, true
	}
}

func (s *sim) eachView(change func(*View)) {
	for _, n := range s.nodes {
		change(&n.view)
	}
}

func TestPlannedSwitchAndBack(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.eachView(func(v *View) { v.Frozen = true }) // operators can still switch
		s.set(0, Disabled)
		s.expect(DrainTime+AbortTime+moment, "ab", "b")
		s.set(0, Fit)
		s.expect(DrainTime+AbortTime+moment, "ba", "a")
	})
}

func TestFailoverWaitsForTheDelay(t *testing.T) {
	longtest.MarkUnlessRace(t)
	inEachLayout(t, func(s *sim) {
		s.set(0, Failed)
		s.expect(testDelay-2*time.Second, "a", "a")
		s.set(0, Held) // it never stopped being active, so no hold applies
		s.expect(time.Minute, "a", "a")
		s.set(0, Failed)
		s.expect(testDelay+stopTime, "ab", "b")
		s.set(0, Held)
		s.expect(time.Minute, "b", "b")
		s.set(0, Fit)
		s.expect(stopTime, "ba", "a")
	})
}

func TestNothingReplacesAFailedLocationIf(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for name, change := range map[string]func(*View){
		"frozen":            func(v *View) { v.Frozen = true },
		"forced":            func(v *View) { v.Forced = "a" },
		"standby is down":   func(v *View) { v.Candidates[1].Fitness = Failed },
		"standby is barred": func(v *View) { v.Candidates[1].Fitness, v.Candidates[1].Barred = Held, true },
	} {
		t.Run(name, func(t *testing.T) {
			inEachLayout(t, func(s *sim) {
				s.eachView(change)
				s.set(0, Failed)
				s.expect(time.Minute, "a", "a")
			})
		})
	}
}

func TestRestartIsNoFailover(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		restart := s.stop("a")
		s.set(0, Failed)
		s.expect(6*time.Second, "", "")
		restart()
		s.expect(time.Second, "a", "a")
		s.set(0, Fit)
		s.expect(time.Minute, "a", "a")
	})
}

func TestDarkLocationIsReplacedAndDoesNotServeOnItsReturn(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.dark = "a"
		s.run(7 * time.Second)
		s.set(0, Failed, "b", "c")
		s.set(1, Failed, "a")
		s.expect(6*time.Second, "ab", "b")
		s.run(time.Minute)
		s.dark = ""
		s.expect(moment, "b", "b")
	})
}

func TestLossOfTheStandbyInterruptsNothing(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.dark = "b"
		s.set(0, Failed, "b")
		for range 600 {
			s.expect(100*time.Millisecond, "a", "a")
		}
		s.dark = ""
		s.expect(time.Minute, "a", "a")
	})
}

func TestPartition(t *testing.T) {
	partition := func(s *sim) {
		s.isolate("a")
		s.set(0, Failed, "b", "c")
		s.set(1, Failed, "a")
	}
	s := settled(t, 1, 1, 0)
	partition(s)
	if s.expect(time.Minute, "ab", "b"); !s.nodes[0].result.NoMajority || s.nodes[1].result.NoMajority {
		t.Errorf("got %+v and %+v, want only a without a majority", s.nodes[0].result, s.nodes[1].result)
	}

	s = settled(t, 1, 1)
	partition(s)
	s.overlaps = true
	if s.run(time.Minute); s.locations(s.open) != "ab" {
		t.Errorf("%q is active without a witness, want both", s.locations(s.open))
	}
	clear(s.cut)
	s.set(0, Fit)
	s.set(1, Fit)
	s.run(2 * stopTime)
	s.overlaps = false
	s.expect(moment, "a", "a")
}

func TestOperatorActivatesAMinority(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("a")
	s.stop("c")
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	s.eachView(func(v *View) { v.Forced = "b" })
	s.expect(moment, "b", "b")
}

func TestRebuiltNodeLearnsTheActiveLocation(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.set(0, Failed)
		s.run(time.Minute)
		s.set(0, Held)
		for _, n := range s.nodes {
			n.saved = nil
			s.start(n)
			s.expect(20*time.Second, "b", "b")
		}
	})
}

func TestConfirmedFailureEndsWhenABackendIsReady(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.set(0, Failed)
		s.eachView(func(v *View) { v.Candidates[0].Confirmed = true })
		s.expect(moment, "a", "a")
		s.unready = "a"
		s.expect(moment, "a", "")
		s.expect(DrainTime+AbortTime, "ab", "b")
	})
}

func TestStoppingLocationIsReplacedOnlyIfItsBackendsFail(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		s.leaving = "a"
		s.run(time.Second)
		s.set(0, Failed)
		s.eachView(func(v *View) { v.Candidates[0].Confirmed = true })
		s.expect(moment, "a", "a")
		s.eachView(func(v *View) { v.Candidates[0].Confirmed = false })
		s.expect(time.Minute, "a", "a")
		s.unready = "a"
		s.expect(testDelay+stopTime, "ab", "b")
	})
}

func TestUnreadyLocationIsOnlySuspect(t *testing.T) {
	inEachLayout(t, func(s *sim) {
		for _, s.unready = range []routing.LocationName{"b", "a"} {
			s.expect(testDelay+moment, "a", "a")
			for _, n := range s.nodes {
				if n.result.Suspect != (s.unready == "a") {
					s.t.Errorf("%s is not ready: got Suspect %t at %s", s.unready, n.result.Suspect, n.ID)
				}
			}
		}
	})
}

func TestDelayStartsAgainWhenTheMajorityReturns(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.isolate("a")
	s.isolate("b")
	s.set(0, Failed)
	s.run(time.Minute)
	clear(s.cut)
	s.expect(testDelay-time.Second, "a", "a")
}

// Without a witness, a location can decide alone while the one with the newer Record is stopped.
func TestReturningLocationWaitsForOneThatDecidedAlone(t *testing.T) {
	s := settled(t, 1, 1)
	restartA := s.stop("a")
	s.set(0, Failed)
	s.run(time.Minute)
	restartB := s.stop("b")
	restartA()
	s.expect(time.Minute, "a", "a")
	restartB()
	s.expect(stopTime, "ab", "b")
}

func TestGatewayThatCannotCallLacksAMajority(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.blocked[[2]routing.LocationName{"a", "b"}], s.blocked[[2]routing.LocationName{"a", "c"}] = true, true
	if s.expect(stopTime, "a", ""); !s.nodes[0].result.NoMajority {
		t.Error("a does not notice that it cannot get a lease")
	}
	s.set(0, Failed) // its gateway reports that to the health checks
	if s.run(testDelay + stopTime); s.locations(s.open) != "b" {
		t.Errorf("%q is active, want b", s.locations(s.open))
	}
}

func TestUnresponsiveLocations(t *testing.T) {
	s := settled(t, 1, 2, 0)
	restart := s.stop("c")
	for _, step := range []struct {
		wait time.Duration
		want string
	}{{20 * time.Second, "[]"}, {15 * time.Second, "[c]"}} {
		s.run(step.wait)
		if got := fmt.Sprint(s.nodes[0].election.Unresponsive(30 * time.Second)); got != step.want {
			t.Errorf("got %s, want %s", got, step.want)
		}
	}
	restart()
	if s.run(moment); len(s.nodes[0].election.Unresponsive(30*time.Second)) > 0 {
		t.Error("c is still unresponsive after its restart")
	}
}

func TestForcedLocationOutOfContactIsReplacedOnlyByAnOperator(t *testing.T) {
	for _, fitness := range []Fitness{Failed, Disabled} {
		s := settled(t, 1, 1, 0)
		s.eachView(func(v *View) { v.Forced = "a" })
		s.run(moment)
		s.isolate("a")
		s.run(stopTime)
		s.nodes[1].view.Forced, s.nodes[2].view.Forced = "", ""
		s.set(0, fitness, "b", "c")
		if s.expect(time.Minute, "a", "a"); !s.nodes[1].result.StillForced {
			t.Error("b does not say why it waits")
		}
		s.stop("b")()
		s.stop("c")()
		s.expect(time.Minute, "a", "a")
		s.stop("a")
		s.eachView(func(v *View) { v.Forced = "b" })
		s.expect(moment, "b", "b")
	}
}

func TestFirstChoiceSkipsBrokenBackends(t *testing.T) {
	for _, layout := range [][]int{{1, 1}, {1, 1, 0}, {2, 3, 0}} {
		s := newSim(t, 1, layout...)
		s.unready = "a"
		s.expect(moment, "b", "b")
	}
}

func TestMajorityFollowsAForcedLocationBeforeItHasTheOverride(t *testing.T) {
	for switches := range 3 { // each raises the majority's term
		s := settled(t, 1, 1, 1)
		s.isolate("c")
		s.overlaps = true
		s.force("c", s.nodes[2:])
		for _, fitness := range []Fitness{Fit, Disabled, Fit}[:switches+1] {
			s.set(0, fitness, "a", "b")
			s.run(time.Minute)
		}
		clear(s.cut)
		for range 2 * stopTime / tick {
			if s.run(tick); s.nodes[2].result.Location != "c" {
				t.Fatalf("after %d switches: c follows %+v", switches, s.nodes[2].result.Record)
			}
		}
		s.overlaps = false
		s.expect(time.Minute, "c", "c")
		s.set(0, Fit)
		s.nodes[2].view.Forced = ""
		s.expect(stopTime, "ca", "a")
	}
}

// force sets the activated location at some nodes, and lets it take effect.
func (s *sim) force(location routing.LocationName, nodes []*simNode) {
	for _, n := range nodes {
		n.view.Forced, n.view.ForcedAt, n.view.ForcedTerm = location, time.Time{}, 0
		if location != "" {
			n.view.ForcedAt = s.now.Add(s.skew)
			n.view.ForcedTerm = uint64(n.view.ForcedAt.UnixMilli())
		}
	}
	s.run(stopTime + moment)
}

func TestOldActivationYieldsToALaterOne(t *testing.T) {
	s := settled(t, 1, 1, 1)
	s.force("c", s.nodes)
	s.isolate("c")
	s.overlaps = true
	s.force("b", s.nodes[:2])
	s.force("", s.nodes[:2])
	clear(s.cut)
	s.run(stopTime)
	s.expect(time.Minute, "a", "a")
}

func TestWitnessLearnsThatAnActivationEndedWhileItWasStopped(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.force("a", s.nodes)
	restart := s.stop("c")
	s.force("", s.nodes)
	s.stop("a")
	s.set(0, Failed)
	restart()
	s.expect(time.Minute, "b", "b")
}

func TestOneForcedGatewayKeepsItsLocationActive(t *testing.T) {
	longtest.MarkUnlessRace(t)
	for seed := range uint64(20) {
		s := newSim(t, seed, 2, 1, 1)
		s.force("a", s.nodes)
		s.force("", s.nodes[1:])
		s.isolate("a")
		s.set(0, Failed, "b", "c")
		s.expect(2*stopTime, "a", "a")
	}
}

func TestConfirmedFailureWaitsAgainWhenTheMajorityReturns(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.isolate("a")
	s.isolate("b")
	s.run(stopTime)
	s.unready = "a"
	s.eachView(func(v *View) { v.Candidates[0].Fitness, v.Candidates[0].Confirmed = Failed, true })
	s.run(moment)
	clear(s.cut)
	s.expect(testDelay-time.Second, "a", "a")
}

func TestIsolatedWitnessDeposesNobody(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.switchover("b", false)
	s.run(moment)
	s.isolate("c")
	s.nodes[2].view.Candidates[0].Down = true
	if s.run(stopTime); s.nodes[2].result.Deposed != "" {
		t.Errorf("%q is deposed", s.nodes[2].result.Deposed)
	}
}
