package plans

import (
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
)

// Primary returns the node that commits plans, or "" if there is none yet.
func (pl *Plans) Primary() cluster.NodeID {
	if !pl.opts.Clustered {
		return pl.heads.ID()
	}
	if h, known := pl.heads.Newest(); known {
		return h.Writer
	}
	id, _ := pl.firstPrimary()
	return id
}

// firstPrimary returns the node that commits the first plan. Among the nodes that have
// a service document, that is the one named by primaryNode, or else the first one that
// registered in the primary location. If only nodes in other locations have a document,
// the first of those stands in.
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
		if n.Disposable() {
			continue
		}
		id := cluster.NodeID(n.ID)
		// A node that has not reported yet may have a document, so wait for it.
		if r, reported := reports[id]; id == pl.heads.ID() || !reported || r.Hash != "" {
			return id, n.ID != designated.ID && n.Location != string(l.Service.Primary)
		}
	}
	return "", false
}

// IsPrimary reports whether this node is the primary and may commit plans.
func (pl *Plans) IsPrimary() bool { return pl.Primary() == pl.heads.ID() && pl.settled() }

// settleTime is how long a node that has received no head waits before it assumes that
// the cluster has no plan.
const settleTime = 3 * time.Second

// settled reports whether this node has the newest plan head, or may assume
// that there is none, because it has received none for a while.
func (pl *Plans) settled() bool {
	if _, known := pl.heads.Newest(); known || !pl.opts.Clustered {
		return true
	}
	joined := pl.joined.Load()
	if pl.opts.Existing || joined == nil || time.Since(*joined) <= settleTime || pl.othersMayHavePlan(time.Since(*joined)) {
		return false
	}
	_, standIn := pl.firstPrimary()
	since := pl.standInSince.Load()
	return !standIn || since != nil && time.Since(*since) > standInDelay
}

// othersMayHavePlan reports whether a node that has no head must wait for one, because the
// cluster that it has joined is not known to be new. Otherwise a rebuilt primary could commit
// the old document of its image.
func (pl *Plans) othersMayHavePlan(waited time.Duration) bool {
	if l := pl.current.Load(); l != nil && !l.Provisional() {
		return false
	}
	reports := pl.members.Reports()
	for id, m := range pl.members.Gossip() {
		// The reports of an untrusted node never arrive.
		if r, reported := reports[id]; m.State.Live() && (!r.Plan().Provisional() || !reported && len(reports) == 1 && waited < standInDelay) {
			return true
		}
	}
	return false
}

// standInDelay is how long a node outside the primary location waits for a node with a
// service document to start there, before it commits the first plan.
const standInDelay = 10 * time.Second

// noteStandIn records the time at which this node became the stand-in for the first
// plan.
func (pl *Plans) noteStandIn() {
	if pl.hasHead() {
		return
	}
	if id, standIn := pl.firstPrimary(); standIn && id == pl.heads.ID() {
		pl.standInSince.CompareAndSwap(nil, new(time.Now()))
		return
	}
	pl.standInSince.Store(nil)
}

// shouldPropose reports whether this node has to commit the first plan, or check
// whether its file changed while it was stopped. It returns true once, until proposed is reset.
func (pl *Plans) shouldPropose() bool {
	pl.noteStandIn()
	return !pl.proposed.Load() && pl.IsPrimary() && !pl.proposed.Swap(true)
}

// hasHead reports whether this node has ever received the head of a committed plan.
func (pl *Plans) hasHead() bool {
	_, known := pl.heads.Newest()
	return known
}

// notPrimaryError is the error for a change that only the primary can make.
func (pl *Plans) notPrimaryError(writer cluster.NodeID) error {
	return api.Errorf(api.Unavailable, "node %s is not the primary; node %s is", pl.opts.Node, pl.members.NameOf(writer))
}
