package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"meridian/internal/backoff"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/node/base"
	"meridian/node/base/replica"
)

// The regions and the services of a playbookWorld. Only mainService can have singleActive.
const (
	fromRegion, toRegion       = 0, 1
	mainService, secondService = "www", "search"
)

// webhookTime is the duration of a call. The webhook does its work halfway through.
const webhookTime = time.Second

// webhookAddress is on the simulated Internet.
func (w playbookWorld) webhookAddress() netip.AddrPort {
	byFamily := map[world.Family]string{world.IPv4: "192.0.2.80:8080", world.IPv6: "[2001:db8:f::80]:8080"}
	return netip.MustParseAddrPort(byFamily[w.NodeFamily()])
}

// databasePlaybook moves an ordinary service and one with singleActive.
const databasePlaybook = `
playbooks:
  - name: leave
    from: %[1]s
    to: %[2]s
    steps:
      - move: [search]
      - approve: Is the replica up to date?
      - pause: [www]
      - call: {url: "http://%[3]s/out", timeout: 10s}
      - move: [www]
    back:
      - approve: Is the old primary a replica?
      - pause: [www]
      - call: {url: "http://%[3]s/back", timeout: 10s}
      - move: [www]
      - move: [search]
`

// ordinaryPlaybook moves two ordinary services, and has the default way back.
const ordinaryPlaybook = `
playbooks:
  - name: leave
    from: %[1]s
    steps:
      - move: [search]
      - approve: Is the cache warm?
      - call: {url: "http://%[3]s/out", timeout: 10s}
      - move: [www]
`

type playbookFault string

const (
	nodeCrashes      playbookFault = "the executing node crashes"
	nodeRestarts     playbookFault = "the executing node restarts"
	nodeIsolated     playbookFault = "the executing node is isolated"
	otherIsolated    playbookFault = "another node is isolated"
	hookFails        playbookFault = "the webhook fails before its work"
	hookFailsLate    playbookFault = "the webhook fails after its work"
	hookNeverReplies playbookFault = "the webhook hangs"
)

func (f playbookFault) inWebhook() bool {
	return f == hookFails || f == hookFailsLate || f == hookNeverReplies
}

// interruption is a fault at one step of one kind of run.
type interruption struct {
	database, realLoss bool
	step               int // from 1
	fault              playbookFault
}

// steps lists the kinds of the run's steps. Each world compares them with those that the API shows.
func (i interruption) steps() []string {
	out, between, back := "move approve call move", " stay ", "move move"
	if i.database {
		out, back = "move approve pause call move", "approve pause call move move"
	}
	if i.realLoss {
		between = " disable stay enable "
	}
	return strings.Fields(out + between + back)
}

// interruptions lists every fault at every step. It begins with one fault at each step.
func interruptions() (all []interruption) {
	runs := []interruption{{database: true}, {}, {database: true, realLoss: true}, {realLoss: true}}
	nodeFaults := []playbookFault{nodeCrashes, nodeIsolated, nodeRestarts, otherIsolated}
	hookFaults := []playbookFault{hookFailsLate, hookNeverReplies, hookFails}
	for round := range len(nodeFaults) + len(hookFaults) {
		for n, run := range runs {
			for index, kind := range run.steps() {
				faults := rotated(nodeFaults, n+index)
				if kind == "call" {
					faults = slices.Concat(rotated(hookFaults, n+index), faults)
				}
				if round < len(faults) {
					run.step, run.fault = index+1, faults[round]
					all = append(all, run)
				}
			}
		}
	}
	return all
}

func rotated[T any](list []T, by int) []T {
	return slices.Concat(list[by%len(list):], list[:by%len(list)])
}

// The Makefile and the README name these numbers of seeds.
const (
	seedsForEveryStep  = 40
	seedsForEveryFault = 178
)

// A world fails unless its fault strikes at its step, so this shows what the seeds cover.
func TestPlaybookSeedsCoverEveryStep(t *testing.T) {
	faults, early := map[interruption][]playbookFault{}, map[interruption]bool{}
	for _, seed := range seedtest.Range(1, seedsForEveryFault) {
		step := newPlaybookWorld(seed, playbookRandom(seed)).interruption
		fault := step.fault
		step.fault = ""
		faults[step], early[step] = append(faults[step], fault), early[step] || seed <= seedsForEveryStep
	}
	for _, run := range []interruption{{}, {realLoss: true}, {database: true}, {database: true, realLoss: true}} {
		for index, kind := range run.steps() {
			run.step = index + 1
			want := map[bool]int{false: 4, true: 7}[kind == "call"]
			if got := slices.Compact(slices.Sorted(slices.Values(faults[run]))); len(got) != want || !early[run] {
				t.Errorf("%+v: got the faults %q, want %d, and one among the first seeds", run, got, want)
			}
		}
	}
}

