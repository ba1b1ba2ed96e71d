package cluster

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
)

// Use -seed N to replay a simulation, and -seeds N to run N consecutive seeds. The seed determines
// packet handling, faults, writes and the nodes' random draws.
var (
	simSeed  = flag.Uint64("seed", 0, "the seed of the first simulation; without -seeds the only one")
	simSeeds = flag.Uint64("seeds", 0, "how many simulations to run (default 5 with -short, else 20)")
)

const simKeys = 4

// simulation injects faults into a test cluster and tracks the expected state.
type simulation struct {
	*testCluster
	accepted map[string]stamp   // writes that have reached two disks
	shown    []map[string]stamp // newest values seen on each node since it started
	frozen   map[*testNode]bool // nodes that must not be queried
	down     map[*testNode]time.Time
	story    []string
}

func TestSimulation(t *testing.T) {
	first, count := max(*simSeed, 1), *simSeeds
	switch {
	case count > 0:
	case *simSeed > 0:
		count = 1
	case testing.Short():
		count = 5
	default:
		count = 20
	}
	seedtest.Run(t, seedtest.Range(first, count), simulate)
}

func simulate(t *testing.T, seed uint64) {
	seedtest.SetGlobal(t, seed)
	draw := rand.New(rand.NewPCG(seed, 2))
	inBubble(t, seed, 3+draw.IntN(7), func(t *testing.T, w *testCluster) {
		s := &simulation{testCluster: w, accepted: map[string]stamp{}, frozen: map[*testNode]bool{}, down: map[*testNode]time.Time{}}
		for range w.nodes {
			s.shown = append(s.shown, map[string]stamp{})
		}
		defer func() {
			if t.Failed() {
				t.Logf("replay with -run TestSimulation -seed %d\n%s%s", seed, s.transcript(), w.summary())
			}
		}()
		w.startAll()
		for end := time.Now().Add(time.Duration(60+w.rand.IntN(90)) * time.Second); time.Now().Before(end); {
			s.step()
			pass(time.Duration(50+w.rand.IntN(2000)) * time.Millisecond)
			s.check()
		}
		s.heal()
	})
}

func (s *simulation) logf(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf("%s ", time.Now().Format("04:05.000"))+fmt.Sprintf(format, args...))
}

func (s *simulation) transcript() (out string) {
	for _, line := range s.story {
		out += line + "\n"
	}
	return out
}

// step performs one random action, usually a write.
func (s *simulation) step() {
	for _, n := range s.nodes {
		if since, down := s.down[n]; down && time.Since(since) > 10*time.Second {
			s.restart(n)
		}
	}
	n := s.nodes[s.rand.IntN(len(s.nodes))]
	switch d := s.rand.IntN(100); {
	case d < 60:
		s.write(n)
	case d < 68:
		s.logf("split %v", s.split())
	case d < 72:
		s.oneWay()
	case d < 76:
		s.varyLinks()
	case d < 80:
		s.logf("heal")
		s.net.Heal()
	case d < 84:
		s.blockPackets(n)
	case d < 88:
		s.freeze(n)
	case d < 92:
		s.thaw(n)
	case d < 96:
		s.crash(n)
	default:
		s.leave(n)
	}
}

// write puts a value under a random key; it is accepted once another node has it
// on disk.
func (s *simulation) write(n *testNode) {
	if !n.runs() {
		return
	}
	key := fmt.Sprintf("k%d", s.rand.IntN(simKeys))
	if s.rand.IntN(4) == 0 {
		n.write(fmt.Sprint(briefKey, s.rand.IntN(1000)), 20)
	}
	size := 20
	if s.rand.IntN(10) == 0 {
		size = 3000
	}
	message, value := n.write(key, size)
	s.logf("%s writes %s=%d", n.host.IP(), key, value.version.Minor)
	other := s.nodes[s.rand.IntN(len(s.nodes))]
	if other == n || !other.runs() {
		return
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Second)
	defer cancel()
	if _, err := n.cluster.Call(ctx, other.id.ID(), "keep", message); err != nil {
		return
	}
	s.logf("%s keeps it", other.host.IP())
	if value.later(s.accepted[key]) {
		s.accepted[key] = value
	}
}

