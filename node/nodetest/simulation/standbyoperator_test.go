package simulation

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/internal/testing/world"
	"meridian/node"
	"meridian/node/declare/backup"
	"meridian/routing"
)

// This file holds what an operator does in TestStandbyWorlds. Each event reports whether it was possible.

// operator returns a random running node, or nil if the cluster is not in a state for planned changes.
func (r *standbyRun) operator() *node.Node {
	machine, ok := r.choose(len(r.nodes), func(i int) bool {
		m, region := r.model, r.net.machines[i].region
		return r.serving(i) != nil && !m.nodes[i].hung && m.hasMajority(region, true) && m.mayResume(region) && !m.mayAsk
	})
	if !ok || !r.settled || r.model.partitioned() {
		return nil
	}
	return r.serving(machine)
}

// command runs an operator's command while the clients continue.
func (r *standbyRun) command(run func() error) error {
	result := make(chan error, 1)
	for r.tasks.Go(func() { result <- run() }); len(result) == 0; {
		r.pass(time.Second)
	}
	return <-result
}

// mustSucceed is like command, for one that the cluster has no reason to refuse.
func (r *standbyRun) mustSucceed(run func() error) {
	if err := r.command(run); err != nil {
		r.locked(func(m *standbyModel) { m.violate("served: the command failed: %v", err) })
	}
}

func (r *standbyRun) release() bool {
	n := r.operator()
	region, ok := r.choose(r.setup.candidates(), func(i int) bool { return r.model.regions[i].stale })
	if n == nil || !ok || r.setup.primaryCheck {
		return false
	}
	r.releaseAt(n, region)
	return true
}

func (r *standbyRun) releaseAt(n *node.Node, region int) {
	r.begin("region %d is released", region)
	r.locked(func(m *standbyModel) { m.regions[region].stale, m.regions[region].mayBeDeposed = false, false })
	r.mustSucceed(func() error { return r.releaseLocation(n, region) })
}