// TestPlaybookWorlds interrupts the run of a playbook, and lets an operator bring it to an end.
func TestPlaybookWorlds(t *testing.T) {
	longtest.SkipUnderRace(t)
	seeds := []uint64{
		9,   // a webhook fails on the way back
		945, // an isolated node makes a move that the way back misses
		36,  // the same with the whole location, which holds up the later steps
		51,  // a move is repeated after an automatic failover has undone it
	}
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	} else if testing.Short() {
		seeds = seeds[:2]
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) {
		dir := memoryDir(t)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) { testPlaybookWorld(t, seed, dir) })
	})
}

// playbookWorld is the setup of a world with a playbook.
type playbookWorld struct {
	standbyWorld
	interruption
	delay        time.Duration // from the start of the step to the fault, unless the step ends sooner
	reaction     string        // the operator's first command after the fault
	hesitation   time.Duration // before that command; a pause with primaryCheck ends meanwhile if it is long
	repairsFirst bool          // the fault is repaired before that command
}

func playbookRandom(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0x706c6179626f6f6b)) }

func newPlaybookWorld(seed uint64, r *rand.Rand) playbookWorld {
	all := interruptions()
	w := playbookWorld{interruption: all[(seed-1)%uint64(len(all))]}
	w.World = world.World{
		Seed: seed, Gateways: true, Method: world.Priority, SingleActive: w.database, Regions: oneOf(r, 2, 3, 3),
		Network: oneOf(r, world.Flat, world.NoHairpin, world.Peering, world.IPv6Only),
	}
	w.witness, w.primaryCheck = w.Regions == 3 && oneOf(r, false, true), w.database && oneOf(r, false, true)
	if w.Regions == 2 && w.realLoss { // the operator needs another node
		w.ExtraNodes = []int{toRegion}
	}
	w.reaction = oneOf(r, continueRun, continueRun, abortRun, abortRun, abortImmediately, turnBack)
	w.hesitation, w.repairsFirst = oneOf(r, 0, 0, 0, 35*time.Second), oneOf(r, false, false, true)
	w.delay = time.Duration(r.IntN(oneOf(r, 1, 1, 150, 500, 2000, 6000))) * time.Millisecond
	return w
}

func (w playbookWorld) String() string {
	return fmt.Sprintf("%v, singleActive %t, real loss %t; %s at step %d (%s) after %v; "+
		"the operator will %s after %v (repair first: %t)", w.standbyWorld, w.database, w.realLoss,
		w.fault, w.step, w.steps()[w.step-1], w.delay, w.reaction, w.hesitation, w.repairsFirst)
}

// playbookRun runs a playbookWorld on the machines of a standbyRun, whose lock also guards laws.
type playbookRun struct {
	*standbyRun
	plan playbookWorld
	laws *playbookModel

	changed  chan struct{}             // the runs have changed at some node
	isolated atomic.Pointer[worldSite] // nil without a partition

	id          string
	console     int  // the machine that the operator uses
	interrupted bool // the fault has been injected
	reacted     bool
	mayReturn   bool // the operator has started the way back, or aborted a drill early
}

func testPlaybookWorld(t *testing.T, seed uint64, dir string) {
	random := playbookRandom(seed)
	w := newPlaybookWorld(seed, random)
	r := &playbookRun{plan: w, laws: newPlaybookModel(w), changed: make(chan struct{}, 1), standbyRun: &standbyRun{
		worldCluster: newWorldCluster(t, w.World, dir, worldService{witness: w.witness}),
		setup:        w.standbyWorld, random: random, model: newStandbyModel(w.standbyWorld),
	}}
	defer r.stop()
	t.Log(w)
	r.addPlaybook()
	r.connect()
	defer r.startWebhook().Close()
	for region := range w.Regions {
		r.powerOn(region)
	}
	time.Sleep(worldSettling)
	ctx, stopClients := context.WithCancel(t.Context())
	defer stopClients()
	r.tasks.Go(func() { r.sendRequests(ctx) })
	r.wait(3 * time.Second)
	if w.realLoss {
		r.loseFromRegion()
	}
	r.startRun()
	r.operate()
	r.checkEnd()
	if *simLogs {
		t.Log(r.log.String())
	}
}

func (r *playbookRun) judge(f func(m *playbookModel)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.laws)
}

