package simulation

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"meridian/internal/storage/store"
	"meridian/internal/testing/clocktest"
	"meridian/internal/testing/dnstest"
	"meridian/internal/testing/longtest"
	"meridian/internal/testing/seedtest"
	"meridian/internal/testing/world"
	"meridian/node/base"
)

const (
	standbyEvents   = 8
	standbySettling = 35 * time.Second // from an event to its checkpoint
	// standbyWork is the duration of a request. Clients send one every second, so an active application is never idle.
	standbyWork = 1200 * time.Millisecond
	// standbyResponse is the time limit of a request that is not held.
	standbyResponse = standbyWork + time.Second

	standbyDatabasePort = 8008
	// standbyAddressOffset is the distance from a machine's first addresses to those after a rebuild.
	standbyAddressOffset = 6
)

// TestStandbyWorlds takes a profile with singleActive through a generated sequence of faults and repairs.
func TestStandbyWorlds(t *testing.T) {
	longtest.Mark(t)
	seeds := []uint64{
		1, 3, // a location that has missed writes could become active again
		2,  // without gateways
		17, // with a witness, requests follow the database
		20, // the same in two locations
		29, // new nodes must not found a group before they have met the restored one
	}
	if *simSeed > 0 || *simSeeds > 0 {
		seeds = worldSeeds()
	}
	buildMeridian(t)
	seedtest.Run(t, seeds, func(t *testing.T, seed uint64) {
		dir := memoryDir(t)
		seedtest.SetGlobal(t, seed)
		clocktest.Bubble(t, func(t *testing.T) { testStandbyWorld(t, seed, dir) })
	})
}

