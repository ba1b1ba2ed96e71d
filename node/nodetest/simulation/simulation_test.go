package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/simnet"
)

// The simulation runs whole nodes on a fake clock and an in-memory network, and
// applies random faults and changes to them. The seed decides the cluster, the
// steps, the delay of each packet, and the nodes' identities and random draws.
var (
	simSeed  = flag.Uint64("seed", 0, "seed of the first simulation; without -seeds, the only one")
	simSeeds = flag.Uint64("seeds", 0, "number of simulations (default 1 with -short, otherwise 4)")
	simLogs  = flag.Bool("logs", false, "include the logs of the nodes in the steps of a failed simulation")

	simRecovery = flag.Bool("recovery", false, "wipe and restore nodes with every seed, instead of one in seven")
)

func TestSimulation(t *testing.T) {
	first, count := max(*simSeed, 1), *simSeeds
	switch {
	case count > 0:
	case *simSeed > 0, testing.Short():
		count = 1
	default:
		count = 4
	}
	seedtest.Run(t, seedtest.Range(first, count), func(t *testing.T, seed uint64) {
		planSource := []string{"api", "file", "api", "api", "file"}[seed%5]
		steps := (*simulation).randomSteps
		if seed%7 == 4 || *simRecovery {
			steps = (*simulation).recoverySteps
		}
		simulate(t, seed, planSource, steps)
	})
}

// simulate starts a cluster, runs the steps, ends all faults and checks the result.
func simulate(t *testing.T, seed uint64, planSource string, steps func(*simulation)) {
	dir := memoryDir(t)
	seedtest.SetGlobal(t, seed)
	clocktest.Bubble(t, func(t *testing.T) {
		s := newSimulation(t, seed, planSource, dir)
		s.mu.Lock()
		defer s.mu.Unlock()
		defer s.finish()
		s.settle()
		steps(s)
		s.healAndCheck()
	})
}

// simulation is a cluster, and everything that has happened to it.
type simulation struct {
	t          *testing.T
	seed       uint64
	net        *simnet.Network
	planSource string
	regions    []*simRegion
	calls      sync.WaitGroup // of the operator
	tasks      sync.WaitGroup // all other goroutines
	transcript syncedBuffer

	mu          sync.Mutex // guards the rest, and the regions; never held while time passes
	rand        *rand.Rand
	random      bool                  // the steps are random
	blocked     [simMaxRegions]simSet // by source region
	history     []simTopology
	changes     []*simChange
	backups     []simBackup
	plans       map[intent.PlanVersion]simPlan
	lastVersion [simMaxRegions]intent.PlanVersion // of each region, across restarts
	lastDown    [simMaxRegions]simSet             // likewise
	serials     map[string]*simChange
	failure     string // the first violation
}

func newSimulation(t *testing.T, seed uint64, planSource, dir string) *simulation {
	s := &simulation{
		t: t, seed: seed, planSource: planSource, net: simnet.New(seed), rand: rand.New(rand.NewPCG(seed, 3)),
		plans: map[intent.PlanVersion]simPlan{}, serials: map[string]*simChange{},
	}
	link := simnet.Link{Delay: s.duration(2*time.Millisecond, 80*time.Millisecond), Jitter: 10 * time.Millisecond, Loss: pick(s.rand, 0, 0, 0.02)}
	s.net.SetAll(link)
	s.net.Host(simReference)                   // it refuses connections, which counts as a response
	regions := []int{5, 3, 3, 3, 4, 3}[seed%6] // mostly three, which is the cheapest to run
	for _, name := range simLocations()[:regions] {
		s.addRegion(dir, name)
	}
	s.logf("%d regions, planSource %s, links %+v", len(s.regions), s.planSource, link)
	s.recordTopology()
	s.newChange(s.regions[0], "first plan")
	for _, r := range s.regions {
		s.writeFile(r, "service.yaml", s.document(0))
	}
	return s
}

func (s *simulation) randomSteps() {
	s.random = true
	steps := s.chooseSteps()
	for end := time.Now().Add(s.duration(50*time.Second, 90*time.Second)); time.Now().Before(end) && s.failure == ""; {
		pick(s.rand, steps...)(s.anyRegion())
		s.pass(s.duration(0, pick(s.rand, 100*time.Millisecond, 2*time.Second, 4*time.Second)))
	}
	if s.rand.IntN(3) == 0 {
		s.conflictingOverrides(s.anyRegion())
	}
}

