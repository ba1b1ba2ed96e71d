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
	region   int
	running  bool
	informed bool // it was in contact with the active location at the last checkpoint
	steady   bool // it has also been running since then
	rebuilt  bool // it has lost its data, and no majority has been seen since
	mayVote  bool // it may hold a share of its location's vote

	// These fields apply to two locations.
	alone   bool // it has had no contact with the other location since before the last checkpoint
	mayWait bool // it stopped while the other location could depose its own

	rebuiltAt time.Time
}

type modelRegion struct {
	appUp, dark bool
	links       map[int]linkFault // by the other region

	mayBeActive, mayBeDeposed, deposed bool

	// These fields apply to two locations.
	paired   bool // it was active with all nodes at the last checkpoint, and is still in contact with the standby
	mustWait bool // all its nodes then stopped, and there has been no contact since

	failedAt  time.Time // when it last could look failed to other locations
	activeAt  time.Time // when it may last have been active
	primaryAt time.Time // when its database was last the primary
	busyUntil time.Time // when its application finishes its requests
}

type standbyModel struct {
	setup   standbyWorld
	nodes   []modelNode
	regions []modelRegion

	active  int // the location that was last seen serving
	target  int // of a switchover in progress, or world.Nowhere
	primary int // the region of the primary database, or world.Nowhere

	// These fields describe the time since the last checkpoint at which clients were served.
	disturbed    bool // the active location may have had a reason to stop
	majorityLost bool // possibly, no location reached a majority
	diverged     bool // two locations without a witness may have decided separately

	partitionedAt, splitAt time.Time // when any link was last broken, and when clients also reached both sides
	violations             []string
}