func (r *playbookRun) addPlaybook() {
	r.configure()
	document := filepath.Join(r.dir, "service.yaml")
	args := []string{"service", "add", secondService, "--file", document, "--path", "/status"}
	for _, site := range r.net.sites[:r.setup.candidates()] {
		args = append(args, site.backendFlag(worldAppPort+1))
	}
	r.meridian(args...)
	text := map[bool]string{false: ordinaryPlaybook, true: databasePlaybook}[r.plan.database]
	text = fmt.Sprintf(text, r.net.sites[fromRegion].location(), r.net.sites[toRegion].location(), r.plan.webhookAddress())
	r.editDocument("\nprofiles:", text+"profiles:")
}

// connect lets the nodes call the webhook, and tell the test when a run changes.
func (r *playbookRun) connect() {
	editSystem := r.editSystem
	r.editSystem = func(machine int, s *base.System) {
		editSystem(machine, s)
		s.Transport = &http.Transport{
			Proxy: http.ProxyURL(nil), DialContext: s.BackendDialer.DialContext, DisableKeepAlives: true,
		}
	}
	r.beforeStart = func(n *node.Node) {
		tables := n.Base.Records.Tables()
		runs := tables[slices.IndexFunc(tables, func(t *replica.AnyTable) bool { return t.Kind == "playbook" })]
		runs.Watch(replica.Watcher{Changed: func() {
			select {
			case r.changed <- struct{}{}:
			default:
			}
		}})
	}
	r.net.SetFirewall(func(from, to netip.AddrPort) bool {
		return !r.separates(from.Addr(), to.Addr()) && !r.separates(to.Addr(), from.Addr()) && r.allows(from, to)
	})
}

// separates reports whether the first address is that of an isolated node, and cannot reach the second.
// Such a node still reaches its application, the clients and the webhook.
func (r *playbookRun) separates(a, b netip.Addr) bool {
	s := r.isolated.Load()
	if _, inRegion := r.net.regions[b]; s == nil || !inRegion {
		return false
	}
	own := s.nodeAddresses()
	return slices.Contains(own, a) && !slices.Contains(own, b) && !slices.Contains(s.appAddresses(), b) && b != s.resolver
}

func (r *playbookRun) serve(host netip.Addr, port int, handler http.HandlerFunc) net.Listener {
	l := must[net.Listener](r.t)(r.net.host(host).Listen(fmt.Sprint(":", port)))
	r.tasks.Go(func() { _ = http.Serve(l, handler) })
	return l
}

