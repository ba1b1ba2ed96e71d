package plans

import (
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
)

// Writer returns the node that writes the plan; empty if there is none yet.
func (pl *Plans) Writer() cluster.NodeID {
	if !pl.Clustered() {
		return pl.members.Replicas.Id()
	}
	if h, known := pl.members.Replicas.Newest(); known {
		return h.Writer
	}
	id, _ := pl.firstPrimary()
	return id
}

// firstPrimary returns the node that writes the first plan. That is the node
// named by primaryNode, or else the first one that registered in the primary
// location, among the nodes that have a service document. If only other nodes
// have one, the first of those stands in.
func (pl *Plans) firstPrimary() (id cluster.NodeID, standIn bool) {
	l := pl.current.Load()
	if l == nil {
		return "", false
	}
	dir := pl.members.Directory()
	designated, known := dir.Primary(string(l.Service.Primary), l.Service.PrimaryNode)
	if !known {
		return "", false
	}
	reports := pl.members.Reports()
	for _, n := range slices.Concat([]intent.Node{designated}, dir.Members(string(l.Service.Primary)), dir.Nodes()) {
		id := cluster.NodeID(n.ID)
		// A node that has not reported yet may have a document, and is waited for.
		if r, reported := reports[id]; id == pl.members.Replicas.Id() || !reported || r.Hash != "" {
			return id, n.ID != designated.ID && n.Location != string(l.Service.Primary)
		}
	}
	return "", false
}

// Writes reports whether this node writes the plan.
func (pl *Plans) Writes() bool { return pl.Writer() == pl.members.Replicas.Id() && pl.settled() }

// settleTime is how long a node without any plan of its cluster waits before it
// assumes that there is none.
const settleTime = 3 * time.Second

// settled reports whether this node has the newest plan head, or may assume
// that there is none, because it has received none for a while.
func (pl *Plans) settled() bool {
	if _, known := pl.members.Replicas.Newest(); known || !pl.Clustered() {
		return true
	}
	joined := pl.joined.Load()
	if joined == nil || time.Since(*joined) <= settleTime {
		return false
	}
	_, standIn := pl.firstPrimary()
	since := pl.standInSince.Load()
	return !standIn || since != nil && time.Since(*since) > standInTime
}

// standInTime is how long a node outside the primary location waits for a node
// with a service document to start there, before it writes the first plan.
const standInTime = 10 * time.Second

// noteStandIn records since when this node is the stand-in for the first plan.
func (pl *Plans) noteStandIn() {
	if pl.committed() {
		return
	}
	if id, standIn := pl.firstPrimary(); standIn && id == pl.members.Replicas.Id() {
		pl.standInSince.CompareAndSwap(nil, new(time.Now()))
		return
	}
	pl.standInSince.Store(nil)
}

// shouldPropose reports whether this node has to write the first plan, or to
// check whether its file changed while the node was not running.
func (pl *Plans) shouldPropose() bool {
	pl.noteStandIn()
	return !pl.proposed.Load() && pl.Writes() && !pl.proposed.Swap(true)
}

// committed reports whether this node has ever received a plan of this cluster.
func (pl *Plans) committed() bool {
	_, known := pl.members.Replicas.Newest()
	return known
}

// notWriter refuses a change of the plan that another node has to make.
func (pl *Plans) notWriter(writer cluster.NodeID) error {
	return api.Errorf(api.Unavailable, "node %s does not write the plan: node %s does", pl.Config.Name, pl.members.NameOf(writer))
}