func newStandbyModel(w standbyWorld) *standbyModel {
	m := &standbyModel{setup: w, target: world.Nowhere, disturbed: true}
	for region := range w.Regions {
		m.regions = append(m.regions, modelRegion{links: map[int]linkFault{}, mayBeActive: region == 0})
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

func (m *standbyModel) count(region int, meets func(modelNode) bool) int {
	return len(indexesWhere(len(m.nodes), func(i int) bool { return m.nodes[i].region == region && meets(m.nodes[i]) }))
}

func (m *standbyModel) hasNode(region int) bool {
	return m.count(region, func(n modelNode) bool { return n.running }) > 0
}

func (m *standbyModel) steadyNodes(region int) int {
	return m.count(region, func(n modelNode) bool { return n.steady })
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

// margin returns the fewest votes that a location can be in contact with, minus half of all votes. The unit is a
// sixth of a vote, which up to three nodes can share.
func (m *standbyModel) margin(region int) int {
	const vote = 6
	total, forgotten := 0, 0
	for other := range m.regions {
		if !m.inContact(region, other) {
			continue
		}
		votes, share := vote, vote/m.count(other, func(n modelNode) bool { return n.mayVote })
		if m.count(other, func(n modelNode) bool { return n.mayVote && !n.running }) > 0 {
			votes = share * m.steadyNodes(other)
		}
		total += votes
		forgotten += share * m.count(other, func(n modelNode) bool { return n.rebuilt })
	}
	if margin := total - vote*len(m.regions)/2; margin != 0 {
		return margin
	}
	// Before it lost its data, a node may have elected a location in the other half, which would then still serve.
	return -forgotten
}

func (m *standbyModel) twoLocations() bool { return len(m.regions) == 2 }

// canContinue reports whether a location must serve if it is the active one.
func (m *standbyModel) canContinue(region int) bool {
	return m.healthy(region) && (!m.setup.Gateways || m.twoLocations() || m.margin(region) >= 0)
}

func (m *standbyModel) hasMajority(region int) bool {
	return m.twoLocations() && m.hasNode(region) || m.margin(region) > 0
}

func (m *standbyModel) mayHaveMajority(region int) bool {
	contacts := indexesWhere(len(m.regions), func(other int) bool { return m.inContact(region, other) })
	return m.twoLocations() || 2*len(contacts) > len(m.regions)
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
		return len(links) > 0 && (m.twoLocations() || m.margin(region) < 0)
	}
}

// undecided reports whether the active location may have changed since the last checkpoint.
func (m *standbyModel) undecided() bool {
	return m.anyCandidate(func(r int) bool { return r != m.active && m.regions[r].mayBeActive })
}

// remembered reports whether a reachable node must know which location is active.
func (m *standbyModel) remembered() bool {
	return slices.ContainsFunc(m.nodes, func(n modelNode) bool {
		return n.running && !m.regions[n.region].dark && (n.steady || n.informed && !m.undecided())
	})
}

// update records the possible consequences of the current faults.
func (m *standbyModel) update() {
	now := time.Now()
	if m.partitioned() {
		m.partitionedAt = now
	}
	if m.primary != world.Nowhere {
		m.regions[m.primary].primaryAt = now
	}
	for region := range m.setup.candidates() {
		r := &m.regions[region]
		if m.mayLookFailed(region) {
			r.failedAt = now
		}
		if r.mayBeActive {
			r.activeAt = now
		} else if r.failedAt.Equal(now) && now.Sub(r.activeAt) < standbyDetection {
			r.mayBeDeposed = true // nodes cannot tell whether it failed before or after a switchover
		}
		if r.mayBeActive && now.Sub(r.failedAt) < standbyDetection && m.anyRegion(m.mayHaveMajority) {
			r.mayBeDeposed = true
			for other := range m.setup.candidates() {
				m.regions[other].mayBeActive = m.regions[other].mayBeActive || !m.regions[other].deposed
			}
		}
	}
	m.majorityLost = m.majorityLost || !m.anyRegion(m.hasMajority)
	if m.setup.primaryCheck {
		m.disturbed = m.disturbed || m.primary != m.active || !m.healthy(m.active)
		return
	}
	m.disturbed = m.disturbed || !m.canContinue(m.active) || m.mayLookFailed(m.active)
	if m.twoLocations() {
		m.updateDivergence()
		m.updateRestarts()
	}
}

// updateRestarts records which of two locations has to hear from the other before it serves again.
func (m *standbyModel) updateRestarts() {
	contact := m.inContact(0, 1)
	for i := range m.regions {
		r := &m.regions[i]
		r.mustWait, r.paired = !contact && (r.mustWait || r.paired && !m.hasNode(i)), r.paired && contact
	}
	for i := range m.nodes {
		n := &m.nodes[i]
		n.alone = n.alone && !contact
		n.mayWait = n.mayWait || m.setup.Gateways && !n.running && !n.alone && m.regions[n.region].mayBeActive
	}
}

// updateDivergence suspends the laws that two locations without a witness cannot keep.
func (m *standbyModel) updateDivergence() {
	split := len(m.regions[0].links) > 0
	if split {
		m.splitAt = time.Now()
	}
	for i, n := range m.nodes {
		m.nodes[i].steady = n.steady && !m.regions[n.region].dark
		outdated := !m.remembered() || split && (!n.informed || m.undecided())
		m.diverged = m.diverged || m.reachable(i) && outdated
	}
	for i := range m.regions {
		if r := &m.regions[i]; m.diverged {
			r.mayBeActive, r.mayBeDeposed, r.deposed = true, true, false
		}
	}
}

// mayResume reports whether a location can rule out that another has become active while it was stopped.
func (m *standbyModel) mayResume(region int) bool {
	if m.twoLocations() {
		return m.inContact(0, 1) || m.count(region, func(n modelNode) bool { return n.running && !n.mayWait }) > 0
	}
	return !m.majorityLost || !m.anyCandidate(func(r int) bool { return !m.inContact(region, r) })
}

func (m *standbyModel) canTakeOver(region int) bool {
	return m.healthy(region) && !m.mayLookFailed(region) && m.hasMajority(region) && m.mayResume(region)
}

// mustServe reports whether some location has to serve once the current faults have been detected.
func (m *standbyModel) mustServe() bool {
	if m.setup.primaryCheck {
		return m.primary != world.Nowhere && m.healthy(m.primary) && m.hasNode(m.primary)
	}
	if !m.undecided() && m.canContinue(m.active) && m.steadyNodes(m.active) > 0 {
		return true
	}
	mayBeStuck := func(region int) bool {
		if !m.regions[region].mayBeActive || m.canTakeOver(region) {
			return false
		}
		isolated := !m.anyRegion(func(other int) bool { return other != region && m.inContact(region, other) })
		failed := !m.healthy(region) || m.setup.Gateways && isolated
		return !failed || !m.anyCandidate(func(r int) bool { return m.canTakeOver(r) && !m.regions[r].mayBeDeposed })
	}
	return !m.anyCandidate(mayBeStuck)
}

// checkUse judges a request or a DNS answer that uses a location.
func (m *standbyModel) checkUse(region int, what string) {
	switch r := m.regions[region]; {
	case m.setup.primaryCheck:
		if region != m.primary && time.Since(r.primaryAt) > standbyPromotion {
			m.violate("deposed: region %d is not the primary, but got %s", region, what)
		}
	case r.deposed:
		m.violate("deposed: region %d got %s", region, what)
	case !r.mayBeActive:
		m.violate("no harm: region %d got %s, although region %d has not failed", region, what, m.active)
	}
}

// moveTo records that a location serves. Only a failure or an operator can have caused a change.
func (m *standbyModel) moveTo(region int) {
	if region != m.active && region != m.target && !m.diverged && !m.setup.primaryCheck {
		m.regions[m.active].deposed = true
	}
	m.active = region
}

// received judges a request on which an application works for some time.
func (m *standbyModel) received(region int, work time.Duration) {
	now := time.Now()
	m.checkUse(region, "a request")
	if m.regions[region].mustWait && m.hasNode(region) {
		m.violate("deposed: region %d got a request after a restart, before it reached the other", region)
	}
	promised := !m.setup.primaryCheck && now.Sub(m.splitAt) > standbyDetection
	for other, r := range m.regions {
		if promised && other != region && now.Before(r.busyUntil) {
			m.violate("no overlap: regions %d and %d both have requests", other, region)
		}
	}
	if r := &m.regions[region]; now.Add(work).After(r.busyUntil) {
		r.busyUntil = now.Add(work)
	}
	m.moveTo(region)
}

// answered judges the regions in a DNS answer in a world without gateways.
func (m *standbyModel) answered(node int, regions []int) {
	canAsk := m.remembered() && time.Since(m.partitionedAt) > standbyDetection
	switch {
	case regions == nil && time.Since(m.nodes[node].rebuiltAt) < standbyDetection: // it may have no plan yet
	case len(regions) != 1:
		m.violate("served: node %d answers with the regions %v, want one", node, regions)
	case m.setup.primaryCheck && m.disturbed: // the last primary stays in DNS until the next is known
	case m.nodes[node].informed || canAsk:
		m.checkUse(regions[0], fmt.Sprint("an answer of node ", node))
	}
}

// confirm records a checkpoint at which the active location has served its clients.
func (m *standbyModel) confirm() {
	if m.diverged && !m.inContact(0, 1) {
		return
	}
	majority := m.hasMajority(m.active)
	for i := range m.nodes {
		n := &m.nodes[i]
		n.informed = n.running && m.linked(n.region, m.active)
		n.steady = n.informed && (n.steady || majority)
		n.rebuilt = n.rebuilt && !n.steady
		if n.informed {
			n.alone, n.mayWait = !m.inContact(0, 1), false
		}
		if majority && !m.partitioned() && m.hasNode(n.region) {
			n.mayVote = n.running
		}
	}
	for i := range m.regions {
		complete := m.count(i, func(n modelNode) bool { return !n.running }) == 0
		m.regions[i].mayBeActive, m.regions[i].paired = i == m.active, i == m.active && complete && m.inContact(0, 1)
	}
	m.regions[m.active].mayBeDeposed = false
	m.target, m.disturbed, m.majorityLost, m.diverged = world.Nowhere, false, false, false
}