func (r *standbyRun) switchToStandby() bool {
	n, m := r.operator(), r.model
	region, ok := r.choose(r.setup.candidates(), func(i int) bool {
		drainable := m.hasAllNodes(m.active) || !m.twoLocations() && !m.unfenced
		return i != m.active && m.canTakeOver(i) && drainable && !m.undecided() && m.activated == world.Nowhere
	})
	if n == nil || !ok || r.setup.primaryCheck {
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
		r.mustSucceed(func() error { return r.switchover(n, region, true) })
		r.expectIdle(2 * time.Second)
	}
	r.locked(func(m *standbyModel) { m.regions[region].mayBeActive = true })
	r.mustSucceed(func() error { return r.switchover(n, region, false) })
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

// withdraw disables or drills a location until a timer ends that. The cluster may refuse.
func (r *standbyRun) withdraw() bool {
	const duration = time.Minute
	n, region, mode := r.operator(), r.victim(), oneOf(r.random, "disable", "drain", "outage")
	if n == nil || region >= r.setup.candidates() || r.model.activated != world.Nowhere {
		return false
	}
	r.begin("%s of region %d", mode, region)
	r.locked(func(m *standbyModel) {
		m.regions[region].withdrawn = true
		m.update()
	})
	err := r.command(func() (err error) {
		location := simLocations()[region]
		if mode == "disable" {
			change := api.Switch{Object: "location/" + location, Property: "disableGateway", Text: "true", For: duration}
			_, err = n.Declare.Overrides.Switch(r.t.Context(), []api.Switch{change}, exerciseOptions())
		} else {
			order := api.DrillOrder{Location: location, Mode: mode, For: duration.String(), Force: true}
			_, err = n.Decide.Drills.StartDrill(r.t.Context(), order, exerciseOptions())
		}
		return err
	})
	r.logf("  error: %v", err)
	r.pass(duration + standbyDetection)
	r.locked(func(m *standbyModel) { m.regions[region].withdrawn = false })
	r.settle()
	return true
}

// reorder gives another location the best priority. The cluster may hold the plan, or apply it much later.
func (r *standbyRun) reorder() bool {
	if r.operator() == nil || r.setup.primaryCheck || !r.world.Gateways {
		return false
	}
	before, top := r.endpoints(), r.random.IntN(r.setup.candidates())
	r.top = top
	r.begin("the plan prefers region %d", top)
	r.locked(func(m *standbyModel) { m.preferred, m.disturbed = append(m.preferred, top), true })
	r.editDocument(before, r.endpoints())
	r.settle()
	return true
}

// endpoints returns the key of the profile that lists them.
func (r *standbyRun) endpoints() string {
	text := "endpoints:"
	for i := range r.setup.candidates() {
		s := r.net.sites[(i+r.top)%r.setup.candidates()]
		text += fmt.Sprintf("\n      - {name: %s, location: %[1]s, priority: %d", s.location(), i+1)
		if r.setup.primaryCheck {
			text += fmt.Sprintf(", primaryCheck: 'http://%s/primary'", netip.AddrPortFrom(s.backend, standbyDatabasePort))
		}
		text += "}"
	}
	return text
}

// rescue follows the runbook if nothing is served: it stops the locations that are out of contact, and activates one.
func (r *standbyRun) rescue() bool {
	m := r.model
	machine, ok := r.choose(len(r.nodes), func(i int) bool {
		region := m.nodes[i].region
		usable := region < r.setup.candidates() && m.healthy(region) && (!r.setup.primaryCheck || m.regions[region].isPrimary)
		return usable && r.serving(i) != nil && !m.nodes[i].hung && !m.nodes[i].rebuilt
	})
	if !ok || !r.settled || r.served {
		return false
	}
	region := m.nodes[machine].region
	r.begin("region %d is activated", region)
	for other := range r.world.Regions {
		if !m.linked(region, other) && m.hasNode(other) {
			r.stopNodes(false, r.machinesIn(other)...)
		}
	}
	r.pass(time.Minute)
	r.activateAt(machine, region)
	return true
}

func (r *standbyRun) activateAt(machine, region int) {
	r.locked(func(m *standbyModel) {
		m.mayMove()
		for i := range m.regions {
			m.regions[i].mayBeDeposed = i != region
		}
		m.regions[region].stale, m.regions[region].mayBeActive = false, true
		m.activated, m.disturbed, m.unfenced = region, true, true
	})
	r.mustSucceed(func() error { return r.activate(r.serving(machine), region) })
	r.locked(func(m *standbyModel) { m.moveTo(region) })
	r.settle()
}

// automate ends an activation.
func (r *standbyRun) automate() bool {
	n := r.operator()
	if n == nil || r.model.activated == world.Nowhere {
		return false
	}
	r.begin("the activation ends")
	r.locked(func(m *standbyModel) { m.activated, m.disturbed = world.Nowhere, true })
	r.mustSucceed(func() error { return r.activate(n, world.Nowhere) })
	r.settle()
	return true
}

// restore loses the data of all nodes, and restores the backup that was taken at the start.
func (r *standbyRun) restore() bool {
	if !r.settled {
		return false
	}
	r.repairNetwork()
	r.begin("the backup is restored")
	all := indexesWhere(len(r.nodes), func(int) bool { return true })
	r.stopNodes(false, all...)
	r.pass(standbyDetection)
	for _, i := range all {
		r.check(os.RemoveAll(r.dataDir(i)))
	}
	first := r.random.IntN(r.setup.candidates())
	_, err := backup.Restore(r.t.Context(), r.nodeConfig(first), bytes.NewReader(r.backup), false)
	r.check(err)
	r.locked(func(m *standbyModel) {
		m.mayAsk, m.activated, m.preferred = true, world.Nowhere, append(m.preferred, 0, r.top)
		for i := range m.nodes {
			m.nodes[i].rebuilt, m.nodes[i].mayVote = false, true
		}
		for i := range m.regions {
			m.regions[i].stale = m.regions[i].stale || !r.setup.primaryCheck
		}
	})
	r.startNodes(first)
	r.pass(time.Duration(r.random.IntN(20)) * time.Second)
	r.repairAll()
	r.settle()
	return r.rescue() || true
}

// recover does what the statuses advise once everything runs, after which the service must work as at the start.
func (r *standbyRun) recover() {
	for r.model.isSplit() {
		r.demote()
	}
	for i, n := range r.model.nodes {
		if n.rebuilt {
			r.begin("the predecessors of node %d are forgotten", i)
			other := r.serving((i + 1) % len(r.nodes))
			_ = r.command(func() error { // it has none if it was never in contact before
				_, err := other.API.Views.ForgetNode(r.t.Context(), r.net.machines[i].name, operatorOptions())
				return err
			})
		}
	}
	if slices.ContainsFunc(r.model.nodes, func(n modelNode) bool { return n.rebuilt }) {
		r.locked(func(m *standbyModel) {
			for i := range m.nodes {
				m.nodes[i].rebuilt, m.mayAsk = false, true
			}
		})
	}
	r.settle()
	r.rescue()
	r.automate()
	if !r.served {
		r.locked(func(m *standbyModel) { m.violate("served: nothing is served after all repairs") })
	}
	r.switchToStandby()
	r.stopIfViolated()
}