// split partitions the nodes at random.
func (s *simulation) split() [2][]string {
	var half [2][]string
	for _, n := range s.nodes {
		i := s.rand.IntN(2)
		half[i] = append(half[i], n.host.IP())
	}
	s.net.Split(half[0], half[1])
	return half
}

func (s *simulation) oneWay() {
	a, b := s.nodes[s.rand.IntN(len(s.nodes))].host.IP(), s.nodes[s.rand.IntN(len(s.nodes))].host.IP()
	s.logf("nothing passes from %s to %s", a, b)
	s.net.Cut([]string{a}, []string{b})
}

// varyLinks changes the quality of all links, which also heals partitions.
func (s *simulation) varyLinks() {
	l := simnet.Link{
		Delay: time.Duration(1+s.rand.IntN(150)) * time.Millisecond, Jitter: time.Duration(s.rand.IntN(200)) * time.Millisecond,
		Loss: s.rand.Float64() * 0.3, Duplicate: s.rand.Float64() * 0.2,
	}
	if s.rand.IntN(4) == 0 {
		l.MTU = 600
	}
	s.logf("links %+v", l)
	s.net.SetAll(l)
}

func (s *simulation) blockPackets(n *testNode) {
	s.logf("no packets of %s", n.host.IP())
	var all []string
	for _, o := range s.nodes {
		all = append(all, o.host.IP())
	}
	block := func(l *simnet.Link) { l.NoPackets = true }
	s.net.Change([]string{n.host.IP()}, all, block)
	s.net.Change(all, []string{n.host.IP()}, block)
}

func (s *simulation) freeze(n *testNode) {
	if n.runs() {
		s.logf("%s freezes", n.host.IP())
		s.frozen[n] = true
		n.host.Freeze()
	}
}

func (s *simulation) thaw(n *testNode) {
	if s.frozen[n] {
		s.logf("%s thaws", n.host.IP())
		delete(s.frozen, n)
		n.host.Thaw()
	}
}

func (s *simulation) crash(n *testNode) {
	if n.runs() {
		s.logf("%s is killed", n.host.IP())
		s.thaw(n)
		n.kill()
		s.down[n] = time.Now()
	}
}

func (s *simulation) leave(n *testNode) {
	if n.runs() && !s.frozen[n] {
		s.logf("%s leaves", n.host.IP())
		_ = n.cluster.Leave(s.t.Context()) // may fail if the node is isolated
		n.kill()
		s.down[n] = time.Now()
	}
}

// restart restarts a node from its disk.
func (s *simulation) restart(n *testNode) {
	s.logf("%s starts", n.host.IP())
	delete(s.down, n)
	clear(s.shown[slices.Index(s.nodes, n)])
	n.start()
}

// check verifies the invariants that must always hold.
func (s *simulation) check() {
	s.t.Helper()
	for i, n := range s.nodes {
		if !n.runs() {
			continue
		}
		for k := range simKeys {
			key := fmt.Sprintf("k%d", k)
			now, before := n.top(key), s.shown[i][key]
			if before.later(now) {
				s.t.Fatalf("%s: %s went back from %v to %v", n.host.IP(), key, before, now)
			}
			s.shown[i][key] = now
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.accepted)) {
		if want := s.accepted[key]; !slices.ContainsFunc(s.nodes, func(n *testNode) bool { return !want.later(n.stored(key)) }) {
			s.t.Fatalf("%s: accepted %v is on no disk", key, want)
		}
	}
}

// heal ends all faults and checks that the cluster converges.
func (s *simulation) heal() {
	s.t.Helper()
	s.logf("all is well again")
	s.net.SetAll(simnet.Link{Delay: 20 * time.Millisecond, Jitter: 10 * time.Millisecond})
	for _, n := range s.nodes {
		s.thaw(n)
		if !n.runs() {
			s.restart(n)
		}
	}
	s.within(30*time.Second, "equal", s.equal)
	s.within(time.Minute, "whole", s.whole)
	s.check()
	s.within(briefLife+5*time.Second, "without what has expired", func() bool { return s.holding(briefKey) == 0 })
	for key, want := range s.accepted {
		for _, n := range s.nodes {
			if got := n.top(key); want.later(got) {
				s.t.Fatalf("%s: %s is %v after all, accepted was %v", n.host.IP(), key, got, want)
			}
		}
	}
}