// conflictingOverrides disables a location, and then toggles it on both sides of
// a partition. It comes last because a later override would hide a wrong result.
func (s *simulation) conflictingOverrides(r *simRegion) {
	location, other := s.regions[1], s.regions[(r.index+1)%len(s.regions)]
	s.repair(location)
	s.override(r, location, true)
	s.pass(3 * time.Second)
	s.isolate(r)
	first := s.rand.IntN(2) == 0
	s.override(r, location, first)
	s.pass(s.duration(0, 3*time.Second))
	s.override(other, location, !first)
	s.pass(s.duration(0, 3*time.Second))
}

// endFaults ends all faults and waits until all nodes have all changes. It returns false
// after a violation.
func (s *simulation) endFaults() bool {
	s.heal()
	s.unlocked(s.calls.Wait)
	for _, r := range s.regions {
		if r.process != nil {
			r.process.crashPending = false
		}
	}
	s.settle()
	s.pass(6 * time.Second) // for the primary to read its file, and for reports to spread
	s.settle()
	return s.failure == ""
}

// healAndCheck ends all faults, and checks that no acknowledged change is lost.
func (s *simulation) healAndCheck() {
	if !s.endFaults() {
		return
	}
	r := s.anyRegion() // the operator may ask any node
	final, problems := r.process.answers, s.problems(r)
	s.checkOverridesKept(final, problems)
	s.checkPlansKept(final, problems)
	s.checkRestore(r, problems)
}

// chooseSteps returns the steps of this seed. Each seed leaves some kinds out,
// so that the others meet more often than in an even mix.
func (s *simulation) chooseSteps() []func(*simRegion) {
	steps := []func(*simRegion){s.repair, s.repair, s.isolate}
	for _, kinds := range [][]func(*simRegion){
		{s.changePlan, s.changePlan, s.changePlan},
		{s.promote, s.changePlan},
		{s.toggle, s.toggle, s.toggle, s.toggle},
		{s.crash, s.crashAtNextChange, s.stop, s.startAll, s.startAll},
		{s.split, s.cutOneWay, s.mute},
		{s.flap, s.toggleGateway},
	} {
		if s.rand.IntN(3) > 0 {
			steps = append(steps, kinds...)
		}
	}
	return steps
}

// toggle disables or enables a location. It prefers one location, so that
// overrides conflict.
func (s *simulation) toggle(r *simRegion) {
	s.override(r, pick(s.rand, s.regions[1], s.regions[1], s.anyRegion()), s.rand.IntN(2) == 0)
}

func (s *simulation) toggleGateway(r *simRegion) { s.setGateway(r, r.port == nil) }

// crashAtNextChange makes a node crash in the middle of a change: after it has
// published the change, and before it has announced or confirmed it.
func (s *simulation) crashAtNextChange(r *simRegion) {
	if r.serving() {
		s.logf("%s will crash at its next change", r.name)
		r.process.crashPending = true
	}
}

func (s *simulation) startAll(*simRegion) {
	for _, r := range s.regions {
		s.start(r)
	}
}

// repair heals the network, and starts the node and the gateway of one region.
func (s *simulation) repair(r *simRegion) {
	s.heal()
	s.setGateway(r, true)
	s.start(r)
}

// isolate separates a region from the others, and in half of the cases from the
// reference too.
func (s *simulation) isolate(r *simRegion) {
	s.partition(only(r))
	if s.rand.IntN(2) == 0 {
		s.logf("%s loses the reference", r.name)
		s.net.Split(r.addresses(), []string{simReference})
	}
}

func (s *simulation) split(*simRegion) { s.partition(simSet(s.rand.Uint()) & s.allRegions()) }

func (s *simulation) partition(side simSet) {
	s.logf("partition between %v and %v", side, s.allRegions()&^side)
	for _, a := range s.regions {
		for _, b := range s.regions {
			if side.has(a) != side.has(b) {
				s.cut(a, b)
			}
		}
	}
}

func (s *simulation) cutOneWay(from *simRegion) {
	to := s.regions[(from.index+1+s.rand.IntN(len(s.regions)-1))%len(s.regions)]
	s.logf("nothing passes from %s to %s", from.name, to.name)
	s.cut(from, to)
}

