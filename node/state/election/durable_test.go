package election

import (
	"fmt"
	"testing"
	"time"

	"meridian/routing"
)

func inEachProtectedLayout(t *testing.T, test func(*sim)) {
	for _, layout := range [][]int{{1, 1}, {2, 2}, {1, 1, 0}, {2, 3, 0}, {1, 1, 1, 0, 0}} {
		t.Run(fmt.Sprint(layout), func(t *testing.T) {
			s := settled(t, layout...)
			s.eachView(manualFailback)
			test(s)
		})
	}
}

// setDisks changes the disks of all nodes outside a location.
func (s *sim) setDisks(disk simDisk, except routing.LocationName) {
	for _, n := range s.nodes {
		if n.Location != except {
			n.disk = disk
		}
	}
}

// restartAllBut restarts the nodes outside a location at the same moment.
func (s *sim) restartAllBut(location routing.LocationName) {
	for _, n := range s.nodes {
		if n.Location != location {
			s.start(n)
		}
	}
	for _, m := range s.messages { // they would remind the nodes of what they knew
		m.status, m.call.Reply = m.from.status, nil
	}
}

// loseAWithBadDisks lets the other disks fail during the failover. It returns a function that brings a back.
func (s *sim) loseAWithBadDisks() (restore func()) {
	s.setDisks(failsLate, "a")
	restore = s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	if r := s.node("b0").result; !r.Unsaved.Has("b") || !r.NoMajority {
		s.t.Errorf("got %+v, want b in Unsaved", r)
	}
	return restore
}

func TestFailoverWaitsUntilItIsSaved(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		restore := s.loseAWithBadDisks()
		s.setDisks(good, "")
		s.expect(moment, "b", "b")
		s.set(0, Fit)
		s.restartAllBut("a")
		restore()
		s.expect(time.Minute, "b", "b")
	})
}

func TestFailoverThatWasNeverSavedDeposesNobody(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		restore := s.loseAWithBadDisks()
		s.set(0, Fit)
		s.restartAllBut("a")
		restore()
		s.expect(time.Minute, "a", "a")
	})
}

func TestActivationNeedsNoDisk(t *testing.T) {
	for _, chosen := range []routing.LocationName{"b", "a"} {
		inEachProtectedLayout(t, func(s *sim) {
			if restore := s.loseAWithBadDisks(); chosen == "a" {
				s.setDisks(bad, "")
				s.set(0, Fit)
				restore()
			}
			s.force(chosen, s.nodes)
			s.expect(moment, string(chosen), string(chosen))
			s.force("", s.nodes)
			s.expect(time.Minute, string(chosen), string(chosen))
		})
	}
}

func TestBadDisksAloneStopNothing(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		s.setDisks(bad, "")
		for _, n := range s.nodes {
			s.start(n)
			s.expect(moment, "a", "a")
		}
		s.restartAllBut("")
		s.expect(time.Minute, "a", "a")

		s.set(0, Disabled)
		s.expect(time.Minute, "a", "a")
		s.setDisks(good, "")
		s.expect(time.Minute, "ab", "b")
	})
}

func TestBadDisksOfTheActiveLocationPreventNoMove(t *testing.T) {
	for _, fitness := range []Fitness{Disabled, Failed} {
		inEachProtectedLayout(t, func(s *sim) {
			for _, n := range s.nodes {
				if n.Location == "a" {
					n.disk = bad
				}
			}
			s.set(0, fitness)
			s.expect(time.Minute, "ab", "b")
		})
	}
}

func TestPartitionWithBadDisksDeposesNobody(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		s.setDisks(bad, "a")
		s.isolate("a")
		s.set(0, Failed)
		if s.run(time.Minute); !s.node("b0").result.FailedDiskTest.Has("b") {
			s.t.Errorf("got %+v, want b in FailedDiskTest", s.node("b0").result)
		}
		clear(s.cut)
		s.set(0, Fit)
		s.expect(time.Minute, "a", "a")
	})
}

// The disk of a completes the majority, and its health status recovers later than its contact.
func TestReturningLocationIsNotDeposedWithItsOwnDisk(t *testing.T) {
	for fitness, want := range map[Fitness]string{Fit: "a", Failed: "b"} {
		s := settled(t, 1, 1, 0)
		s.eachView(manualFailback)
		s.node("c0").disk = bad
		s.isolate("a")
		s.set(0, Failed)
		s.run(time.Minute)
		clear(s.cut)
		s.run(s.node("a0").view.Delay - time.Second)
		s.set(0, fitness)
		if s.run(time.Minute); s.locations(s.open) != want {
			t.Errorf("%q is open, want %s", s.locations(s.open), want)
		}
	}
}

