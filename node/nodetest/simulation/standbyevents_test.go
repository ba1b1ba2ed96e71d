package simulation

import (
	"net/netip"
	"os"
	"slices"
	"time"

	"meridian/internal/testing/world"
)

// This file holds the events of TestStandbyWorlds. Each reports whether it was possible.

// nextEvent runs a random event. An event that is listed twice is twice as likely.
func (r *standbyRun) nextEvent() {
	events := []func() bool{
		r.loseNode, r.loseNode, r.loseRegion, r.loseRegion, r.loseApp, r.partition, r.partition, r.reboot,
		r.bootNode, r.bootNode, r.bootRegion, r.bootRegion, r.bootRegion, r.bootRegion,
		r.repairNetwork, r.repairNetwork, r.repairNetwork, r.repairNetwork,
		r.rebuild, r.rebuild, r.rebuild, r.switchToStandby, r.release, r.release,
		r.promote, r.promote, r.promote, r.promote, r.demote, r.restartDatabase, r.restartDatabase,
		r.hangDisk, r.hangDisk, r.withdraw, r.withdraw, r.withdraw, r.reorder, r.reorder, r.restore,
		r.rescue, r.rescue, r.rescue, r.rescue, r.automate, r.automate,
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
		r.locked(func(m *standbyModel) { m.nodes[i].running, m.nodes[i].steady, m.faulty = false, false, true })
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
			r.locked(func(m *standbyModel) { m.nodes[i].running, m.nodes[i].mayVote, m.nodes[i].hung = true, true, false })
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

// rebuild replaces the stopped machines of a region, or else a running one, whatever the state of the network.
func (r *standbyRun) rebuild() bool {
	machine, stopped := r.choose(len(r.nodes), func(i int) bool { return r.nodes[i] == nil })
	if !r.settled || !stopped && r.random.IntN(3) > 0 {
		return false
	}
	machines := []int{r.random.IntN(len(r.nodes))}
	if stopped {
		running := func(i int) bool { return r.nodes[i] != nil }
		machines = slices.DeleteFunc(r.machinesIn(r.net.machines[machine].region), running)
	}
	// A cluster in which no other location of the profile remembers anything cannot be told from a new one.
	if _, ok := r.choose(r.setup.candidates(), func(i int) bool {
		return i != r.net.machines[machines[0]].region && !r.model.anyNode(i, func(n modelNode) bool { return n.rebuilt })
	}); !ok {
		return false
	}
	offset := oneOf(r.random, 0, standbyAddressOffset)
	r.begin("nodes %v are rebuilt with the address offset %d", machines, offset)
	r.stopNodes(false, machines...)
	r.pass(2 * time.Second)
	for _, i := range machines {
		r.check(os.RemoveAll(r.dataDir(i)))
		r.net.machines[i] = r.firstSites[i].shifted(offset)
		r.locked(func(m *standbyModel) { m.nodes[i].rebuilt = true })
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
	r.locked(func(m *standbyModel) {
		for i := range m.nodes {
			m.nodes[i].hung = false
		}
	})
	for region := range r.world.Regions {
		r.startRegion(region)
	}
}

// hangDisk makes the writes of a node fail as they do on a hung disk, or ends that.
func (r *standbyRun) hangDisk() bool {
	machine, ok := r.choose(len(r.nodes), func(i int) bool { return r.serving(i) != nil })
	if ok {
		r.begin("the disk of node %d hangs: %t", machine, !r.model.nodes[machine].hung)
		r.locked(func(m *standbyModel) { m.nodes[machine].hung = !m.nodes[machine].hung })
	}
	return ok
}

// promote makes another database the primary. Patroni demotes the previous one. In a standby cluster, an operator
// promotes it once the previous one is lost, which then returns as a second primary.
func (r *standbyRun) promote() bool {
	m := r.model
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return !m.regions[i].isPrimary && m.healthy(i) })
	if !ok || !r.setup.primaryCheck || m.isSplit() || m.activated != world.Nowhere {
		return false
	}
	old := slices.IndexFunc(m.regions, func(r modelRegion) bool { return r.isPrimary })
	cutOff := !m.twoLocations() && !m.anyRegion(func(i int) bool { return i != old && m.inContact(old, i) })
	stays := r.world.Gateways && r.settled && (!m.hasNode(old) || cutOff)
	wasCalm := r.settled && r.served && !m.partitioned() && m.hasNode(old)
	r.begin("the database in region %d is promoted (the previous one stays primary: %t)", region, stays)
	r.locked(func(m *standbyModel) {
		m.update()
		m.regions[old].isPrimary = stays
		m.regions[old].mayBeDeposed = m.regions[old].mayBeDeposed || !wasCalm
		m.regions[region].mayBeDeposed = m.regions[region].mayBeDeposed || stays && !m.mayFollow(region)
		m.regions[region].isPrimary, m.regions[region].stale, m.regions[region].mayBeActive = true, false, true
		m.disturbed = true
	})
	if wasCalm {
		r.pass(standbyPromotion)
		r.checkpoint()
	} else if stays {
		r.settle()
	}
	return true
}

// demote makes a second primary a replica.
func (r *standbyRun) demote() bool {
	m := r.model
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return i != m.active && m.regions[i].isPrimary })
	if ok = ok && m.isSplit(); ok {
		r.begin("the database in region %d is demoted", region)
		r.locked(func(m *standbyModel) { m.regions[region].isPrimary, m.regions[region].mayBeDeposed = false, true })
	}
	return ok
}

// restartDatabase makes the active location's primary return 503 for a while, as in a switchover within it.
func (r *standbyRun) restartDatabase() bool {
	m := r.model
	if !r.setup.primaryCheck || !r.settled || !r.served || !m.regions[m.active].isPrimary {
		return false
	}
	region := m.active
	r.begin("the database in region %d restarts", region)
	r.locked(func(m *standbyModel) {
		m.update()
		m.regions[region].isPrimary, m.disturbed = false, true
	})
	r.pass(time.Duration(2+r.random.IntN(20)) * time.Second)
	r.locked(func(m *standbyModel) { m.regions[region].isPrimary = true })
	return true
}
