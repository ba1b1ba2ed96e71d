package election

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"meridian/routing"
)

func inEachProtectedLayout(t *testing.T, test func(*sim)) {
	for _, layout := range [][]int{{1, 1}, {2, 2}, {1, 1, 0}, {2, 3, 0}, {1, 1, 1, 0, 0}} {
		t.Run(fmt.Sprint(layout), func(t *testing.T) {
			s := settled(t, layout...)
			s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
			test(s)
		})
	}
}

// breakDisks returns a function that restarts the matching nodes with the state that they have now.
func (s *sim) breakDisks(matches func(*simNode) bool) (restart func()) {
	saved := map[*simNode]map[routing.ProfileName]Saved{}
	for _, n := range s.nodes {
		if matches(n) {
			saved[n] = maps.Clone(n.saved)
		}
	}
	return func() {
		for _, n := range s.nodes {
			if saved[n] != nil {
				n.saved, n.outdated = saved[n], true
				s.start(n)
			}
		}
		for _, m := range s.messages { // they would remind the nodes of what they knew
			m.status, m.call.Reply = m.from.status, nil
		}
	}
}

func outsideA(n *simNode) bool { return n.Location != "a" }

// failOverAndForget loses a, lets b take over, and restarts the other nodes without their record of that.
func (s *sim) failOverAndForget(lose func() (restore func())) {
	forget, restore := s.breakDisks(outsideA), lose()
	s.set(0, Failed)
	if s.run(time.Minute); s.locations(s.open) != "b" {
		s.t.Fatal("b has not taken over")
	}
	s.set(0, Fit)
	forget()
	s.run(time.Duration(s.rng.IntN(5)) * time.Second)
	for _, n := range s.nodes { // the disks work again, and the doubt outlasts another restart
		if outsideA(n) {
			s.start(n)
		}
	}
	restore()
}

func TestForgottenFailoverWaitsForAnOperator(t *testing.T) {
	for _, chosen := range []routing.LocationName{"a", "b"} {
		inEachProtectedLayout(t, func(s *sim) {
			s.failOverAndForget(func() func() { return s.stop("a") })
			s.expect(time.Minute, "", "")
			for _, n := range s.nodes {
				if r := n.result; !r.Uncertain || !r.NoMajority {
					s.t.Errorf("%s: got %+v, want it to report the doubt", n.ID, r)
				}
			}
			s.force(chosen, s.nodes)
			s.force("", s.nodes)
			s.expect(time.Minute, string(chosen), string(chosen))
			if n := s.nodes[0]; len(n.result.Deposed.List()) != len(n.view.Candidates)-1 {
				s.t.Errorf("got %q deposed, want all but %s", n.result.Deposed, chosen)
			}
			for _, n := range s.nodes {
				s.start(n)
			}
			s.expect(time.Minute, string(chosen), string(chosen))
		})
	}
}

func TestLocationThatWasCutOffDoesNotResumeAfterAForgottenFailover(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		if !s.nodes[0].result.ByMajority {
			return // both are active in a partition
		}
		s.failOverAndForget(func() func() {
			s.isolate("a")
			return func() { clear(s.cut) }
		})
		s.expect(time.Minute, "", "")
	})
}

func TestBadDisksAloneStopNothing(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		for _, restarted := range s.nodes {
			s.breakDisks(func(n *simNode) bool { return n == restarted })()
			s.expect(moment, "a", "a")
		}
		s.breakDisks(outsideA)()
		s.expect(time.Minute, "a", "a")
	})
}

// The disks accept no marker, and are then repaired or replaced. Only the active location has saved the problem.
func TestFailoverOnDisksThatFailCompletely(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		inEachProtectedLayout(t, func(s *sim) {
			for _, n := range s.nodes {
				n.election.SetDiskFails(outsideA(n))
			}
			s.expect(moment, "a", "a")
			s.stop("a")() // nobody else has restarted
			s.expect(moment, "a", "a")

			restore, old := s.stop("a"), map[*simNode]map[routing.ProfileName]Saved{}
			for _, n := range s.nodes {
				old[n] = map[routing.ProfileName]Saved{testProfile: {Record: n.saved[testProfile].Record}}
			}
			s.set(0, Failed)
			s.expect(time.Minute, "b", "b")
			s.set(0, Fit)
			for _, n := range s.nodes {
				if outsideA(n) {
					if n.election, n.saved = nil, old[n]; replaced {
						n.saved = nil
					}
				}
			}
			s.run(moment)
			restore()
			for _, n := range s.nodes {
				if outsideA(n) {
					s.start(n)
				}
			}
			s.expect(time.Minute, "", "")
			s.force("b", s.nodes)
			s.force("", s.nodes)
			s.expect(moment, "b", "b")
		})
	}
}

func TestFirstStartWithBadDisks(t *testing.T) {
	for _, layout := range [][]int{{1, 1}, {2, 2}, {1, 1, 0}, {2, 3, 0}} {
		s := newSim(t, 1, layout...)
		s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
		for _, n := range s.nodes {
			n.saved, n.outdated = nil, true
			s.start(n)
			n.election.SetDiskFails(true)
		}
		s.expect(moment, "a", "a")
	}
}

func TestDiskThatStallsAfterARestartStopsNothing(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		restore := s.stop("a")
		s.stop("b")()
		s.node("b0").election.SetDiskFails(true)
		s.run(2 * time.Second)
		restore()
		s.expect(moment, "a", "a")
	})
}

func TestRestartWithABadDiskWhileTheWitnessIsLost(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
	s.stop("c")
	s.run(time.Minute)
	restart := s.breakDisks(func(n *simNode) bool { return n.Location == "b" })
	s.stop("b")
	s.run(2 * stopTime)
	restart()
	s.expect(moment, "a", "a")
}

func TestBadDisksDoNotStopALocationWithoutGateways(t *testing.T) {
	s := settled(t, 1, 1)
	s.eachView(func(v *View) { v.Protective, v.ManualFailback, v.Candidates[0].Gateways = true, true, false })
	s.breakDisks(func(*simNode) bool { return true })()
	if s.run(time.Minute); s.nodes[0].result.NoMajority || s.nodes[1].result.NoMajority {
		t.Errorf("got %+v, want DNS to answer", s.nodes[0].result)
	}
}

func TestNodeThatMissedAForgottenFailoverIsNotTrusted(t *testing.T) {
	s := settled(t, 1, 2)
	s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
	s.node("b1").election = nil
	forget, restore := s.breakDisks(func(n *simNode) bool { return n.ID == "b0" }), s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "b", "b")
	s.set(0, Fit)
	forget()
	s.start(s.node("b1"))
	restore()
	s.expect(time.Minute, "", "")
}

func TestStandbyThatRemembersRulesOutAFailover(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
	s.stop("b")()
	s.breakDisks(func(n *simNode) bool { return n.Location != "b" })()
	s.expect(time.Minute, "a", "a")
}

func TestOneGoodDiskKeepsAFailover(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.eachView(func(v *View) { v.Protective, v.ManualFailback = true, true })
	forget, restore := s.breakDisks(func(n *simNode) bool { return n.Location == "b" }), s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "b", "b")
	s.set(0, Fit)
	restartWitness := s.stop("c")
	s.run(stopTime)
	forget()
	restore()
	s.expect(time.Minute, "", "")
	restartWitness()
	s.expect(time.Minute, "b", "b")
}
