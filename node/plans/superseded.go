package plans

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/plans/planhead"
)

// newestFirst returns the indexes of the cluster's plans that are not newer
// than head, by descending version.
func newestFirst(all []historyEntry, head planhead.Head) []int {
	var order []int
	for i := range all {
		if !all[i].Standalone && all[i].version().Compare(head.Version()) <= 0 {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int { return all[b].version().Compare(all[a].version()) })
	return order
}

// markSuperseded flags the entries from which head does not descend, and those
// among them that head lists as resolved.
func markSuperseded(all []historyEntry, head planhead.Head) {
	ancestry := head.Ancestry()
	lowest := uint64(math.MaxUint64) // lowest sequence number of the ancestors so far
	for _, i := range newestFirst(all, head) {
		p := &all[i]
		switch v := p.version(); {
		case v == head.Version():
			p.Superseded = false
		case p.Seq >= min(lowest, head.Seq): // in every release a plan has a higher number than its parent
			p.Superseded = true
		case ancestry.ReachesBackTo(v):
			p.Superseded = !ancestry.Contains(v, p.WriterID)
		}
		if !p.Superseded {
			lowest = p.Seq
		}
		p.Resolved = p.Superseded && (p.Resolved || head.Resolved.Contains(p.version(), p.WriterID))
	}
}

// unresolvedPlans returns the superseded plans that an operator has to restore or
// dismiss, newest first. Of several plans that one node committed in one term it
// returns only the last, which includes the changes of the others. It leaves out plans
// that changed nothing, and those whose document has been applied again.
func unresolvedPlans(all []historyEntry, head planhead.Head) []historyEntry {
	var lost []historyEntry
	var covered planhead.Spans
	applied := map[string]bool{head.Hash: true}
	for _, i := range newestFirst(all, head) {
		switch p := all[i]; {
		case !p.Superseded:
			applied[p.Hash] = true
		case p.Hash == p.Parent.Hash, covered.Contains(p.version(), p.WriterID):
		default:
			covered = append(covered, p.branch())
			if !p.Resolved && !applied[p.Hash] {
				lost = append(lost, p)
			}
		}
	}
	return lost
}

// branch returns the span of this plan and all earlier plans that the same node
// committed in the same term.
func (p historyEntry) branch() planhead.Span {
	return planhead.Span{Term: p.Term, Writer: p.WriterID, Last: p.Seq}
}

// unresolved returns the superseded plans that are neither restored nor dismissed.
func (pl *Plans) unresolved() []historyEntry {
	pl.index.mu.Lock()
	defer pl.index.mu.Unlock()
	return pl.index.unresolved
}

// reportSuperseded logs the plans that are in now but not in before.
func (pl *Plans) reportSuperseded(before, now []historyEntry) {
	for _, p := range now {
		if !slices.ContainsFunc(before, func(o historyEntry) bool { return o.version() == p.version() }) {
			pl.log.Warn("plan superseded", "version", ShowVersion(p.version()).Text, "restore", restoreCommand(p.version()))
			pl.event(catalogue.PlanSuperseded, "plan", "%s", describeSuperseded(p))
		}
	}
}

// restoreCommand is the command that applies a superseded plan again.
func restoreCommand(v intent.PlanVersion) string {
	return "meridian plan rollback " + ShowVersion(v).Text + " --reason restore"
}

func describeSuperseded(p historyEntry) string {
	version, reason := ShowVersion(p.version()).Text, ""
	if p.Reason != "" {
		reason = fmt.Sprintf(", %.80q", p.Reason)
	}
	return fmt.Sprintf("plan %s (accepted by node %s at %s%s) was superseded by a plan that does not include its changes. "+
		"To keep the current plan, run: meridian plan dismiss %s. To restore it, run: %s",
		version, p.Writer, p.At.UTC().Format(time.RFC3339), reason, version, restoreCommand(p.version()))
}

// maxReportedSuperseded limits the superseded plans listed in a node's report.
const maxReportedSuperseded = 4

// collectInterval is how often the reports of other nodes are checked for superseded
// plans.
const collectInterval = time.Second

// supersededReport is one node's report of a superseded plan. Every reporting node is
// contacted, because one that missed earlier plans of that branch cannot list them.
type supersededReport struct {
	node    cluster.NodeID
	version intent.PlanVersion
}

// collectSuperseded copies the superseded plans that other nodes report, so that every
// node can report and restore them even after the node that committed them is gone.
func (pl *Plans) collectSuperseded() {
	pl.reviewHistory()
	if time.Since(pl.collectFailed) < pl.collectDelay {
		return
	}
	retryDelay := min(max(2*pl.collectDelay, collectInterval/2), maxCollectDelay)
	pl.collectDelay = 0
	reports := pl.members.Reports()
	for _, peer := range pl.members.Reachable() {
		for _, v := range reports[peer.ID].Superseded {
			switch report := (supersededReport{peer.ID, v}); {
			case pl.collected[report]:
			case pl.collect(pl.group.Context(), peer.ID, v):
				pl.collected[report] = true
			default:
				pl.collectFailed, pl.collectDelay = time.Now(), retryDelay
			}
		}
	}
}

// maxCollectDelay is the longest delay after a superseded plan could not be copied. The
// first retries are quick, because a node that has just returned may not accept calls
// yet. Later ones back off, because each may request the document from every node.
const maxCollectDelay = 5 * time.Second

// collect copies one superseded plan, and reports whether this node now has it.
func (pl *Plans) collect(ctx context.Context, from cluster.NodeID, v intent.PlanVersion) bool {
	if pl.syncFrom(ctx, from) != nil {
		return false
	}
	p, known := pl.entryOf(v)
	if !known {
		return false
	}
	_, err := pl.document(ctx, p)
	return err == nil
}

// RollbackPlan applies an earlier or superseded plan again.
func (pl *Plans) RollbackPlan(ctx context.Context, to string, t api.ChangeOptions) (api.Change, error) {
	o := changeRequest{To: to, Terms: t}
	if p, err := pl.entryNamed(ctx, to); err == nil { // otherwise the primary may still know it
		o.To, o.Restore = ShowVersion(p.version()).Text, p.Superseded
		if kept, err := pl.document(ctx, p); err == nil { // the primary may have missed the plan
			o.Bundle = new(showBundle(kept.bundle, kept.version))
		}
	}
	return pl.forward(ctx, pl.Primary(), o)
}

// DismissPlan stops all nodes from reporting a superseded plan. The plan stays
// in the history.
func (pl *Plans) DismissPlan(ctx context.Context, version string, t api.ChangeOptions) (api.Change, error) {
	p, err := pl.entryNamed(ctx, version)
	switch {
	case err != nil:
		return api.Change{}, err
	case !p.Superseded:
		return api.Change{}, api.Errorf(api.Conflict, "plan %s is not superseded, so there is nothing to dismiss", ShowVersion(p.version()).Text)
	case p.Resolved:
		return pl.noChange(t), nil
	}
	return pl.forward(ctx, pl.Primary(), changeRequest{Dismiss: new(p.branch()), Terms: t})
}

// resolvedBy returns the superseded plans that are resolved once a proposal is
// committed on top of head.
func (pl *Plans) resolvedBy(head planhead.Head, p proposal) planhead.Spans {
	resolved := head.Resolved
	if p.dismiss != nil {
		resolved = resolved.With(*p.dismiss)
	}
	for _, past := range pl.history() {
		if past.Superseded && !past.Resolved && past.Hash == p.bundle.Hash {
			resolved = resolved.With(past.branch())
		}
	}
	return resolved
}
