package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

// These tests end an activation before the locations that missed it return.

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

// a and b are stopped, c is activated. They return before they reach c, with a's database fenced.
func TestFailoverOfReturningNameServersYieldsToAnActivation(t *testing.T) {
	s := dnsOnly(t, 1, 3)
	s.eachView(func(v *View) {
		manualFailback(v)
		v.Candidates = append(v.Candidates, Candidate{Location: "c", Fitness: Fit})
	})
	s.run(20 * time.Second)
	restartA, restartB := s.stop("a"), s.stop("b")
	s.set(0, Failed)
	s.eachView(func(v *View) { v.Candidates[0].Down = true })
	s.run(2 * time.Minute)
	s.force("c", s.in("c"))
	s.force("", s.in("c"))
	s.isolate("c")
	restartA()
	restartB()
	s.run(30 * time.Second)
	clear(s.cut)
	s.expectEverywhere("c")
}

// The witness is down during a release and a second activation of the same location.
func TestRepeatedActivationKeepsARelease(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	restartA := s.stop("a")
	s.run(stopTime)
	s.force("b", s.nodes)
	restartA()
	s.run(stopTime)
	s.force("", s.nodes)
	if s.nodes[1].result.Deposed != "a" {
		t.Fatal("a is not deposed after the activation")
	}
	restartC := s.stop("c")
	s.nodes[1].election.Release(testProfile, "a", false)
	s.run(stopTime)
	s.force("b", s.nodes)
	s.force("", s.nodes)
	if d := s.nodes[1].result.Deposed; d != "" {
		t.Fatalf("before the witness returns: %q is deposed", d)
	}
	restartC()
	s.run(stopTime)
	if d := s.nodes[1].result.Deposed; d != "" {
		t.Errorf("%q is deposed again", d)
	}
}

// All links fail, so nobody serves. b is activated, that ends, and all links return together.
func TestMajorityThatDidNotServeYieldsToAnActivation(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSim(t, seed, 1, 1, 0)
			s.eachView(manualFailback)
			s.run(20 * time.Second)
			s.overlaps = true
			s.isolate("a")
			s.isolate("c")
			s.run(time.Minute)
			s.force("b", s.in("b"))
			s.expect(time.Minute, "b", "b")
			s.force("", s.in("b"))
			clear(s.cut)
			s.expectEverywhere("b")
		})
	}
}

// a's machine is suspended and the witness is stopped. Only a returns.
func TestSuspendedNodeYieldsToAnActivation(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	a := s.nodes[0].election
	s.stop("a")
	s.stop("c")
	s.run(2 * time.Minute)
	s.force("b", s.in("b"))
	s.force("", s.in("b"))
	s.nodes[0].election = a
	a.Receive(s.now, "b0", s.nodes[1].status)
	s.run(stopTime)
	if r := s.nodes[1].result; r.Location != "b" {
		t.Errorf("got %+v, want b", r.Record)
	}
}

// b1 was lost with a and c, and they all return while b0 reboots.
func TestActivationSurvivesASiblingThatReturnsFirst(t *testing.T) {
	s := settled(t, 1, 2, 0)
	s.eachView(manualFailback)
	restartA, restartC := s.stop("a"), s.stop("c")
	s.node("b1").election = nil
	s.run(2 * time.Minute)
	s.force("b", s.nodes[1:2])
	s.force("", s.nodes[1:2])
	s.node("b0").election = nil
	s.messages = nil
	restartA()
	restartC()
	s.start(s.node("b1"))
	s.run(moment)
	s.start(s.node("b0"))
	s.expectEverywhere("b")
}

// a and c are rebuilt, and meet each other before b.
func TestRebuiltMajorityYieldsToAnActivation(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(manualFailback)
	restartA, restartC := s.stop("a"), s.stop("c")
	s.run(2 * time.Minute)
	s.force("b", s.in("b"))
	s.force("", s.in("b"))
	s.node("a0").saved, s.node("c0").saved = nil, nil
	s.isolate("b")
	restartA()
	restartC()
	s.run(time.Minute)
	clear(s.cut)
	s.expectEverywhere("b")
}