// standbyWorld is the setup of a world with singleActive.
type standbyWorld struct {
	world.World
	witness      bool // the last region has only a witness
	primaryCheck bool
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func newStandbyWorld(seed uint64, r *rand.Rand) standbyWorld {
	w := standbyWorld{World: world.New(seed).With(), primaryCheck: r.IntN(4) == 0}
	w.Method, w.SingleActive, w.NoCertificates = world.Priority, true, false
	w.Gateways = r.IntN(6) > 0 && w.Network != world.DualStackTargets
	w.Regions, w.SharedBackends = oneOf(r, 2, 2, 3), oneOf(r, false, true)
	for region := range w.Regions {
		w.ExtraNodes = append(w.ExtraNodes, slices.Repeat([]int{region}, oneOf(r, 0, 0, 0, 1, 1, 2))...)
	}
	if w.witness = r.IntN(w.Regions) == 0; w.witness {
		w.Regions++
	}
	return w
}

// candidates returns the number of regions with an application.
func (w standbyWorld) candidates() int {
	if w.witness {
		return w.Regions - 1
	}
	return w.Regions
}

func (w standbyWorld) String() string {
	return fmt.Sprintf("%v, witness %t, extra nodes in %v, shared backends %t, primary check %t",
		w.World, w.witness, w.ExtraNodes, w.SharedBackends, w.primaryCheck)
}

// standbyRun runs the cluster, the applications and the clients of a standbyWorld.
type standbyRun struct {
	*worldCluster
	setup      standbyWorld
	random     *rand.Rand
	firstSites []worldSite // by machine
	poweredOff sync.Map    // has a netip.Addr key for each address that drops all packets
	backup     []byte      // taken at the first checkpoint
	top        int         // the region that the service document prefers
	served     bool        // at the last checkpoint
	settled    bool        // there has been no event since the last checkpoint

	// mu guards the model. Only the test's goroutine changes the faults in it, and may read those without the lock.
	mu    sync.Mutex
	model *standbyModel
}

func testStandbyWorld(t *testing.T, seed uint64, dir string) {
	random := rand.New(rand.NewPCG(seed, 0x7374616e646279))
	w := newStandbyWorld(seed, random)
	r := &standbyRun{
		worldCluster: newWorldCluster(t, w.World, dir, worldService{witness: w.witness}),
		setup:        w, random: random, model: newStandbyModel(w),
	}
	defer r.stop()
	t.Log(w)
	r.configure()
	r.repairAll()
	time.Sleep(worldSettling)
	r.checkpoint()
	r.backup = must[[]byte](t)(takeBackup(t.Context(), r.serving(0)))
	for range standbyEvents {
		if r.nextEvent(); !r.settled && random.IntN(3) == 0 {
			r.pass(time.Duration(random.IntN(16_000)) * time.Millisecond)
		} else {
			r.settle()
		}
	}
	r.repairAll()
	r.settle()
	r.recover()
	if *simLogs {
		t.Log(r.log.String())
	}
}

func (r *standbyRun) locked(f func(m *standbyModel)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(r.model)
}

func (r *standbyRun) configure() {
	r.firstSites = slices.Clone(r.net.machines)
	for _, s := range r.firstSites {
		r.net.addMachine(s.shifted(standbyAddressOffset))
	}
	r.net.SetFirewall(r.allows)
	r.editNodeFile = func(_ int, text string) string {
		for machine, first := range r.firstSites {
			for i, address := range r.net.machines[machine].nodeAddresses() {
				text = strings.ReplaceAll(text, first.nodeAddresses()[i].String(), address.String())
			}
		}
		return text
	}
	clockErrors := make([]time.Duration, len(r.nodes))
	for i := range clockErrors {
		clockErrors[i] = oneOf(r.random, 0, 0, -5*time.Hour, 3*time.Hour)
	}
	r.editSystem = func(machine int, s *base.System) {
		s.ClockError = clockErrors[machine]
		s.DiskFault = func() (err error) {
			r.locked(func(m *standbyModel) { err = map[bool]error{true: store.ErrStalled}[m.nodes[machine].hung] })
			return err
		}
	}
	if r.setup.primaryCheck || r.world.Gateways {
		r.setProfileKey(r.endpoints())
	}
}

func (r *standbyRun) allows(from, to netip.AddrPort) bool {
	_, sourceOff := r.poweredOff.Load(from.Addr())
	_, destinationOff := r.poweredOff.Load(to.Addr())
	source, fromRegion := r.net.regions[from.Addr()]
	destination, toRegion := r.net.regions[to.Addr()]
	link := linkWorks
	if fromRegion && toRegion {
		r.locked(func(m *standbyModel) { link = m.regions[source].links[destination] })
	}
	clusterPort := to.Port() == worldGossipPort || to.Port() == worldStreamPort
	blocked := link == linkCut || link == linkPortsBlocked && clusterPort
	return !sourceOff && !destinationOff && !blocked && r.net.allows(from, to)
}

// startApp starts a region's application and database.
func (r *standbyRun) startApp(region int) {
	handler := http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		switch request.URL.Path {
		case "/status":
		case "/primary":
			r.locked(func(m *standbyModel) {
				if !m.regions[region].isPrimary {
					w.WriteHeader(http.StatusServiceUnavailable)
				}
			})
		default:
			r.locked(func(m *standbyModel) {
				if m.regions[region].busyUntil.Before(time.Now()) && m.active != region {
					r.logf("  region %d gets requests", region)
				}
				m.received(region, standbyWork)
			})
			time.Sleep(standbyWork)
		}
	})
	r.setPower(r.net.sites[region].appAddresses(), true)
	for _, port := range []int{worldAppPort, standbyDatabasePort} {
		l := must[net.Listener](r.t)(r.net.host(r.net.sites[region].backend).Listen(fmt.Sprint(":", port)))
		r.tasks.Go(func() { _ = http.Serve(l, handler) })
	}
	r.locked(func(m *standbyModel) { m.regions[region].appUp = true })
}

// frontends lists the machines that clients can use.
func (r *standbyRun) frontends() []int {
	return indexesWhere(len(r.nodes), func(i int) bool {
		return r.model.reachable(i) && r.net.machines[i].region < r.setup.candidates()
	})
}

// pass lets time pass while clients use every gateway, whatever DNS says.
func (r *standbyRun) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(min(time.Second, time.Until(end))) {
		r.locked((*standbyModel).update)
		for _, machine := range r.frontends() {
			if site := r.net.machines[machine]; r.world.Gateways {
				r.tasks.Go(func() { r.request(machine, site) })
			}
		}
		r.stopIfViolated()
	}
}

