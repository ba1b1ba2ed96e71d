package plans

import (
	"time"

	"meridian/admin/api"
	"meridian/cluster"
)

// Writer returns the node that writes the plan; empty if there is none yet.
func (pl *Plans) Writer() cluster.NodeID {
	if !pl.Clustered() {
		return pl.members.Replicas.Id()
	}
	if h, known := pl.members.Replicas.Newest(); known {
		return h.Writer
	}
	l := pl.current.Load()
	if l == nil {
		return ""
	}
	r, known := pl.members.Directory().Primary(string(l.Service.Primary), l.Service.PrimaryNode)
	if !known {
		return ""
	}
	return cluster.NodeID(r.ID)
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
	return joined != nil && time.Since(*joined) > settleTime
}

// shouldPropose reports whether this node has to write the first plan, or the
// plan in its file, which changed while the node was not running.
func (pl *Plans) shouldPropose() bool {
	if pl.proposed.Load() || pl.path == "" || !pl.Writes() {
		return false
	}
	pl.proposed.Store(true)
	return true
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