// mute drops all traffic from a region to the others, or all traffic to it.
func (s *simulation) mute(r *simRegion) {
	direction := pick(s.rand, "from", "to")
	s.logf("nothing passes %s %s", direction, r.name)
	for _, other := range s.regions {
		if direction == "from" {
			s.cut(r, other)
		} else {
			s.cut(other, r)
		}
	}
}

// flap isolates a region twice, for long enough that probes notice, and then
// breaks one link.
func (s *simulation) flap(r *simRegion) {
	for range 2 {
		s.isolate(r)
		s.pass(s.duration(3*time.Second, 9*time.Second))
		s.heal()
		s.pass(s.duration(2*time.Second, 9*time.Second))
	}
	s.pass(simDetection / 2)
	s.cutOneWay(s.anyRegion())
	s.pass(simDetection / 2)
}

// settle starts everything that is down, and waits until the nodes agree.
func (s *simulation) settle() {
	const limit = simRejoin + simHoldDown + 2*simDetection
	for end := time.Now().Add(limit); s.failure == "" && !s.converged(); s.pass(250 * time.Millisecond) {
		for _, r := range s.regions {
			s.setGateway(r, true)
			s.start(r)
			if r.process != nil {
				r.process.crashPending = false
			}
		}
		if time.Now().After(end) {
			s.failf("no convergence: the nodes still differ after %v without faults", limit)
		}
	}
}

// pass lets time pass, and checks the health status every second.
func (s *simulation) pass(d time.Duration) {
	for ; d > 0 && s.failure == ""; d -= time.Second {
		s.unlocked(func() { time.Sleep(min(d, time.Second)) })
		s.checkHealth()
	}
}

// problems returns the problems that a node shows in its status.
func (s *simulation) problems(r *simRegion) []api.Problem {
	var status api.Status
	var err error
	n := r.process.node
	s.unlocked(func() { status, err = n.API.Views.Status(s.t.Context()) })
	s.noError(err)
	for _, p := range status.Problems {
		s.logf("status of %s: %s %s: %s", r.name, p.Code, p.Subject, p.Text)
	}
	return status.Problems
}

// finish ends all goroutines, and reports the first violation with the steps
// that led to it.
func (s *simulation) finish() {
	if s.failure != "" {
		s.t.Errorf("seed %d: %s\nreplay: "+goTest+" -run '%s$' -count 10 -seed %[1]d -recovery=%[4]t -logs\n%s",
			s.seed, s.failure, s.t.Name(), *simRecovery, s.transcript.String())
	}
	for slices.ContainsFunc(s.regions, func(r *simRegion) bool { return r.process != nil }) {
		for _, r := range s.regions {
			s.crash(r)
		}
		s.unlocked(func() { time.Sleep(time.Second) }) // for nodes that are starting or stopping
	}
	for _, r := range s.regions {
		s.setGateway(r, false)
	}
	s.unlocked(func() {
		s.calls.Wait()
		s.tasks.Wait()
		time.Sleep(time.Minute) // memberlist ends its last probes only when they time out
	})
}

func (s *simulation) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *simulation) unlocked(f func()) {
	s.mu.Unlock()
	defer s.mu.Lock()
	f()
}

func (s *simulation) logf(format string, args ...any) {
	if s.failure == "" {
		fmt.Fprintf(&s.transcript, "%s %s\n", time.Now().Format("04:05.000"), fmt.Sprintf(format, args...))
	}
}

// failf records a violation. Only the first is kept.
func (s *simulation) failf(format string, args ...any) {
	if s.failure == "" {
		s.logf("FAILED")
		s.failure = fmt.Sprintf(format, args...)
	}
}

func (s *simulation) noError(err error) bool {
	if err != nil {
		s.failf("unexpected error: %v", err)
	}
	return err == nil
}

func (s *simulation) region(name string) *simRegion {
	return s.regions[slices.Index(simLocations(), name)]
}

func (s *simulation) anyRegion() *simRegion { return pick(s.rand, s.regions...) }

func (s *simulation) duration(least, most time.Duration) time.Duration {
	return (least + time.Duration(s.rand.Int64N(int64(most-least)))).Round(time.Millisecond)
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
