package election

import (
	"fmt"
	"testing"
	"time"

	"meridian/routing"
)

// TestLatestActivationWins activates a after a restart while b is lost, and lets b return when that has ended.
func TestLatestActivationWins(t *testing.T) {
	for _, witness := range []string{"none", "starts before", "starts after"} {
		for _, wasActive := range []bool{false, true} {
			t.Run(fmt.Sprint(witness, ", b was active: ", wasActive), func(t *testing.T) {
				layout := []int{1, 1, 0}
				if witness == "none" {
					layout = layout[:2]
				}
				s := settled(t, layout...)
				s.eachView(manualFailback)
				restartA, restartWitness := s.stop("a"), s.stop("c")
				wantDeposed := Locations("")
				if wasActive {
					wantDeposed = "b"
					s.force("b", s.nodes[1:2])
					s.expect(time.Minute, "b", "b")
				}
				restartB := s.stop("b")
				s.messages = nil
				if restartA(); witness == "starts before" {
					restartWitness()
				}
				s.expect(time.Minute, "", "")
				if s.force("a", s.nodes); witness == "starts after" {
					restartWitness()
				}
				s.expect(time.Minute, "a", "a")
				s.force("", s.nodes)
				restartB()
				s.expect(time.Minute, "a", "a")
				if got := s.nodes[0].result.Deposed; got != wantDeposed {
					t.Errorf("%q is deposed, want %q", got, wantDeposed)
				}
			})
		}
	}
}

func TestActivationOfTheStandbyOutranksAnEarlierOne(t *testing.T) {
	s := settled(t, 1, 1)
	s.eachView(manualFailback)
	restartB := s.stop("b")
	s.stop("a")()
	s.messages = nil
	s.expect(time.Minute, "", "")
	s.force("a", s.nodes)
	s.force("", s.nodes)
	restartA := s.stop("a")
	s.messages = nil
	restartB()
	s.force("b", s.nodes)
	s.force("", s.nodes)
	restartA()
	s.expect(time.Minute, "b", "b")
}

func TestNodeThatStartsDuringAnActivationDeposesNobody(t *testing.T) {
	s := settled(t, 2, 1)
	s.eachView(manualFailback)
	s.nodes[1].election = nil
	s.force("a", s.nodes)
	s.start(s.nodes[1])
	s.expect(stopTime, "a", "a")
	s.force("", s.nodes)
	s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "b", "b")
}

func TestOutdatedOverrideDoesNotUndoAFailover(t *testing.T) {
	s := newSim(t, 1, 0, 0, 0)
	s.eachView(func(v *View) {
		manualFailback(v)
		v.Candidates = []Candidate{{Location: "a", Fitness: Fit}, {Location: "b", Fitness: Fit}}
	})
	s.run(20 * time.Second)
	s.force("a", s.nodes)
	restartA := s.stop("a")
	s.force("", s.nodes[1:])
	s.set(0, Failed)
	s.run(time.Minute)
	if r := s.nodes[1].result; r.Location != "b" || r.Deposed != "a" {
		t.Fatalf("before the restart: got %+v, want b with a deposed", r.Record)
	}
	s.isolate("a")
	restartA()
	s.run(moment)
	s.set(0, Fit)
	s.force("", s.nodes) // the override is gone before the statuses meet
	clear(s.cut)
	s.run(time.Minute)
	if r := s.nodes[1].result; r.Location != "b" || r.Deposed != "a" {
		t.Errorf("got %+v, want b with a deposed", r.Record)
	}
}

func TestOverlookedLocationIsDeposedOnlyOnce(t *testing.T) {
	s := settled(t, 1, 2)
	s.eachView(manualFailback)
	restartA := s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "b", "b")
	s.stop("b")
	s.set(0, Fit)
	s.messages = nil
	restartA()
	s.run(time.Minute)
	s.force("a", s.nodes)
	s.start(s.nodes[1])
	s.run(time.Minute)
	s.force("", s.nodes)
	s.nodes[0].election.Release(testProfile, "b", false)
	s.run(time.Minute)
	s.start(s.nodes[2])
	s.run(time.Minute)
	if r := s.nodes[0].result; r.Deposed != "" {
		t.Errorf("got %+v, want no deposed location", r.Record)
	}
	s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "b", "b")
}

func TestActivationInAPartitionOutranksTheOtherSide(t *testing.T) {
	s := settled(t, 1, 1)
	s.overlaps = true
	s.eachView(manualFailback)
	s.isolate("a")
	s.set(0, Failed, "b")
	s.run(time.Minute)
	restartB := s.stop("b")
	s.force("a", s.nodes[:1])
	s.force("", s.nodes)
	s.set(0, Fit)
	clear(s.cut)
	restartB()
	s.expect(time.Minute, "a", "a")
}

func TestActivationAtAnIsolatedWitnessDoesNotUndoASwitchover(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.isolate("c")
	s.stop("c")()
	s.run(stopTime)
	s.force("a", s.nodes[2:])
	s.force("", s.nodes)
	s.nodes[0].election.Switchover(testProfile, "b", false)
	s.expect(time.Minute, "ab", "b")
	clear(s.cut)
	s.expect(time.Minute, "b", "b")
}

// TestRecordThatArrivesBeforeItsOverride passes an activation through a node that does not have the override yet.
func TestRecordThatArrivesBeforeItsOverride(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	s.cut[[2]routing.LocationName{"a", "b"}], s.cut[[2]routing.LocationName{"b", "a"}] = true, true
	s.isolate("b")
	s.overlaps = true
	s.force("b", s.in("b"))
	s.cut[[2]routing.LocationName{"c", "b"}], s.cut[[2]routing.LocationName{"b", "c"}] = false, false
	s.run(stopTime)
	clear(s.cut)
	s.expectEverywhere("b")
	if r := s.nodes[0].result; r.Term != s.nodes[1].view.ForcedTerm {
		t.Errorf("got %+v, want the Record of the activation", r.Record)
	}
}
