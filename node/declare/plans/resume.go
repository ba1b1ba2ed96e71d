package plans

import (
	"context"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/members"
	"meridian/node/declare/plans/plansync"
)

// resumer takes over from a primary that this node replaces.
type resumer struct {
	o       *Options
	syncer  *plansync.Syncer
	submits *submitter

	resumeTried time.Time // last attempt of resumeAsPrimary
}

const (
	// resumeDelay is how long a replacement waits for the old primary to appear, and the
	// pause after a failed promotion.
	resumeDelay = 10 * time.Second
	// reportTransit allows for a report that was on its way when its node was lost.
	reportTransit = 2 * time.Second
)

// resumeAsPrimary promotes this node if it replaces a primary that has lost its identity.
// A promotion commits the cluster's plan again, and ignores this node's service document
// until that is edited.
func (rs *resumer) resumeAsPrimary(ctx context.Context) {
	if time.Since(rs.resumeTried) < resumeDelay || !rs.replacesPrimary() {
		return
	}
	rs.postpone(time.Now())
	rs.syncer.SyncWith(ctx, rs.o.Members.Others())
	if !rs.replacesPrimary() { // an operator has just promoted another node
		return
	}
	_, err := rs.submits.promote(ctx, api.ChangeOptions{
		By: "restart", Reason: "node " + rs.o.Node + " has a new identity",
		Wait: api.WaitNone,
	})
	if err != nil && ctx.Err() == nil {
		rs.o.Logger.Warn("primary role not resumed", "error", err)
	}
}

// replacesPrimary reports whether this node has taken the primary's name, and can be
// promoted without superseding a plan that any remaining node has.
// It must reach all other nodes, and must never have run at the same time as the old primary.
func (rs *resumer) replacesPrimary() bool {
	h, _ := rs.o.Heads.Newest()
	dir := rs.o.Members.Directory()
	self, registered := dir.Node(intent.NodeID(rs.o.Heads.Any.ID()))
	wasPrimary := func(n intent.Node) bool { return cluster.NodeID(n.ID) == h.Writer && n.Location == self.Location }
	if !registered || self.Disposable() || !slices.ContainsFunc(dir.Replaced(self.Name), wasPrimary) {
		return false
	}
	if !isApplied(rs.o.Publisher.Load(), h.Version()) || !rs.o.Complete() {
		return false
	}
	reports, gossip := rs.o.Members.Reports(), rs.o.Members.Gossip()
	if reports[h.Writer].LastSeen.After(rs.o.Group.Started().Add(reportTransit)) {
		return false // both have run at the same time, so this node may have been given the name by mistake
	}
	return !slices.ContainsFunc(rs.o.Members.Others(), func(r members.Registration) bool {
		return !r.Disposable() && !gossip[r.ID].State.Live()
	})
}

// postpone delays the next attempt until resumeDelay after now.
func (rs *resumer) postpone(now time.Time) { rs.resumeTried = now }
