package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/routing"
)

// TestNoOverlapAfterAnActivation loses all locations but one, activates that, and lets the others return
// in any order while they cannot reach it.
func TestNoOverlapAfterAnActivation(t *testing.T) {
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
				if s.isolate(n.Location); s.rng.IntN(2) == 0 {
					n.election = nil
				}
			}
			s.run(maxInterruption + testDelay)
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
	for _, location := range []routing.LocationName{"a", "c", "a"} {
		restart := s.stop(location)
		s.run(maxInterruption)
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
	s.expect(2*maxInterruption, "a", "a")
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
