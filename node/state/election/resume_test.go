package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// TestNoOverlapAfterAnActivation loses all locations but one, activates that, and lets the others return
// in any order while they cannot reach it.
func TestNoOverlapAfterAnActivation(t *testing.T) {
	longtest.MarkUnlessRace(t)
	layouts := [][]int{{1, 1, 0}, {1, 1, 1}, {2, 2, 0}, {1, 1, 1, 0, 0}}
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSim(t, seed, layouts[int(seed)%len(layouts)]...)
			s.run(20 * time.Second)
			candidate := s.rng.IntN(len(s.nodes[0].view.Candidates))
			left := s.nodes[0].view.Candidates[candidate].Location
			lost := slices.DeleteFunc(slices.Clone(s.nodes), func(n *simNode) bool { return n.Location == left })
			for _, n := range lost {
				s.set(candidate, Failed, n.Location)
				if s.isolate(n.Location); n.Location == "a" || s.rng.IntN(2) == 0 { // the operator stops the active one
					n.election = nil
				}
			}
			s.run(moment + time.Duration(s.rng.IntN(3)*s.rng.IntN(40))*time.Second)
			s.force(left, slices.DeleteFunc(slices.Clone(s.nodes), func(n *simNode) bool { return n.Location != left }))
			clear(s.cut)
			s.isolate(left)
			for _, i := range s.rng.Perm(len(lost)) {
				if lost[i].election == nil {
					s.start(lost[i])
				}
				s.run(time.Duration(s.rng.IntN(8)) * time.Second)
			}
			s.expect(3*stopTime, string(left), string(left))
			if r := lost[0].result; !r.NoMajority || !slices.Equal(r.Awaited, []string{string(left)}) {
				t.Errorf("got %+v, want it to wait for %s", r, left)
			}
			clear(s.cut)
			s.expect(3*stopTime, string(left), string(left))
			s.set(candidate, Fit)
			if s.force("", s.nodes); s.locations(s.open) != "a" {
				t.Errorf("%q is active without the override, want a", s.locations(s.open))
			}
		})
	}
}

func TestRollingRestartWhileTheStandbyIsLost(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("b")
	s.run(stopTime)
	for _, location := range []routing.LocationName{"a", "c", "a"} {
		restart := s.stop(location)
		s.run(maxRestart)
		restart()
		s.expect(moment, "a", "a")
	}
}

func TestStartAfterATotalOutage(t *testing.T) {
	s := settled(t, 1, 1, 0)
	restartWitness := s.stop("c")
	s.stop("a")()
	s.stop("b")()
	s.expect(moment, "a", "a") // a witness cannot have been activated

	s.stop("b")
	s.stop("a")()
	restartWitness()
	s.messages = nil
	s.expect(time.Minute, "", "")
	s.force("a", s.nodes)
	s.force("", s.nodes)
	s.expect(2*maxRestart, "a", "a")
}

func TestNodeThatMissedAnActivationDoesNotEndIt(t *testing.T) {
	for earlier := range 2 {
		s := settled(t, 1, 1, 0)
		for range earlier {
			s.force("a", s.nodes)
			s.force("", s.nodes)
		}
		s.isolate("b")
		s.force("a", s.nodes[:1])
		clear(s.cut)
		s.isolate("a")
		s.stop("c")()
		s.set(0, Failed, "b", "c")
		s.expect(time.Minute, "a", "a")
	}
}

func TestFailoverOutlastsABriefLossOfTheWitness(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("a")
	s.set(0, Failed)
	s.isolate("c")
	s.run(stopTime)
	clear(s.cut)
	s.expect(time.Minute, "b", "b")
}

func TestFirstChoiceWaitsForNobody(t *testing.T) {
	s := newSim(t, 1, 1, 1, 0)
	s.stop("b")
	s.expect(stopTime+moment, "a", "a")
}

func TestCandidateWithoutNodesIsNotAwaited(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(func(v *View) { v.Candidates = append(v.Candidates, Candidate{Location: "x", Fitness: Fit}) })
	for _, n := range s.nodes {
		s.start(n)
	}
	s.messages = nil
	s.expect(moment, "a", "a")
}

func TestActiveLocationThatKeptRunningResumes(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("b")
	restart := s.stop("c")
	s.expect(2*maxRestart, "a", "")
	restart()
	s.expect(moment, "a", "a")
}

func TestOverrideThatArrivesFirstDoesNotResumeTheOldLocation(t *testing.T) {
	for informed := range 2 {
		s := settled(t, 1, 1, 1)
		restartA, restartB := s.stop("a"), s.stop("b")
		s.isolate("c")
		s.force("c", s.nodes[2:])
		restartA()
		restartB()
		s.run(stopTime)
		s.nodes[informed].view.Forced = "c"
		s.expect(stopTime, "c", "c")
	}
}

func TestOperatorActivatesAStandbyOfAWaitingMajority(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("a")
	s.run(time.Second)
	s.stop("b")()
	s.stop("c")()
	s.messages = nil
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	s.force("b", s.nodes)
	s.force("", s.nodes)
	s.expect(time.Minute, "b", "b")
}