// request sends a request. It must succeed at an undisturbed active location, and during a planned switchover.
func (r *standbyRun) request(machine int, site worldSite) {
	var required, planned bool
	undisturbed := func(m *standbyModel) bool { return !m.disturbed && m.nodes[machine].steady }
	r.locked(func(m *standbyModel) {
		planned = m.target != world.Nowhere
		required = undisturbed(m) && site.region == m.active
	})
	sent := time.Now()
	err := r.sendToGateway(site, "/x", false, 20*time.Second)
	r.locked(func(m *standbyModel) {
		switching := m.target != world.Nowhere
		delayed := time.Since(sent) > standbyResponse && !switching
		if (required || planned && switching) && undisturbed(m) && (err != nil || delayed) {
			m.violate("no harm: a request at node %d took %v, with the error %v", machine, time.Since(sent), err)
		}
	})
}

// resolve returns the regions in a name server's answers.
func (r *standbyRun) resolve(machine int) (regions []int) {
	n := r.serving(machine)
	if n == nil {
		return nil
	}
	for _, family := range r.world.Families() {
		kind := map[world.Family]string{world.IPv4: "A ", world.IPv6: "AAAA "}[family]
		query := must[[]byte](r.t)(dnstest.Query(kind + worldName + "."))
		addresses, _, _ := dnstest.Addresses(n.Serve.DNS.Server().Respond(query, r.net.sites[0].client[family]))
		for _, address := range addresses {
			regions = append(regions, r.net.regions[address])
		}
	}
	return slices.Compact(regions)
}

// settle waits until the latest events have been detected, and runs a checkpoint.
func (r *standbyRun) settle() {
	if !r.settled {
		r.pass(standbySettling)
		r.checkpoint()
	}
}

// checkpoint checks that clients are served by the active location and by all nodes that are in contact with it.
func (r *standbyRun) checkpoint() {
	var requests sync.WaitGroup
	began := time.Now()
	machines, answers, errs := r.frontends(), make([][]int, len(r.nodes)), make([]error, len(r.nodes))
	for _, i := range machines {
		if answers[i] = r.resolve(i); r.world.Gateways {
			requests.Go(func() { errs[i] = r.sendToGateway(r.net.machines[i], "/x", false, standbyResponse) })
		}
	}
	requests.Wait()
	r.locked(func(m *standbyModel) {
		serves := func(region int) bool {
			// DNS may name a standby whose gateways relay.
			wrong := func(at int) bool { return at != region && !(r.world.Gateways && m.inContact(at, region)) }
			fails := func(i int) bool {
				failed := errs[i] != nil || answers[i] == nil || slices.ContainsFunc(answers[i], wrong)
				return failed && m.linked(m.nodes[i].region, region)
			}
			used := !r.world.Gateways || m.regions[region].busyUntil.After(began)
			return used && m.healthy(region) && m.hasNode(region) && !slices.ContainsFunc(machines, fails)
		}
		serving, required := indexesWhere(r.setup.candidates(), serves), m.mustServe()
		r.logf("  checkpoint: served by %v, required %t", serving, required)
		r.settled, r.served = true, serving != nil
		switch {
		case !required && (serving == nil || !r.world.Gateways && !m.answersAreCurrent()):
		case serving == nil:
			m.violate("served: the nodes answer with the regions %v, and requests fail with %v", answers, errs)
		case m.target != world.Nowhere && !serves(m.target):
			m.violate("served: regions %v serve after a switchover to region %d", serving, m.target)
		case len(serving) == 1:
			m.checkUse(serving[0], "the clients")
			m.moveTo(serving[0])
			m.confirm()
		}
	})
	r.stopIfViolated()
}

func (r *standbyRun) stopIfViolated() {
	var violations string
	if r.locked(func(m *standbyModel) { violations = strings.Join(m.violations, "\n") }); violations == "" {
		return
	}
	for _, s := range r.statuses() {
		for _, p := range s.Problems {
			if *simLogs {
				r.logf("status in region %d: %s: %s", s.Region, p.Code, p.Text)
			}
		}
	}
	r.t.Fatalf("\n%s%s\nTo reproduce it, run: "+goTest+" -run TestStandbyWorlds -seed %d -count 3 -logs",
		r.log.String(), violations, r.world.Seed)
}
