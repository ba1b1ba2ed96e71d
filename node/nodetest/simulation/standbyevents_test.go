package simulation

import (
	"net/netip"
	"os"
	"slices"
	"time"

	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/routing"
)

// This file holds the events of TestStandbyWorlds. Each reports whether it was possible.

// nextEvent runs a random event. An event that is listed twice is twice as likely.
func (r *standbyRun) nextEvent() {
	events := []func() bool{
		r.loseNode, r.loseNode, r.loseRegion, r.loseRegion, r.loseApp, r.partition, r.partition, r.reboot,
		r.bootNode, r.bootNode, r.bootRegion, r.bootRegion, r.bootRegion, r.bootRegion,
		r.repairNetwork, r.repairNetwork, r.repairNetwork, r.repairNetwork,
		r.rebuild, r.rebuild, r.rebuild, r.switchToStandby, r.release, r.release, r.promote, r.promote, r.promote,
	}
	for done := false; !done; {
		done = oneOf(r.random, events...)()
	}
}

func (r *standbyRun) begin(format string, args ...any) {
	r.logf(format, args...)
	r.settled = false
}

// choose returns a random number below n that meets a condition. It holds the model's lock meanwhile.
func (r *standbyRun) choose(n int, meets func(int) bool) (chosen int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if found := indexesWhere(n, meets); found != nil {
		return oneOf(r.random, found...), true
	}
	return 0, false
}

// victim returns a random region, and prefers the active one.
func (r *standbyRun) victim() (region int) {
	other := r.random.IntN(r.world.Regions)
	r.locked(func(m *standbyModel) { region = oneOf(r.random, m.active, other, other) })
	return region
}

func (r *standbyRun) machinesIn(region int) []int {
	return indexesWhere(len(r.nodes), func(i int) bool { return r.net.machines[i].region == region })
}

func (r *standbyRun) setPower(addresses []netip.Addr, on bool) {
	for _, a := range addresses {
		if on {
			r.poweredOff.Delete(a)
		} else {
			r.poweredOff.Store(a, true)
		}
	}
}

// stopNodes kills nodes. A machine that still has power refuses connections.
func (r *standbyRun) stopNodes(power bool, machines ...int) {
	for _, i := range machines {
		r.setPower(r.net.machines[i].nodeAddresses(), power)
		r.locked(func(m *standbyModel) { m.nodes[i].running, m.nodes[i].steady = false, false })
	}
	r.locked((*standbyModel).update)
	for _, i := range machines {
		r.kill(i)
	}
}

func (r *standbyRun) startNodes(machines ...int) {
	for _, i := range machines {
		if r.nodes[i] == nil {
			r.setPower(r.net.machines[i].nodeAddresses(), true)
			r.locked(func(m *standbyModel) { m.nodes[i].running, m.nodes[i].mayVote = true, true })
			r.start(i)
		}
	}
}

func (r *standbyRun) stopApp(region int, power bool) {
	r.locked(func(m *standbyModel) {
		m.regions[region].appUp, m.regions[region].busyUntil = false, time.Time{}
		m.update()
	})
	r.setPower(r.net.sites[region].appAddresses(), power)
	r.setApp(region, false)
}

func (r *standbyRun) appDown(region int) bool {
	return region < r.setup.candidates() && !r.model.regions[region].appUp
}

func (r *standbyRun) startRegion(region int) {
	if r.appDown(region) {
		r.startApp(region)
	}
	r.startNodes(r.machinesIn(region)...)
}

func (r *standbyRun) loseNode() bool {
	machine, ok := r.choose(len(r.nodes), func(i int) bool { return r.nodes[i] != nil })
	if power := oneOf(r.random, false, false, true); ok {
		r.begin("node %d stops (power %t)", machine, power)
		r.stopNodes(power, machine)
	}
	return ok
}