// startApps starts a region's applications and its database.
func (r *playbookRun) startApps(region int) {
	site := r.net.sites[region]
	r.setPower(site.appAddresses(), true)
	for i, service := range []string{mainService, secondService} {
		r.apps[region] = r.serve(site.backend, worldAppPort+i, func(_ http.ResponseWriter, request *http.Request) {
			if request.URL.Path != "/status" {
				var work time.Duration
				r.judge(func(m *playbookModel) { work = m.received(service, region, r.logf) })
				time.Sleep(work)
			}
		})
	}
	r.serve(site.backend, standbyDatabasePort, func(w http.ResponseWriter, _ *http.Request) {
		r.judge(func(m *playbookModel) {
			if !m.databases[region].primary {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})
	})
}

// startWebhook starts the server of the calls. The first call at the world's step has the world's fault.
func (r *playbookRun) startWebhook() net.Listener {
	address := r.plan.webhookAddress()
	return r.serve(address.Addr(), int(address.Port()), func(w http.ResponseWriter, request *http.Request) {
		call, fault := readCall(request), playbookFault("")
		r.judge(func(m *playbookModel) {
			if first := m.called(call); first && call.Step == r.plan.step && r.plan.fault.inWebhook() {
				fault, m.disturbed = r.plan.fault, true
			}
			m.inWebhook = true
		})
		r.logf("  the webhook is called for step %d %s", call.Step, fault)
		time.Sleep(webhookTime / 2)
		worked := fault != hookFails && fault != hookNeverReplies
		r.judge(func(m *playbookModel) { worked = worked && m.work(call) })
		time.Sleep(webhookTime / 2)
		if fault == hookNeverReplies {
			backoff.Sleep(request.Context().Done(), 30*time.Second)
			return // as far as anyone knows, the work continues
		}
		if r.judge(func(m *playbookModel) { m.inWebhook = false }); !worked || fault == hookFailsLate {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})
}

// sendRequests sends a request for each service to every gateway once a second, whatever DNS says.
func (r *playbookRun) sendRequests(ctx context.Context) {
	for backoff.Sleep(ctx.Done(), time.Second) {
		for _, site := range r.net.sites[:r.setup.candidates()] {
			for _, service := range []string{mainService, secondService} {
				r.tasks.Go(func() {
					sent := time.Now()
					err := r.sendToService(site, service+"."+worldZone, "/x", false, 10*time.Second)
					r.judge(func(m *playbookModel) { m.responded(service, sent, err) })
				})
			}
		}
	}
}

// powerOn starts the applications and the nodes of a region, unless they are running.
func (r *playbookRun) powerOn(region int) {
	if region < r.setup.candidates() && r.apps[region] == nil {
		r.startApps(region)
	}
	r.startNodes(r.machinesIn(region)...)
}

// loseFromRegion makes the region with the plan's primary go dark. Without a majority that could fence it, the
// manual tells the operator to make sure that it has stopped.
func (r *playbookRun) loseFromRegion() {
	stops := r.world.Regions == 2 || oneOf(r.random, false, true)
	r.logf("region %d goes dark (stopped: %t)", fromRegion, stops)
	r.judge(func(m *playbookModel) { m.dark, m.disturbed = true, true })
	r.net.setFaults(r.world.With(world.Fault{Kind: world.Dark, Region: fromRegion}))
	if stops {
		r.setApp(fromRegion, false)
		r.stopNodes(false, fromRegion)
	}
	r.wait(oneOf(r.random, time.Second, 5*time.Second, 20*time.Second))
}

// usable reports whether an operator can reach a machine's node.
func (r *playbookRun) usable(machine int) bool {
	return r.serving(machine) != nil && !(r.laws.dark && machine == fromRegion)
}

// otherThan returns a random usable machine. It returns the given one only if there is no other.
func (r *playbookRun) otherThan(machine int) int {
	if other, ok := r.choose(len(r.nodes), func(i int) bool { return i != machine && r.usable(i) }); ok {
		return other
	}
	return machine
}

// interrupt injects the world's fault, and moves the operator away from the executing node.
func (r *playbookRun) interrupt() {
	executing := r.console
	victim := executing
	r.interrupted, r.console = true, r.otherThan(executing)
	if r.plan.fault.inWebhook() {
		return
	}
	if r.plan.fault == otherIsolated {
		victim = r.otherThan(executing)
	}
	r.logf("%s: node %d", r.plan.fault, victim)
	r.judge(func(m *playbookModel) { m.lose(r.net.machines[victim].region) })
	switch r.plan.fault {
	case nodeCrashes:
		r.stopNodes(oneOf(r.random, false, true), victim)
	case nodeRestarts:
		r.stopNodes(true, victim)
		r.wait(time.Duration(r.random.IntN(3000)) * time.Millisecond)
		r.repairFault()
	default:
		r.isolated.Store(&r.net.machines[victim])
	}
}

// repairFault ends the fault that has interrupted the run, and reports whether there was one.
func (r *playbookRun) repairFault() bool {
	if r.laws.lost == world.Nowhere {
		return false
	}
	r.logf("the fault is repaired")
	r.isolated.Store(nil)
	r.startNodes(indexesWhere(len(r.nodes), func(i int) bool { return !r.laws.dark || i != fromRegion })...)
	r.judge(func(m *playbookModel) { m.repairedAt[m.lost], m.lost = time.Now(), world.Nowhere })
	return true
}

// repairRegion ends a real loss, and reports whether there was one.
func (r *playbookRun) repairRegion() bool {
	if !r.laws.dark {
		return false
	}
	// Two locations cannot stop a node that is out of contact, so it could still serve the database's clients.
	if r.plan.repairsFirst || r.plan.database && r.world.Regions == 2 {
		r.repairFault()
	}
	r.logf("region %d returns", fromRegion)
	r.judge(func(m *playbookModel) { m.repairedAt[fromRegion], m.dark = time.Now(), false })
	r.net.setFaults(r.world)
	r.powerOn(fromRegion)
	return true
}

// wait lets time pass, and ends the test if a law has been broken.
func (r *playbookRun) wait(d time.Duration) {
	time.Sleep(d)
	var violations []string
	if r.judge(func(m *playbookModel) { violations = slices.Clone(m.violations) }); violations == nil {
		return
	}
	r.t.Fatalf("\n%s%s\nTo reproduce it, run: "+goTest+" -run TestPlaybookWorlds -seed %d -count 3 -logs",
		r.log.String(), strings.Join(violations[:min(5, len(violations))], "\n"), r.world.Seed)
}

func (r *playbookRun) failf(format string, args ...any) {
	r.judge(func(m *playbookModel) { m.violate(format, args...) })
	r.wait(0)
}