// If b1 could forget the failover, a would resume after hearing only from b1.
func TestTwoLocationsNeedEveryRunningStandbyNode(t *testing.T) {
	s := settled(t, 1, 2)
	s.eachView(manualFailback)
	s.node("b1").disk = bad
	s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	s.node("b1").election = nil
	s.expect(time.Minute, "b", "b")
}

func TestFirstStartWithBadDisks(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		for _, n := range s.nodes {
			n.saved, n.disk = nil, bad
		}
		s.restartAllBut("")
		s.expect(moment, "a", "a")
	})
}

func TestOnlyProtectedProfilesWaitForDisks(t *testing.T) {
	for name, change := range map[string]func(*View){
		"automatic failback": func(v *View) { v.ManualFailback = false },
		"no gateways in b":   func(v *View) { v.Candidates[1].Gateways = false },
	} {
		s := settled(t, 1, 1, 0)
		s.eachView(manualFailback)
		s.eachView(change)
		s.setDisks(bad, "")
		s.stop("a")
		s.set(0, Failed)
		s.run(time.Minute)
		if r := s.node("b0").result; r.Location != "b" || !r.Drained || r.NoMajority {
			t.Errorf("%s: got %+v, want b to be active", name, r)
		}
	}
}

// With automatic failback, nothing else keeps a witness from confirming b, forgetting that in a restart, and confirming a.
func TestMoveIsNotConfirmedDuringItsSave(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.node("c0").disk = slow
	s.stop("a")
	s.set(0, Failed)
	s.expect(time.Minute, "", "")
	s.node("c0").disk = bad
	s.expect(moment, "b", "b")
}

// TestReplacedLocationNeverServesAgain breaks disks, restarts nodes and cuts links at random.
func TestReplacedLocationNeverServesAgain(t *testing.T) {
	for _, layout := range [][]int{{1, 1, 0}, {2, 3, 0}, {1, 2, 0, 0, 0}} {
		for seed := range uint64(*seeds) {
			t.Run(fmt.Sprint(layout, seed), func(t *testing.T) {
				s := newSim(t, seed, layout...)
				s.eachView(manualFailback)
				s.expect(moment, "a", "a")
				replaced := false
				for range 25 {
					s.randomDiskOrOutage()
					for _, location := range s.run(time.Duration(s.rng.IntN(30)) * time.Second) {
						if replaced && location == 'a' {
							t.Fatal("a serves after b has")
						}
						replaced = replaced || location == 'b'
					}
				}
			})
		}
	}
}

// randomDiskOrOutage never makes b fail, so nothing may move the profile back to a.
func (s *sim) randomDiskOrOutage() {
	switch n := s.nodes[s.rng.IntN(len(s.nodes))]; s.rng.IntN(8) {
	case 0:
		n.disk = simDisk(s.rng.IntN(4))
	case 1:
		s.setDisks(simDisk(s.rng.IntN(4)), n.Location)
	case 2:
		s.stop("a")
		s.set(0, Failed)
	case 3:
		s.isolate(n.Location)
		if n.Location == "a" {
			s.set(0, Failed)
		}
	case 4:
		s.start(n)
	case 5:
		s.restartAllBut("a")
	default:
		clear(s.cut)
		s.set(0, Fit)
		for _, n := range s.nodes {
			if n.election == nil {
				s.start(n)
			}
		}
	}
}

func TestTwoLocationsNeedADiskWithoutTheStandbysVoter(t *testing.T) {
	s := settled(t, 1, 2)
	s.eachView(manualFailback)
	s.node("b0").election, s.node("b1").Voter, s.node("b1").disk = nil, false, bad
	s.run(time.Minute)
	s.set(0, Disabled)
	s.expect(time.Minute, "a", "a")
	s.node("b1").disk = good
	s.expect(time.Minute, "ab", "b")
}

func TestPauseIsNotDrainedUntilItIsSaved(t *testing.T) {
	inEachProtectedLayout(t, func(s *sim) {
		s.setDisks(failsLate, "a")
		s.switchover("b", true)
		if s.run(2 * stopTime); s.node("a0").result.Drained {
			s.t.Error("the operator may promote the database although the move is not saved")
		}
		s.setDisks(good, "")
		if s.run(moment); !s.node("a0").result.Drained {
			s.t.Error("not drained after the repair")
		}
	})
}
