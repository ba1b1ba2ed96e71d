package election

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

func TestEitherNodeOfEachLocationIsEnough(t *testing.T) {
	longtest.Mark(t)
	for _, layout := range [][]int{{2, 2, 0}, {2, 2, 2}} {
		for stopped := range 2 {
			s := settled(t, layout...)
			for i := stopped; i < len(s.nodes); i += 2 {
				if s.nodes[i].Gateway {
					s.nodes[i].election = nil
				}
			}
			for range 20 {
				s.expect(time.Second, "a", "a")
			}
		}
	}
}

func TestFailoverAfterEitherNodeOfTheStandbyWasLost(t *testing.T) {
	for _, lost := range []NodeID{"b0", "b1"} {
		s := settled(t, 1, 2, 0)
		s.node(lost).election = nil
		s.expect(2*Lease, "a", "a")
		s.stop("a")
		s.set(0, Failed)
		s.expect(2*stopTime, "b", "b")
	}
}

// split starts a partition in which each side wants a location of its own.
func (s *sim) split(side func(*simNode) int) {
	for _, n := range s.nodes {
		n.side = side(n)
		n.view.Candidates[n.side].Fitness, n.view.Candidates[1-n.side].Fitness = Fit, Disabled
	}
}

// TestNoOverlapWhileVotersChange adds and removes nodes. Each node learns of that at its own
// time, and partitions interrupt the changes at any point.
func TestNoOverlapWhileVotersChange(t *testing.T) {
	longtest.Mark(t)
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSim(t, seed, 1+int(seed%2), 1, 0)
			s.run(2 * moment)
			for round := range 5 {
				s.run(time.Duration(s.rng.IntN(3000)) * time.Millisecond)
				s.changeVoters(round, s.nodes[s.rng.IntN(3)], func(*simNode) bool { return s.rng.IntN(2) == 0 })
				s.run(time.Duration(s.rng.IntN(2)*s.rng.IntN(1500)) * time.Millisecond)
				for range 2 {
					s.split(func(*simNode) int { return s.rng.IntN(2) })
					s.run(Lease + time.Duration(s.rng.IntN(12000))*time.Millisecond)
				}
				s.split(func(n *simNode) int { n.unseen = nil; return 0 })
				s.run(moment)
			}
			if s.run(stopTime); s.locations(s.open) != "a" || len(s.nodes[0].status.Electorates) != 1 {
				t.Errorf("%q is active with the voters %v, want a", s.locations(s.open), s.nodes[0].status.Electorates)
			}
		})
	}
}

// TestPartitionBetweenOldAndNewVoters separates a quorum of the old voters from one of the new.
func TestPartitionBetweenOldAndNewVoters(t *testing.T) {
	longtest.Mark(t)
	for after := time.Duration(0); after < 2*time.Second; after += 200 * time.Millisecond {
		s := settled(t, 1, 1, 0)
		s.changeVoters(0, s.node("b0"), func(n *simNode) bool { return n.ID == "a0" })
		s.run(after)
		s.split(func(n *simNode) int {
			if n.ID == "a0" || n.ID == "b0" {
				return 0
			}
			return 1
		})
		s.run(2 * stopTime)
	}
}

// changeVoters replaces the nodes that it has added before with two others, which only some nodes know of.
func (s *sim) changeVoters(round int, like *simNode, unaware func(*simNode) bool) {
	s.nodes = slices.DeleteFunc(s.nodes, func(n *simNode) bool { return n.ID[0] == 'x' })
	s.messages = slices.DeleteFunc(s.messages, func(m *message) bool { return m.call.To[0] == 'x' || m.from.ID[0] == 'x' })
	unseen := map[NodeID]bool{}
	for _, n := range s.nodes {
		if unaware(n) {
			n.unseen = unseen
		}
	}
	for i := range 2 {
		n := &simNode{Member: like.Member, view: like.view}
		n.ID, n.view.Candidates = NodeID(fmt.Sprint("x", round, i)), slices.Clone(n.view.Candidates)
		s.nodes, unseen[n.ID] = append(s.nodes, n), true
		s.start(n)
	}
}

func TestForgettingLostLocationsRestoresTheMajority(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.stop("b")
	s.stop("c")
	s.expect(2*stopTime, "a", "")
	s.nodes, s.messages = s.nodes[:1], nil
	s.expect(moment, "a", "a")
}

func TestUnknownVoterIsNotTakenForRemoved(t *testing.T) {
	s := settled(t, 1, 1, 0)
	s.nodes[0].unknown = "c"
	s.start(s.nodes[0])
	s.run(moment)
	s.isolate("a")
	s.set(0, Failed, "b", "c")
	s.expect(time.Minute, "ab", "b")
}

func TestFailoverIfSiblingsCannotReachEachOther(t *testing.T) {
	s := newSim(t, 1, 2, 2, 0)
	s.noHairpin = true
	s.expect(stopTime, "a", "a")
	s.stop("a")
	s.set(0, Failed)
	s.expect(2*stopTime, "b", "b")
}

// TestLacksWitness tries every combination of roles in three locations.
func TestLacksWitness(t *testing.T) {
	const gateway, voter, combinations = 1, 2, 4
	for n := range combinations * combinations * combinations {
		var members []Member
		voters, involved, rest := 0, 0, n
		for _, location := range []routing.LocationName{"a", "b", "c"} {
			roles := rest % combinations
			rest /= combinations
			m := Member{ID: NodeID(location), Location: location, Gateway: roles&gateway != 0, Voter: roles&voter != 0}
			members = append(members, m)
			voters += roles / voter
			involved += min(roles, 1)
		}
		for _, self := range members {
			e := New(self, time.Unix(1000, 0), nil, nil)
			e.members = members
			e.voters = e.votersByLocation()
			e.updateQuorum()
			if got, want := e.LacksWitness(), voters < 3 && involved > 1; got != want {
				t.Errorf("%s of %+v: got %t, want %t", self.ID, members, got, want)
			}
		}
	}
}