func (r *standbyRun) loseRegion() bool {
	region := r.victim()
	if r.nodes[region] == nil {
		return false
	}
	r.begin("region %d loses power", region)
	r.stopApp(region, false)
	r.stopNodes(false, r.machinesIn(region)...)
	return true
}

func (r *standbyRun) loseApp() bool {
	region := r.victim()
	if !r.model.regions[region].appUp {
		return false
	}
	r.begin("the application in region %d stops", region)
	r.stopApp(region, true)
	return true
}

// reboot takes about as long as the failover delay, so that the nodes can return during a takeover.
func (r *standbyRun) reboot() bool {
	machines := r.machinesIn(r.victim())
	machines = oneOf(r.random, machines, []int{oneOf(r.random, machines...)})
	downtime := time.Duration(1000+r.random.IntN(15_000)) * time.Millisecond
	r.begin("nodes %v reboot in %v", machines, downtime)
	r.stopNodes(false, machines...)
	r.pass(downtime)
	r.startNodes(machines...)
	return true
}

func (r *standbyRun) bootNode() bool {
	machine, ok := r.choose(len(r.nodes), func(i int) bool { return r.nodes[i] == nil })
	if ok {
		r.begin("node %d starts", machine)
		r.startNodes(machine)
	}
	return ok
}

func (r *standbyRun) bootRegion() bool {
	region, ok := r.choose(r.world.Regions, func(i int) bool { return r.appDown(i) || !r.model.hasNode(i) })
	if ok {
		r.begin("everything in region %d starts", region)
		r.startRegion(region)
	}
	return ok
}

// rebuild replaces the stopped machines of a region, or else a running one. As the manual requires, the new
// nodes can reach the cluster.
func (r *standbyRun) rebuild() bool {
	machine, stopped := r.choose(len(r.nodes), func(i int) bool { return r.nodes[i] == nil })
	_, survivor := r.choose(len(r.nodes), func(i int) bool { return r.model.nodes[i].steady })
	if !r.settled || !survivor || r.model.partitioned() || !stopped && r.random.IntN(3) > 0 {
		return false
	}
	machines := []int{r.random.IntN(len(r.nodes))}
	if stopped {
		running := func(i int) bool { return r.nodes[i] != nil }
		machines = slices.DeleteFunc(r.machinesIn(r.net.machines[machine].region), running)
	}
	offset := oneOf(r.random, 0, standbyAddressOffset)
	r.begin("nodes %v are rebuilt with the address offset %d", machines, offset)
	r.stopNodes(false, machines...)
	r.pass(2 * time.Second)
	for _, i := range machines {
		r.check(os.RemoveAll(r.dataDir(i)))
		r.net.machines[i] = r.firstSites[i].shifted(offset)
		r.locked(func(m *standbyModel) { m.nodes[i].rebuilt, m.nodes[i].rebuiltAt = true, time.Now() })
	}
	r.startRegion(r.net.machines[machines[0]].region)
	r.settle()
	return true
}

// partition makes a region go dark, or breaks one or all of its links to other regions.
func (r *standbyRun) partition() bool {
	region := r.victim()
	if r.random.IntN(4) == 0 {
		r.begin("region %d goes dark", region)
		r.locked(func(m *standbyModel) { m.regions[region].dark = true })
		faults := slices.Concat(r.net.current.Load().Faults, []world.Fault{{Kind: world.Dark, Region: region}})
		r.net.setFaults(r.world.With(faults...))
		return true
	}
	others := indexesWhere(r.world.Regions, func(i int) bool { return i != region })
	others = oneOf(r.random, others, []int{oneOf(r.random, others...)})
	fault := oneOf(r.random, linkCut, linkPortsBlocked)
	r.begin("region %d is cut off from %v (only the cluster's ports: %t)", region, others, fault == linkPortsBlocked)
	r.locked(func(m *standbyModel) {
		for _, other := range others {
			m.regions[region].links[other], m.regions[other].links[region] = fault, fault
		}
	})
	return true
}

