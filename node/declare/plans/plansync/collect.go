package plansync

import (
	"context"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
)

// CollectInterval is how often the reports of other nodes are checked for superseded
// plans.
const CollectInterval = time.Second

// supersededReport is one node's report of a superseded plan. Every reporting node is
// contacted, because one that missed earlier plans of that branch cannot list them.
type supersededReport struct {
	node    cluster.NodeID
	version intent.PlanVersion
}

// CollectSuperseded copies the superseded plans that other nodes report, so that every
// node can report and restore them even after the node that committed them is gone.
func (sy *Syncer) CollectSuperseded() {
	sy.history.Review()
	if time.Since(sy.collectFailed) < sy.collectDelay {
		return
	}
	retryDelay := min(max(2*sy.collectDelay, CollectInterval/2), maxCollectDelay)
	sy.collectDelay = 0
	reports := sy.o.Members.Reports()
	for _, peer := range sy.o.Members.Reachable() {
		for _, v := range reports[peer.ID].Superseded {
			switch report := (supersededReport{peer.ID, v}); {
			case sy.collected[report]:
			case sy.collect(sy.o.Group.Context(), peer.ID, v):
				sy.collected[report] = true
			default:
				sy.collectFailed, sy.collectDelay = time.Now(), retryDelay
			}
		}
	}
}

// maxCollectDelay is the longest delay after a superseded plan could not be copied. The
// first retries are quick, because a node that has just returned may not accept calls
// yet. Later ones back off, because each may request the document from every node.
const maxCollectDelay = 5 * time.Second

// collect copies one superseded plan, and reports whether this node now has it.
func (sy *Syncer) collect(ctx context.Context, from cluster.NodeID, v intent.PlanVersion) bool {
	if sy.SyncFrom(ctx, from) != nil {
		return false
	}
	p, known := sy.history.Find(v)
	if !known {
		return false
	}
	_, err := sy.Document(ctx, p)
	return err == nil
}