func TestNameServersFollowAnActivationBeforeTheyHaveTheOverride(t *testing.T) {
	for _, activated := range []routing.LocationName{"c", "x"} { // x has no nodes
		s := newSim(t, 1, 0, 0, 0)
		s.eachView(func(v *View) {
			v.Candidates = []Candidate{{Location: "a", Fitness: Fit}, {Location: activated, Fitness: Fit}}
		})
		s.run(moment)
		restartA, restartB := s.stop("a"), s.stop("b")
		s.force(activated, s.nodes[2:])
		restartA()
		s.run(moment)
		restartB()
		s.run(moment)
		for _, n := range s.nodes {
			if n.result.Location != activated || n.result.Term != s.nodes[2].view.ForcedTerm {
				t.Errorf("%s follows %+v, want %s without further changes", n.ID, n.result.Record, activated)
			}
		}
		if s.force("", s.nodes); s.nodes[2].result.Location != "a" {
			t.Errorf("got %+v without the override, want a", s.nodes[2].result.Record)
		}
	}
}

func TestNameServersWithoutAMajorityKeepTheLocation(t *testing.T) {
	s := newSim(t, 1, 0, 0, 0)
	s.eachView(func(v *View) {
		v.Candidates = []Candidate{{Location: "a", Fitness: Fit}, {Location: "b", Fitness: Fit}}
	})
	s.run(moment)
	s.stop("a")
	s.isolate("b")
	s.stop("b")()
	s.set(0, Failed, "b")
	for range 30 {
		if r := s.nodes[1].result; r.NoMajority || r.Location != "a" {
			t.Fatalf("got %+v, want a", r)
		}
		s.run(time.Second)
	}
}

func TestRebuiltNodeDoesNotVouchForAMajority(t *testing.T) {
	s := settled(t, 1, 1, 0)
	restartA, restartWitness := s.stop("a"), s.stop("c")
	s.isolate("b")
	s.force("b", s.nodes[1:2])
	rebuilt := s.nodes[2]
	rebuilt.saved, rebuilt.unknown = nil, "b"
	restartA()
	restartWitness()
	s.expect(stopTime+moment, "b", "b")
	rebuilt.unknown = ""
	s.expect(time.Minute, "b", "b")
}

func TestAddedLocationInterruptsNothing(t *testing.T) {
	for gateways := range 2 {
		s := newSim(t, 1, 1, 1, gateways)
		start := s.stop("c")
		s.nodes[0].unknown, s.nodes[1].unknown = "c", "c"
		s.expect(time.Minute, "a", "a")
		for _, n := range s.nodes {
			n.unknown = ""
			s.expect(tick, "a", "a")
			s.expect(stopTime, "a", "a")
		}
		start()
		s.expect(moment, "a", "a")
	}
}

func TestRestartWithTwoLocations(t *testing.T) {
	for name, test := range map[string]func(s *sim){
		"a deposed location returns while its successor is down": func(s *sim) {
			restartA := s.stop("a")
			s.set(0, Failed)
			s.expect(time.Minute, "b", "b")
			restartB := s.stop("b")
			s.set(0, Fit)
			s.messages = nil
			restartA()
			s.expect(time.Minute, "", "")
			s.stop("a")()
			s.expect(time.Minute, "", "")
			if r := s.nodes[0].result; !r.NoMajority || !slices.Equal(r.Awaited, []string{"b"}) {
				s.t.Errorf("got %+v, want it to wait for b", r)
			}
			restartB()
			s.expect(time.Minute, "b", "b")
		},
		"the standby was lost first": func(s *sim) {
			s.stop("b")
			s.run(stopTime)
			for range 2 {
				s.stop("a")()
				s.expect(stopTime, "a", "a")
			}
		},
		"the successor restarts": func(s *sim) {
			s.stop("a")
			s.set(0, Failed)
			s.run(time.Minute)
			s.stop("b")()
			s.expect(stopTime, "b", "b")
		},
		"an operator ends the wait": func(s *sim) {
			s.stop("b")
			s.stop("a")()
			s.messages = nil
			s.expect(time.Minute, "", "")
			s.force("a", s.nodes)
			s.force("", s.nodes)
			s.expect(time.Minute, "a", "a")
		},
		"a successor returns after an activation has ended": func(s *sim) {
			restartA := s.stop("a")
			s.set(0, Failed)
			s.expect(time.Minute, "b", "b")
			restartB := s.stop("b")
			s.set(0, Fit)
			s.messages = nil
			restartA()
			s.expect(time.Minute, "", "")
			s.force("a", s.nodes)
			s.force("", s.nodes)
			restartB()
			s.expect(time.Minute, "a", "a")
		},
		"the standby is forgotten, and its replacement is unreachable": func(s *sim) {
			s.stop("b")
			s.stop("a")()
			s.messages = nil
			s.expect(time.Minute, "", "")
			for _, unknown := range []routing.LocationName{"b", ""} {
				for _, n := range s.nodes {
					n.unknown = unknown
				}
				s.expect(time.Minute, "a", "a")
			}
		},
		"automatic failback does not wait": func(s *sim) {
			s.eachView(func(v *View) { v.ManualFailback = false })
			s.stop("b")
			s.stop("a")()
			s.messages = nil
			s.expect(stopTime, "a", "a")
		},
	} {
		for gateways := 1; gateways <= 3; gateways++ {
			t.Run(fmt.Sprint(name, "/", gateways), func(t *testing.T) {
				s := settled(t, gateways, gateways)
				s.eachView(manualFailback)
				test(s)
			})
		}
	}
}