func (r *standbyRun) repairNetwork() bool {
	if !r.model.partitioned() {
		return false
	}
	r.begin("the network is repaired")
	r.net.setFaults(r.world)
	r.locked(func(m *standbyModel) {
		for i := range m.regions {
			m.regions[i].dark = false
			clear(m.regions[i].links)
		}
	})
	return true
}

func (r *standbyRun) repairAll() {
	r.repairNetwork()
	r.begin("everything starts")
	for region := range r.world.Regions {
		r.startRegion(region)
	}
}

// promote makes another database the primary, as Patroni would.
func (r *standbyRun) promote() bool {
	m := r.model
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return i != m.primary && m.healthy(i) })
	if !ok || !r.setup.primaryCheck {
		return false
	}
	wasSettled := r.settled
	r.begin("the database in region %d is promoted", region)
	r.locked(func(m *standbyModel) {
		m.update()
		m.primary = region
	})
	if wasSettled {
		r.pass(standbyPromotion)
		r.checkpoint()
	}
	return true
}

// operator returns a random running node, or nil if the cluster is not in a state for planned changes.
func (r *standbyRun) operator() *node.Node {
	machine, ok := r.choose(len(r.nodes), func(i int) bool {
		region := r.net.machines[i].region
		return r.serving(i) != nil && r.model.hasMajority(region) && r.model.mayResume(region) && !r.model.diverged
	})
	if !ok || !r.settled || r.model.partitioned() || r.setup.primaryCheck {
		return nil
	}
	return r.serving(machine)
}

// command runs an operator's command while the clients continue.
func (r *standbyRun) command(run func() error) {
	result := make(chan error, 1)
	for r.tasks.Go(func() { result <- run() }); len(result) == 0; {
		r.pass(time.Second)
	}
	if err := <-result; err != nil {
		r.locked(func(m *standbyModel) { m.violate("served: the command failed: %v", err) })
	}
}

func (r *standbyRun) release() bool {
	n := r.operator()
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return r.model.regions[i].deposed })
	if n == nil || !ok {
		return false
	}
	r.releaseAt(n, region)
	return true
}

func (r *standbyRun) releaseAt(n *node.Node, region int) {
	r.begin("region %d is released", region)
	r.locked(func(m *standbyModel) { m.regions[region].deposed, m.regions[region].mayBeDeposed = false, false })
	r.command(func() error { return r.releaseLocation(n, region) })
}

func (r *standbyRun) switchToStandby() bool {
	n, m := r.operator(), r.model
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return i != m.active && m.canTakeOver(i) })
	if n == nil || !ok {
		return false
	}
	if m.regions[region].mayBeDeposed {
		r.releaseAt(n, region)
		if n.Decide.Active.IsActive("www", routing.LocationName(r.net.sites[region].location())) {
			return true // it has replaced a failed location, so there is nothing to switch
		}
	}
	pause := oneOf(r.random, false, true) && r.world.Gateways
	r.begin("switchover to region %d (pause %t)", region, pause)
	r.locked(func(m *standbyModel) { m.target = region })
	if pause {
		r.command(func() error { return r.switchover(n, region, true) })
		r.expectIdle(2 * time.Second)
	}
	r.locked(func(m *standbyModel) { m.regions[region].mayBeActive = true })
	r.command(func() error { return r.switchover(n, region, false) })
	r.pass(5 * time.Second)
	r.checkpoint()
	return true
}

// expectIdle lets time pass, and checks that no application has a request meanwhile.
func (r *standbyRun) expectIdle(d time.Duration) {
	from := time.Now()
	r.pass(d)
	r.locked(func(m *standbyModel) {
		if m.anyCandidate(func(i int) bool { return m.regions[i].busyUntil.After(from) }) {
			m.violate("no overlap: an application has requests during the pause")
		}
	})
}
