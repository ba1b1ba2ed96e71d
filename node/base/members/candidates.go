package members

import (
	"cmp"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/lifecycle"
	"meridian/routing"
)

const (
	// TakeoverAge is how old a node's last report must be before another node takes over
	// its work. It is longer than ContactTime, so that an isolated node notices first.
	TakeoverAge = lifecycle.SuspendThreshold
	// startupGrace is how long a starting node waits for the reports of the other nodes.
	startupGrace = 15 * time.Second
)

// WholeCluster is the scope of a task that any location may perform.
const WholeCluster routing.LocationName = ""

// Filter reports whether a node can perform a task.
type Filter func(Registration, Report) bool

// Election holds what a node knows about all nodes at one moment.
type Election struct {
	Nodes   []Registration
	Reports map[cluster.NodeID]Report
	Now     time.Time
}

// Candidates lists the nodes in scope that are still reporting and pass the filter,
// longest-running first. The first one owns the task. Each side of a partition has its own
// owner. Released nodes use the same order, so it must not change.
func (e Election) Candidates(scope routing.LocationName, can Filter) (ids []cluster.NodeID) {
	for _, n := range e.Nodes {
		report, known := e.Reports[n.ID]
		if known && e.Now.Sub(report.LastSeen) < TakeoverAge && (scope == WholeCluster || scope == n.Place) && can(n, report) {
			ids = append(ids, n.ID)
		}
	}
	slices.SortFunc(ids, func(a, b cluster.NodeID) int {
		return cmp.Or(e.Reports[a].Started.Compare(e.Reports[b].Started), cmp.Compare(a, b))
	})
	return ids
}

// Owners chooses the node that owns a task. See Election.Candidates.
type Owners interface {
	Candidates(scope routing.LocationName, can Filter) []cluster.NodeID
}

// liveOwners holds each election with the current registry.
type liveOwners struct {
	nodes   func() []Registration
	reports func() map[cluster.NodeID]Report
	started time.Time
	joins   bool // this node is configured to join others, so it does not assume that it is alone
}

// NewOwners returns Owners that follow the registry. There are no candidates while a
// starting node is still waiting for the reports of the others.
func NewOwners(reg *Registry) Owners {
	c := reg.o.Cluster
	return liveOwners{nodes: reg.Registered, reports: reg.Reports, started: reg.o.Group.Started(), joins: c != nil && len(c.Join) > 0}
}

func (o liveOwners) Candidates(scope routing.LocationName, can Filter) []cluster.NodeID {
	e := Election{Nodes: o.nodes(), Reports: o.reports(), Now: time.Now()}
	silent := func(n Registration) bool {
		return n.State == intent.Active && !e.Reports[n.ID].InContact(e.Now)
	}
	if e.Now.Sub(o.started) < startupGrace && (o.joins && len(e.Nodes) <= 1 || slices.ContainsFunc(e.Nodes, silent)) {
		return nil
	}
	return e.Candidates(scope, can)
}
