package simulation

import (
	"fmt"
	"slices"
	"time"

	"meridian/internal/testing/world"
)

// This file holds the model that judges TestStandbyWorlds. It knows only what the test has broken and what
// applications and clients have received, and uses no code of the product. Where timing decides the outcome,
// it allows every possible one until the next checkpoint.

const (
	standbyDetection = 20 * time.Second // until all nodes have noticed a repair
	standbyPromotion = 3 * time.Second  // until requests follow the database
)

type linkFault int

const (
	linkWorks linkFault = iota
	linkCut
	linkPortsBlocked // only the cluster's ports
)

type modelNode struct {
	region  int
	running bool
	hung    bool // its disk
	steady  bool // it has been running, and in contact with a majority, since the last checkpoint that served
	mayVote bool // it, or the node that it replaces, may be a voter
	rebuilt bool // it has lost its data, and no majority has admitted it since
}

type modelRegion struct {
	appUp, dark bool
	links       map[int]linkFault // by the other region
	withdrawn   bool              // it is disabled or drilled
	isPrimary   bool              // its database says so

	// stale is true if another region has had requests since its last one, and no operator or database has
	// said that it is up to date.
	stale                     bool
	mayBeActive, mayBeDeposed bool

	failedAt  time.Time // when it last could look failed to other locations
	primaryAt time.Time // when its database last said that it is the primary
	busyUntil time.Time // when its application finishes its requests
}

type standbyModel struct {
	setup   standbyWorld
	nodes   []modelNode
	regions []modelRegion

	active    int   // the location that was last seen serving
	target    int   // of a switchover in progress, or world.Nowhere
	activated int   // by an operator, or world.Nowhere
	preferred []int // by plans that may not have moved the service yet
	unfenced  bool  // a stopped gateway may not have learned that an activation has ended

	// These fields describe the time since the last checkpoint at which clients were served.
	disturbed    bool // the active location may have had a reason to stop
	faulty       bool // a node has stopped, or a link has failed
	majorityLost bool // possibly, no location reached a majority
	mayAsk       bool // the cluster may need an operator to name the active location

	violations []string
}

func newStandbyModel(w standbyWorld) *standbyModel {
	m := &standbyModel{setup: w, target: world.Nowhere, activated: world.Nowhere, disturbed: true}
	for region := range w.Regions {
		first := region == 0
		m.regions = append(m.regions, modelRegion{links: map[int]linkFault{}, mayBeActive: first, isPrimary: first})
		m.nodes = append(m.nodes, modelNode{region: region})
	}
	for _, region := range w.ExtraNodes {
		m.nodes = append(m.nodes, modelNode{region: region})
	}
	return m
}

