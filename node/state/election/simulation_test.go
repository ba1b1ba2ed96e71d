package election

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/testing/longtest"
	"meridian/routing"
)

const (
	testProfile = "www"
	tick        = 50 * time.Millisecond
	callTimeout = 1500 * time.Millisecond
	testDelay   = 10 * time.Second
)

var seeds = flag.Int("seeds", 6, "number of seeds for each layout in the generated tests")

// simNode is a node with a gateway whose requests never end unless they are aborted.
type simNode struct {
	Member
	election *Election // nil while it is stopped
	saved    map[routing.ProfileName]Saved
	status   *Status
	result   Result
	view     View
	lastOpen time.Time
	nextCall map[NodeID]time.Time

	disk simDisk

	primary    Locations
	checkFails bool
	side       int             // of a partition
	unseen     map[NodeID]bool // nodes that are not in its registry
	lastPublic time.Time
	unknown    routing.LocationName // it has not learned of this location's nodes
}

// simDisk is the state of a node's disk.
type simDisk int

const (
	good      simDisk = iota
	bad               // every save fails or hangs
	failsLate         // it passes the test, but cannot save another Record
	slow              // the current save has not ended yet
)

// message is a call or its reply on the way.
type message struct {
	call     Call
	from     *simNode
	caller   *Election
	status   *Status
	due      time.Time
	returned bool
}

// sim runs nodes on a network with random delays, in which links can be cut in one direction.
type sim struct {
	t         *testing.T
	rng       *rand.Rand
	now       time.Time
	nodes     []*simNode
	messages  []*message
	cut       map[[2]routing.LocationName]bool
	blocked   map[[2]routing.LocationName]bool // calls in this direction fail, but replies pass
	dark      routing.LocationName             // it gets no traffic either
	unready   routing.LocationName             // it has no backend that works
	leaving   routing.LocationName             // its nodes are shutting down
	noHairpin bool                             // the nodes of a location cannot reach each other
	skew      time.Duration                    // of the clock that dates activations
	overlaps  bool                             // several locations may serve at once
}

// newSim starts the given numbers of gateways in locations a, b and so on. 0 stands for a witness.
func newSim(t *testing.T, seed uint64, gateways ...int) *sim {
	s := &sim{t: t, rng: rand.New(rand.NewPCG(seed, 2)), now: time.Unix(1e9, 0), cut: map[[2]routing.LocationName]bool{}}
	s.blocked = map[[2]routing.LocationName]bool{}
	v := View{Delay: testDelay}
	for i, count := range gateways {
		location := routing.LocationName(rune('a' + i))
		if count > 0 {
			v.Candidates = append(v.Candidates, Candidate{Location: location, Fitness: Fit, Gateways: true})
		}
		for n := range max(count, 1) {
			m := Member{ID: NodeID(fmt.Sprint(location, n)), Location: location, Gateway: count > 0, Voter: true}
			s.nodes = append(s.nodes, &simNode{Member: m})
		}
	}
	for _, n := range s.nodes {
		n.view, n.view.Candidates = v, slices.Clone(v.Candidates)
		s.start(n)
	}
	return s
}

func (s *sim) start(n *simNode) {
	var electorates []Electorate
	if n.saved != nil {
		electorates = n.status.Electorates
	}
	n.election, n.result, n.nextCall = New(n.Member, s.now, n.saved, electorates), Result{}, map[NodeID]time.Time{}
	n.lastOpen = time.Time{}
	s.step(n)
}

func (s *sim) node(id NodeID) *simNode {
	return s.nodes[slices.IndexFunc(s.nodes, func(n *simNode) bool { return n.ID == id })]
}

// open reports whether the node admits requests, and busy whether its backends may have some.
func (s *sim) open(n *simNode) bool { return n.election != nil && s.now.Before(n.result.OpenUntil) }

func (s *sim) busy(n *simNode) bool {
	return n.election != nil && s.now.Sub(n.lastOpen) < DrainTime+AbortTime
}

func (s *sim) step(n *simNode) {
	var members []Member
	for _, other := range s.nodes {
		if other.Location != n.unknown && !n.unseen[other.ID] {
			members = append(members, other.Member)
		}
	}
	for changed := true; changed; {
		n.election.SetChecks(testProfile, n.primary, n.checkFails)
		n.result = n.election.Step(s.now, members, map[routing.ProfileName]*View{testProfile: &n.view})[testProfile]
		if s.open(n) {
			n.lastOpen = s.now
		}
		n.status, changed = n.election.Publish(n.Location == s.leaving, func(routing.ProfileName) Local {
			return Local{
				Ready: n.Location != s.unready, Broken: n.Location == s.unready, Busy: s.busy(n), Serving: s.open(n),
			}
		})
		if changed {
			maps.DeleteFunc(n.nextCall, func(_ NodeID, at time.Time) bool { return !at.IsZero() })
		} else {
			changed = n.save()
		}
	}
}

// save reports whether the node's knowledge of its disk has changed.
func (n *simNode) save() bool {
	now, voters := n.election.Saved(), n.election.Voters()
	if n.disk == slow {
		return false
	}
	ended := !maps.Equal(now, n.election.attempted) || !slices.EqualFunc(voters, n.election.attemptedVoters, Electorate.equal)
	n.election.SaveEnded(now, voters)
	newRecord := now[testProfile].compare(n.saved[testProfile].Record) != 0
	if n.disk == good || n.disk == failsLate && !newRecord {
		n.saved = now
	}
	return n.election.SetDisk(n.saved) || ended
}

func (s *sim) delay() time.Time { return s.now.Add(time.Duration(s.rng.IntN(300)) * time.Millisecond) }

