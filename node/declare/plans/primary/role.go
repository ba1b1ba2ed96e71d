package primary

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/base/planhead"
	"meridian/node/state/snapshot"
)

// Options are the parameters of New.
type Options struct {
	Node      string // name of this node
	Clustered bool   // whether the node file has a cluster block
	Pinned    bool   // whether cluster.trust is pinned
	Existing  bool   // whether cluster.existing forbids committing the first plan
	Heads     *planhead.Table
	Members   members.View
	Live      func() *snapshot.Live
	Highest   func() intent.PlanVersion // highest version of any plan that this node has had
}

// Role determines which node is the primary. It is safe for concurrent use.
type Role struct {
	o Options

	joined       atomic.Pointer[time.Time] // when this node joined the cluster
	standInSince atomic.Pointer[time.Time] // see NoteStandIn
}

// New returns the Role of a node.
func New(o Options) *Role { return &Role{o: o} }

// Primary returns the node that commits plans, or "" if there is none yet.
func (ro *Role) Primary() cluster.NodeID {
	if !ro.o.Clustered {
		return ro.o.Heads.Any.ID()
	}
	if h, known := ro.o.Heads.Newest(); known {
		return h.Writer
	}
	id, _ := ro.firstPrimary()
	return id
}

// firstPrimary returns the node that commits the first plan. Among the nodes that have
// a service document, that is the one named by primaryNode, or else the first one that
// registered in the primary location. If only nodes in other locations have a document,
// the first of those stands in.
func (ro *Role) firstPrimary() (id cluster.NodeID, standIn bool) {
	l := ro.o.Live()
	if l == nil {
		return "", false
	}
	dir := ro.o.Members.Directory()
	designated, known := dir.Primary(string(l.Service.Primary), l.Service.PrimaryNode)
	if !known {
		return "", false
	}
	reports := ro.o.Members.Reports()
	for _, n := range slices.Concat([]intent.Node{designated}, dir.Members(string(l.Service.Primary)), dir.Nodes()) {
		if n.Disposable() {
			continue
		}
		id := cluster.NodeID(n.ID)
		// A node that has not reported yet may have a document, so wait for it.
		if r, reported := reports[id]; id == ro.o.Heads.Any.ID() || !reported || r.Hash != "" {
			return id, n.ID != designated.ID && n.Location != string(l.Service.Primary)
		}
	}
	return "", false
}

// IsPrimary reports whether this node is the primary and may commit plans.
func (ro *Role) IsPrimary() bool { return ro.Primary() == ro.o.Heads.Any.ID() && ro.settled() }

// SettleTime is how long a node that has received no head waits before it assumes that
// the cluster has no plan.
const SettleTime = 3 * time.Second

// settled reports whether this node has the newest plan head, or may assume
// that there is none, because it has received none for a while.
func (ro *Role) settled() bool {
	if _, known := ro.o.Heads.Newest(); known || !ro.o.Clustered {
		return true
	}
	joined := ro.joined.Load()
	if ro.o.Existing || joined == nil || time.Since(*joined) <= SettleTime || ro.othersMayHavePlan(time.Since(*joined)) {
		return false
	}
	_, standIn := ro.firstPrimary()
	since := ro.standInSince.Load()
	return !standIn || since != nil && time.Since(*since) > standInDelay
}

// othersMayHavePlan reports whether a node that has no head must wait for one, because the
// cluster that it has joined is not known to be new. Otherwise a rebuilt primary could commit
// the old document of its image.
func (ro *Role) othersMayHavePlan(waited time.Duration) bool {
	if l := ro.o.Live(); l != nil && !l.Provisional() {
		return false
	}
	reports := ro.o.Members.Reports()
	for id, m := range ro.o.Members.Gossip() {
		// The reports of an untrusted node never arrive.
		if r, reported := reports[id]; m.State.Live() &&
			(!r.Plan().Provisional() || !reported && len(reports) == 1 && waited < standInDelay) {
			return true
		}
	}
	return false
}

// standInDelay is how long a node outside the primary location waits for a node with a
// service document to start there, before it commits the first plan.
const standInDelay = 10 * time.Second

// NoteStandIn records the time at which this node became the stand-in for the first
// plan.
func (ro *Role) NoteStandIn() {
	if ro.o.Heads.Known() {
		return
	}
	if id, standIn := ro.firstPrimary(); standIn && id == ro.o.Heads.Any.ID() {
		ro.standInSince.CompareAndSwap(nil, new(time.Now()))
		return
	}
	ro.standInSince.Store(nil)
}

// NotPrimaryError is the error for a change that only the primary can make.
func (ro *Role) NotPrimaryError(writer cluster.NodeID) error {
	return api.Errorf(api.Unavailable, "node %s is not the primary; node %s is", ro.o.Node, ro.o.Members.NameOf(writer))
}

// NoteJoined records when this node joined the cluster.
func (ro *Role) NoteJoined(at time.Time) { ro.joined.Store(&at) }

func (ro *Role) Show() api.PlanWriter {
	id := ro.Primary()
	if l := ro.o.Live(); id == "" && l != nil && l.Service.PrimaryNode != "" {
		return api.PlanWriter{Why: "primaryNode is " + l.Service.PrimaryNode + ", but no node with that name is available"}
	} else if id == "" {
		return api.PlanWriter{Why: "set primaryNode to a running node, or start one in a location with primary: true"}
	}
	w := api.PlanWriter{Node: string(id), Name: ro.o.Members.NameOf(id), Here: id == ro.o.Heads.Any.ID(), Reachable: true}
	if r, known := ro.o.Members.Directory().Node(intent.NodeID(id)); known {
		w.Location = r.Location
	}
	switch h, known := ro.o.Heads.Newest(); {
	case !ro.o.Clustered:
		w.Why = "it is a standalone node (its node file has no cluster block)"
	case h.Restored != nil:
		w.Why = "it was restored from a backup"
	case known:
		w.Why = fmt.Sprintf("it writes term %d", h.Term) // compared verbatim by the compatibility checks in e2e/released
	default:
		w.Why = "it is the first node with a service document; nodes in the primary location are preferred"
	}
	if ro.o.Members.Gossip()[id].State != cluster.Alive {
		w.Reachable, w.Why = false, w.Why+", but it is unreachable"
	}
	return w
}