func (m *standbyModel) violate(format string, args ...any) {
	m.violations = append(m.violations, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// indexesWhere lists the numbers below n that meet a condition.
func indexesWhere(n int, meets func(int) bool) (found []int) {
	for i := range n {
		if meets(i) {
			found = append(found, i)
		}
	}
	return found
}

func (m *standbyModel) anyRegion(meets func(int) bool) bool {
	return indexesWhere(len(m.regions), meets) != nil
}

func (m *standbyModel) anyCandidate(meets func(int) bool) bool {
	return indexesWhere(m.setup.candidates(), meets) != nil
}

func (m *standbyModel) anyNode(region int, meets func(modelNode) bool) bool {
	return slices.ContainsFunc(m.nodes, func(n modelNode) bool { return n.region == region && meets(n) })
}

func (m *standbyModel) hasNode(region int) bool {
	return m.anyNode(region, func(n modelNode) bool { return n.running })
}

func (m *standbyModel) hasSteadyNode(region int) bool {
	return m.anyNode(region, func(n modelNode) bool { return n.steady })
}

func (m *standbyModel) hasAllNodes(region int) bool {
	return !m.anyNode(region, func(n modelNode) bool { return !n.running })
}

func (m *standbyModel) linked(a, b int) bool {
	return a == b || !m.regions[a].dark && !m.regions[b].dark && m.regions[a].links[b] == linkWorks
}

func (m *standbyModel) inContact(a, b int) bool {
	return m.linked(a, b) && m.hasNode(a) && m.hasNode(b)
}

func (m *standbyModel) partitioned() bool {
	return m.anyRegion(func(r int) bool { return m.regions[r].dark || len(m.regions[r].links) > 0 })
}

// reachable reports whether clients can use a node.
func (m *standbyModel) reachable(node int) bool {
	return m.nodes[node].running && !m.regions[m.nodes[node].region].dark
}

func (m *standbyModel) healthy(region int) bool {
	return m.regions[region].appUp && !m.regions[region].dark && (!m.setup.Gateways || m.hasNode(region))
}

func (m *standbyModel) twoLocations() bool { return len(m.regions) == 2 }

// hasMajority reports whether a region is in contact with all possible voters of most locations. Unless they
// only confirm leases, their disks must work.
func (m *standbyModel) hasMajority(region int, saves bool) bool {
	cannotVote := func(n modelNode) bool { return n.mayVote && (!n.running || n.rebuilt || n.hung && saves) }
	votes := indexesWhere(len(m.regions), func(r int) bool { return m.inContact(region, r) && !m.anyNode(r, cannotVote) })
	return 2*len(votes) > len(m.regions)
}

// canContinue reports whether a location must serve if it is the active one. A new leader needs disks.
func (m *standbyModel) canContinue(region int) bool {
	needsLease := m.setup.Gateways && !m.twoLocations() && m.activated != region
	r := m.regions[region]
	isPrimary := !m.setup.primaryCheck || r.isPrimary || m.activated == region
	return m.healthy(region) && isPrimary && (!needsLease || m.hasMajority(region, m.faulty))
}

// mayLookFailed reports whether other locations can have a reason to replace a location.
func (m *standbyModel) mayLookFailed(region int) bool {
	links := m.regions[region].links
	switch {
	case !m.healthy(region):
		return true
	case !m.setup.Gateways:
		return m.anyRegion(func(other int) bool { return links[other] == linkCut })
	default:
		return !m.twoLocations() && !m.hasMajority(region, m.faulty)
	}
}

// undecided reports whether the active location may have changed since the last checkpoint.
func (m *standbyModel) undecided() bool {
	return m.anyCandidate(func(r int) bool { return r != m.active && m.regions[r].mayBeActive })
}

// mayMove records that any standby may replace the locations that may be active.
func (m *standbyModel) mayMove() {
	for region := range m.setup.candidates() {
		r := &m.regions[region]
		r.mayBeDeposed, r.mayBeActive = r.mayBeDeposed || r.mayBeActive, r.mayBeActive || !r.stale
	}
}

// update records the possible consequences of the current faults.
func (m *standbyModel) update() {
	now := time.Now()
	m.faulty = m.faulty || m.partitioned()
	for region := range m.setup.candidates() {
		r := &m.regions[region]
		if r.isPrimary {
			r.primaryAt = now
		}
		if m.mayLookFailed(region) || r.withdrawn {
			r.failedAt = now
		}
		if r.mayBeActive && now.Sub(r.failedAt) < standbyDetection && m.activated == world.Nowhere && !m.setup.primaryCheck {
			m.moveFrom(region)
		}
	}
	for _, top := range m.preferred {
		if top != m.active && !m.regions[top].stale {
			m.mayMove()
			m.disturbed = true
		}
	}
	m.majorityLost = m.majorityLost || !m.anyRegion(func(r int) bool { return m.hasMajority(r, m.faulty) })
	m.disturbed = m.disturbed || !m.canContinue(m.active) || m.mayLookFailed(m.active) || m.regions[m.active].withdrawn
	if m.setup.primaryCheck && m.twoLocations() && !m.inContact(0, 1) && m.regions[1-m.active].isPrimary {
		m.disturbed = true
	}
}

// moveFrom records that a standby may replace a location.
func (m *standbyModel) moveFrom(region int) {
	m.regions[region].mayBeDeposed = true
	for other := range m.setup.candidates() {
		m.regions[other].mayBeActive = m.regions[other].mayBeActive || !m.regions[other].stale
	}
}

// mayResume reports whether a location can rule out that another has been activated.
func (m *standbyModel) mayResume(region int) bool {
	remembers := func(r int) bool {
		return m.inContact(region, r) && !m.anyNode(r, func(n modelNode) bool { return n.mayVote && (!n.running || n.rebuilt) })
	}
	vouches := func(r int) bool { return m.inContact(region, r) && m.hasSteadyNode(r) }
	return !m.majorityLost && m.anyRegion(vouches) || !m.anyCandidate(func(r int) bool { return !remembers(r) })
}

func (m *standbyModel) canTakeOver(region int) bool {
	return m.healthy(region) && !m.mayLookFailed(region) && m.hasMajority(region, true) && m.mayResume(region)
}

// canBeReplaced reports whether a location has certainly failed, and its gateways can be stopped.
func (m *standbyModel) canBeReplaced(region int) bool {
	isolated := !m.anyRegion(func(other int) bool { return other != region && m.inContact(region, other) })
	failed := !m.healthy(region) || m.setup.Gateways && isolated
	return failed && (!m.twoLocations() && !m.unfenced || m.hasAllNodes(region) && !m.partitioned())
}

// mustServe reports whether some location has to serve once the current faults have been detected.
func (m *standbyModel) mustServe() bool {
	switch continues := m.canContinue(m.active) && m.hasSteadyNode(m.active); {
	case m.mayAsk, m.anyCandidate(func(r int) bool { return m.regions[r].withdrawn && !m.canTakeOverFrom(r) }):
		return false
	case m.activated != world.Nowhere:
		return continues && m.activated == m.active
	case continues && !m.undecided():
		return true
	case m.setup.primaryCheck:
		primaries := indexesWhere(m.setup.candidates(), func(r int) bool { return m.regions[r].isPrimary })
		return len(primaries) == 1 && !m.regions[primaries[0]].mayBeDeposed && m.mayFollow(primaries[0])
	}
	return !m.anyCandidate(func(region int) bool {
		return m.regions[region].mayBeActive && !m.canTakeOver(region) && !(m.canBeReplaced(region) && m.canTakeOverFrom(region))
	})
}

func (m *standbyModel) canTakeOverFrom(region int) bool {
	return m.anyCandidate(func(r int) bool {
		return r != region && m.canTakeOver(r) && !m.regions[r].mayBeDeposed && !m.regions[r].withdrawn
	})
}

// isSplit reports whether several databases say that they are the primary.
func (m *standbyModel) isSplit() bool {
	return len(indexesWhere(len(m.regions), func(r int) bool { return m.regions[r].isPrimary })) > 1
}

// mayFollow reports whether requests must follow the database to a region.
func (m *standbyModel) mayFollow(region int) bool {
	alone := m.twoLocations() && m.hasSteadyNode(region)
	return m.healthy(region) && m.hasNode(region) && (alone || m.canTakeOver(region))
}

// checkUse judges a request or a DNS answer that uses a location.
func (m *standbyModel) checkUse(region int, what string) {
	switch r := m.regions[region]; {
	case r.stale:
		m.violate("no stale writes: region %d got %s", region, what)
	case !r.mayBeActive:
		m.violate("no harm: region %d got %s, although region %d has not failed", region, what, m.active)
	case m.setup.primaryCheck && m.setup.Gateways && m.activated == world.Nowhere && !r.isPrimary &&
		time.Since(r.primaryAt) > standbyPromotion:
		m.violate("no stale writes: region %d is not the primary, but got %s", region, what)
	}
}

// answersAreCurrent reports whether name servers must know the active location. One that is cut off keeps its answer.
func (m *standbyModel) answersAreCurrent() bool {
	return !m.partitioned() && m.anyRegion(func(r int) bool { return m.hasMajority(r, true) || r == m.activated && m.hasNode(r) })
}

// moveTo records that a location serves. After a switchover, the operator has made the previous one a replica.
func (m *standbyModel) moveTo(region int) {
	if previous := &m.regions[m.active]; region != m.active && region != m.target {
		previous.stale = !m.setup.primaryCheck || previous.isPrimary
		previous.mayBeDeposed = previous.mayBeDeposed || previous.stale
	}
	m.active = region
}

// received judges a request on which an application works for some time.
func (m *standbyModel) received(region int, work time.Duration) {
	now := time.Now()
	m.checkUse(region, "a request")
	for other, r := range m.regions {
		// A database that has become a replica refuses the writes of the requests that are still open.
		if other != region && now.Before(r.busyUntil) && (!m.setup.primaryCheck || r.isPrimary) {
			m.violate("no overlap: regions %d and %d both have requests", other, region)
		}
	}
	if r := &m.regions[region]; now.Add(work).After(r.busyUntil) {
		r.busyUntil = now.Add(work)
	}
	if !m.setup.primaryCheck || m.regions[region].isPrimary || m.activated == region {
		m.moveTo(region)
	}
}

// confirm records a checkpoint at which the active location has served its clients.
func (m *standbyModel) confirm() {
	majority := m.hasMajority(m.active, true)
	if !m.setup.Gateways && !majority { // a name server that is cut off keeps its answer
		return
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		n.steady = n.running && m.linked(n.region, m.active) && (n.steady || majority && m.mayResume(m.active))
		anyHung := slices.ContainsFunc(m.nodes, func(n modelNode) bool { return n.hung })
		if majority && !m.partitioned() && m.hasNode(n.region) && !anyHung {
			n.mayVote, n.rebuilt = n.running, false
		}
	}
	for i := range m.regions {
		m.regions[i].mayBeActive = i == m.active || m.setup.primaryCheck && m.regions[i].isPrimary
	}
	m.regions[m.active].mayBeDeposed = false
	m.unfenced = m.unfenced && !(majority && m.hasAllNodes(m.active) && m.activated == world.Nowhere)
	m.target, m.disturbed, m.faulty, m.majorityLost, m.mayAsk = world.Nowhere, false, false, false, false
}