func (s *sim) send(n *simNode) {
	for _, to := range s.nodes {
		if at, known := n.nextCall[to.ID]; to == n || known && (at.IsZero() || s.now.Before(at)) {
			continue
		}
		n.nextCall[to.ID] = time.Time{} // a call is in progress
		// Local resolvers keep asking in a dark location.
		c := Call{To: to.ID, Sent: s.now, Arrivals: Arrivals{Public: n.lastPublic, Query: s.now}}
		if n.Location != s.dark {
			c.Arrivals, n.lastPublic = Arrivals{s.now, s.now, s.now}, s.now
		}
		s.messages = append(s.messages, &message{call: c, from: n, caller: n.election, status: n.status, due: s.delay()})
	}
}

func (s *sim) reaches(from, to *simNode) bool {
	if from.side != to.side || s.noHairpin && from.Location == to.Location {
		return false
	}
	a, b := from.Location, to.Location
	return a == b || !s.cut[[2]routing.LocationName{a, b}] && a != s.dark && b != s.dark
}

// deliver moves a message on, and reports whether its call has ended.
func (s *sim) deliver(m *message) bool {
	to := s.node(m.call.To)
	arrives := s.reaches(m.from, to) && !s.blocked[[2]routing.LocationName{m.from.Location, to.Location}]
	switch {
	case s.now.Before(m.due):
		return false
	case m.returned:
		if m.from.election == m.caller {
			m.call.Ended = s.now
			m.caller.Called(&m.call)
			m.from.nextCall[to.ID] = m.call.Sent.Add(time.Second)
			s.step(m.from)
		}
		return true
	case !arrives:
	case to.election == nil:
		m.call.Refused = true
	default:
		to.election.Receive(s.now, m.from.ID, m.status)
		s.step(to)
		to.election.Replied(s.now, m.from.ID)
		m.call.Reply = to.status
	}
	if m.returned, m.due = true, s.delay(); !arrives || !s.reaches(to, m.from) {
		m.call.Reply, m.call.Refused, m.due = nil, false, m.call.Sent.Add(callTimeout)
	}
	return false
}

// run lets time pass, and returns the locations that were busy meanwhile, in order.
func (s *sim) run(d time.Duration) (seen string) {
	s.t.Helper()
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(tick) {
		s.messages = slices.DeleteFunc(s.messages, s.deliver)
		for _, n := range s.nodes {
			if n.election != nil {
				s.step(n)
				s.send(n)
			}
		}
		busy := s.locations(s.busy)
		if len(busy) > 1 && !s.overlaps {
			s.t.Fatalf("the locations %s have requests at the same time", busy)
		}
		if !strings.HasSuffix(seen, busy) {
			seen += busy
		}
	}
	return seen
}

func (s *sim) locations(meets func(*simNode) bool) (out string) {
	for _, n := range s.nodes {
		if meets(n) && !strings.HasSuffix(out, string(n.Location)) {
			out += string(n.Location)
		}
	}
	return out
}

// set changes the fitness of a location in the views of the nodes in some locations, or of all nodes.
func (s *sim) set(candidate int, f Fitness, in ...routing.LocationName) {
	for _, n := range s.nodes {
		if len(in) == 0 || slices.Contains(in, n.Location) {
			n.view.Candidates[candidate].Fitness = f
		}
	}
}

func (s *sim) expect(d time.Duration, wantSeen, wantOpen string) {
	s.t.Helper()
	if seen, open := s.run(d), s.locations(s.open); seen != wantSeen || open != wantOpen {
		s.t.Errorf("got requests in %q, and %q is active; want %q and %q", seen, open, wantSeen, wantOpen)
	}
}

// randomFault breaks or repairs something.
func (s *sim) randomFault() {
	n, other := s.nodes[s.rng.IntN(len(s.nodes))], s.nodes[s.rng.IntN(len(s.nodes))]
	candidate, fitness := s.rng.IntN(len(n.view.Candidates)), Fitness(s.rng.IntN(int(Fit)+1))
	switch s.rng.IntN(9) {
	case 0:
		link := [2]routing.LocationName{n.Location, other.Location}
		s.cut[link] = !s.cut[link]
	case 1:
		s.dark = []routing.LocationName{n.Location, ""}[s.rng.IntN(2)]
	case 2:
		n.election = nil
	case 3, 4:
		s.start(n)
	case 5:
		s.set(candidate, fitness, n.Location)
	case 6:
		s.set(candidate, fitness)
	case 7:
		s.blocked[[2]routing.LocationName{n.Location, other.Location}] = true
	default:
		clear(s.cut)
		clear(s.blocked)
	}
}

// TestNoOverlapWithAMajority also requires that the preferred location serves once all is repaired.
func TestNoOverlapWithAMajority(t *testing.T) {
	longtest.Mark(t)
	layouts := [][]int{{1, 1, 0}, {1, 1, 1}, {2, 3, 0}, {1, 2, 1, 1}, {1, 1, 1, 0, 0}}
	for seed := range uint64(25) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSim(t, seed, layouts[int(seed)%len(layouts)]...)
			for range 40 {
				s.randomFault()
				s.run(time.Duration(s.rng.IntN(6)*s.rng.IntN(3000)) * time.Millisecond)
			}
			clear(s.cut)
			clear(s.blocked)
			s.dark = ""
			for _, n := range s.nodes {
				for i := range n.view.Candidates {
					n.view.Candidates[i].Fitness = Fit
				}
				if n.election == nil {
					s.start(n)
				}
			}
			if s.run(30 * time.Second); s.locations(s.open) != "a" {
				t.Errorf("%q is active after the repair, want a", s.locations(s.open))
			}
		})
	}
}