// An isolated name server sends clients to b, so b must be deposed when that activation loses.
func TestOverruledActivationIsDeposed(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := dnsOnly(t, seed, 3)
			if seed%2 == 1 {
				s = newSim(t, seed, 1, 1, 0)
			}
			s.eachView(manualFailback)
			s.run(23 * time.Second)
			s.isolate("c")
			s.run(stopTime)
			s.force("b", s.in("c"))
			s.force("", s.in("c"))
			clear(s.cut)
			s.run(stopTime)
			if r := s.nodes[0].result; r.Location != "a" || r.Deposed != "b" {
				t.Errorf("got %+v, want a with b deposed", r.Record)
			}
		})
	}
}

// Both locations stop. a restarts and is activated because b is lost. b returns before its link to a does.
func TestReturningStandbyYieldsToAnActivation(t *testing.T) {
	s := settled(t, 1, 1)
	s.eachView(manualFailback)
	s.overlaps = true
	restartA, restartB := s.stop("a"), s.stop("b")
	s.messages = nil
	s.run(2 * time.Minute)
	restartA()
	s.run(stopTime)
	s.force("a", s.nodes[:1])
	s.force("", s.nodes[:1])
	s.expect(time.Minute, "a", "a")
	s.isolate("b")
	restartB()
	s.set(0, Failed, "b")
	s.run(30 * time.Second)
	s.set(0, Fit)
	clear(s.cut)
	s.run(2 * stopTime)
	if r := s.nodes[0].result; r.Location != "a" || s.locations(s.open) != "a" {
		t.Errorf("got %+v, want a", r.Record)
	}
}

// a and b are lost, and c is promoted and activated. They return before they reach c, and elect b's database.
func TestReturningPrimaryYieldsToAnActivation(t *testing.T) {
	s := newSim(t, 1, 1, 1, 1)
	s.eachView(func(v *View) { v.FollowsPrimary = true })
	s.overlaps, s.nodes[0].primary = true, "a"
	s.run(20 * time.Second)
	restartA, restartB := s.stop("a"), s.stop("b")
	s.run(2 * time.Minute)
	s.force("c", s.nodes[2:]) // before its check passes
	s.nodes[2].primary = "c"
	s.force("", s.nodes[2:])
	s.isolate("c")
	s.nodes[0].primary, s.nodes[1].primary = "", "b"
	restartA()
	restartB()
	s.run(30 * time.Second)
	clear(s.cut)
	s.run(2 * stopTime)
	if r := s.nodes[2].result; r.Location != "c" || s.locations(s.open) != "c" {
		t.Errorf("got %+v, want c", r.Record)
	}
}

func TestEndedActivationInHalfOfFourLocations(t *testing.T) {
	for _, lost := range []bool{true, false} {
		s := settled(t, 1, 1, 1, 1)
		s.eachView(manualFailback)
		s.overlaps = true
		s.nodes[2].side, s.nodes[3].side = 1, 1
		want := "a"
		if lost {
			want, s.nodes[0].election, s.nodes[1].election = "c", nil, nil
		}
		s.run(time.Minute)
		s.force("c", s.nodes[2:])
		s.force("", s.nodes[2:])
		if lost {
			s.start(s.nodes[0])
			s.start(s.nodes[1])
		}
		s.run(30 * time.Second)
		s.nodes[2].side, s.nodes[3].side = 0, 0
		s.run(2 * stopTime)
		sequence := s.nodes[0].status.Sequence
		s.run(stopTime)
		if got := s.locations(s.open); got != want || sequence != s.nodes[0].status.Sequence {
			t.Errorf("lost %v: got %q, want %q and a stable status", lost, got, want)
		}
	}
}

func TestHealedLocationIsNotDrainedWhileBusy(t *testing.T) {
	s := settled(t, 1, 1)
	s.isolate("a")
	s.nodes[1].election.Switchover(testProfile, "b", true)
	s.run(12 * time.Second)
	clear(s.cut)
	var early time.Duration
	for range 200 {
		if s.run(tick); s.nodes[1].result.Drained && s.busy(s.nodes[0]) {
			early += tick
		}
	}
	if early > 0 || !s.nodes[1].result.Drained {
		t.Errorf("b reports that a is drained %v too early", early)
	}
}
