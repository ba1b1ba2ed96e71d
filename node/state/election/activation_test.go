package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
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

func dnsOnly(t *testing.T, seed uint64, locations int) *sim {
	s := newSim(t, seed, make([]int, locations)...)
	for _, n := range s.nodes {
		n.NameServer = true
	}
	s.eachView(func(v *View) {
		v.Candidates = []Candidate{{Location: "a", Fitness: Fit}, {Location: "b", Fitness: Fit}}
	})
	return s
}

// expectEverywhere requires that all nodes choose one location and keep it.
func (s *sim) expectEverywhere(want routing.LocationName) {
	s.t.Helper()
	s.run(stopTime)
	settled := s.nodes[0].result.Record
	s.run(stopTime)
	for _, n := range s.nodes {
		if r := n.result; r.Location != want || r.Term != settled.Term {
			s.t.Fatalf("%s has %+v, want %s in term %d", n.ID, r.Record, want, settled.Term)
		}
	}
}

// TestEndedActivationInAMinority isolates a location, activates a location there and ends that. Meanwhile the
// others move to b or stay at a, and any nodes may restart. The majority's choice must survive the reunion.
func TestEndedActivationInAMinority(t *testing.T) {
	longtest.Mark(t)
	layouts := [][]int{{1, 1, 0}, {2, 2, 0}, {1, 2, 1}, {1, 1, 1, 0, 0}, nil}
	for seed := range uint64(5 * *seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			layout := layouts[int(seed)%len(layouts)]
			s := dnsOnly(t, seed, 3)
			if layout != nil {
				s = newSim(t, seed, layout...)
			}
			s.overlaps, s.skew = true, time.Duration(s.rng.IntN(21)-10)*time.Second
			s.eachView(manualFailback)
			s.run(20 * time.Second)

			minority, want := s.pick("a", "c"), routing.LocationName("b")
			if minority == "c" {
				want = s.pick("a", "b")
			}
			activated, isolated := s.pick("a", "b", minority), s.in(minority)
			if s.nodes[0].view.index(activated) < 0 {
				activated = "a"
			}
			s.isolate(minority)
			steps := []func(){
				func() { s.moveMajority(minority, want) },
				func() { s.force(activated, isolated); s.force("", isolated) },
			}
			s.rng.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
			for _, step := range steps {
				s.run(stopTime)
				step()
			}
			s.start(s.nodes[s.rng.IntN(len(s.nodes))])
			s.run(stopTime)

			s.set(0, Fit)
			clear(s.cut)
			s.expectEverywhere(want)
			if r := s.nodes[0].result; minority == "a" && !r.Deposed.Has("a") {
				t.Errorf("got %+v, want a deposed", r.Record)
			}
		})
	}
}

func (s *sim) pick(among ...routing.LocationName) routing.LocationName {
	return among[s.rng.IntN(len(among))]
}

func (s *sim) in(location routing.LocationName) []*simNode {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *simNode) bool { return n.Location != location })
}

// moveMajority makes a location active outside the minority: by a failover if that is a, or by a switchover.
func (s *sim) moveMajority(minority, to routing.LocationName) {
	if minority != "a" {
		s.nodes[0].election.Switchover(testProfile, to, false)
	}
	for _, n := range s.nodes {
		if minority == "a" && n.Location != "a" {
			n.view.Candidates[0].Fitness = Failed
		}
	}
	s.run(3 * stopTime)
}

// TestLaterDecisionOutranksAnEndedActivation has no majority that could vouch for either side.
func TestLaterDecisionOutranksAnEndedActivation(t *testing.T) {
	for _, skew := range []time.Duration{-20 * time.Second, 0, 20 * time.Second} {
		for _, activationFirst := range []bool{true, false} {
			for _, s := range []*sim{newSim(t, 1, 1, 1), dnsOnly(t, 1, 2)} {
				s.overlaps, s.skew = true, skew
				s.eachView(manualFailback)
				s.run(20 * time.Second)
				s.isolate("a")
				steps := []func(){
					func() { s.force("a", s.in("a")); s.force("", s.in("a")) },
					func() { s.moveMajority("a", "b") },
				}
				want, wantDeposed := routing.LocationName("b"), Locations("a")
				if !activationFirst {
					slices.Reverse(steps)
					want, wantDeposed = "a", "b"
				}
				steps[0]()
				if steps[1](); !activationFirst {
					steps[1]() // a repeated activation still has not seen the failover
				}
				s.set(0, Fit)
				s.stop("a")()
				s.stop("b")()
				s.messages = nil
				clear(s.cut)
				if s.expectEverywhere(want); s.nodes[0].result.Deposed != wantDeposed {
					t.Errorf("skew %v: got %+v, want %s deposed", skew, s.nodes[0].result.Record, wantDeposed)
				}
			}
		}
	}
}

// TestActivationSurvivesAMajorityThatRestartsWithoutGateways lets the lost locations meet each other first.
func TestActivationSurvivesAMajorityThatRestartsWithoutGateways(t *testing.T) {
	s := dnsOnly(t, 1, 3)
	s.eachView(manualFailback)
	s.run(20 * time.Second)
	restartA, restartC := s.stop("a"), s.stop("c")
	s.in("b")[0].view.Candidates[0].Down = true
	s.force("b", s.in("b"))
	s.force("", s.in("b"))
	s.isolate("b")
	restartA()
	restartC()
	s.run(time.Minute)
	clear(s.cut)
	s.expectEverywhere("b")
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

// TestActivationDuringAnUpgrade activates each location while the other side of a partition fails over.
func TestActivationDuringAnUpgrade(t *testing.T) {
	for legacy := range 3 {
		for _, activated := range []routing.LocationName{"a", "b"} {
			s := newSim(t, 1, 1, 1, 0)
			s.nodes[legacy].Legacy = true
			s.eachView(manualFailback)
			s.run(20 * time.Second)
			s.overlaps = true
			s.isolate("a")
			s.force(activated, s.in(activated))
			s.moveMajority("a", "b")
			s.set(0, Fit)
			clear(s.cut)
			s.expectEverywhere(activated)
			s.overlaps, s.nodes[legacy].Legacy = false, false
			s.start(s.nodes[legacy])
			s.force("", s.nodes)
			s.expect(time.Minute, string(activated), string(activated))
		}
	}
}
