package planstore

import (
	"fmt"
	"math"
	"slices"
	"time"

	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/base/planhead"
)

// newestFirst returns the indexes of the cluster's plans that are not newer
// than head, by descending version.
func newestFirst(all []Entry, head planhead.Head) []int {
	var order []int
	for i := range all {
		if !all[i].Standalone && all[i].Version().Compare(head.Version()) <= 0 {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int { return all[b].Version().Compare(all[a].Version()) })
	return order
}

// markSuperseded flags the entries from which head does not descend, and those
// among them that head lists as resolved.
func markSuperseded(all []Entry, head planhead.Head) {
	ancestry := head.Ancestry()
	lowest := uint64(math.MaxUint64) // lowest sequence number of the ancestors so far
	for _, i := range newestFirst(all, head) {
		p := &all[i]
		switch v := p.Version(); {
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
		p.Resolved = p.Superseded && (p.Resolved || head.Resolved.Contains(p.Version(), p.WriterID))
	}
}

// unresolvedPlans returns the superseded plans that an operator has to restore or
// dismiss, newest first. Of several plans that one node committed in one term it
// returns only the last, which includes the changes of the others. It leaves out plans
// that changed nothing, and those whose document has been applied again.
func unresolvedPlans(all []Entry, head planhead.Head) []Entry {
	var lost []Entry
	var covered planhead.Spans
	applied := map[string]bool{head.Hash: true}
	for _, i := range newestFirst(all, head) {
		switch p := all[i]; {
		case !p.Superseded:
			applied[p.Hash] = true
		case p.Hash == p.Parent.Hash, covered.Contains(p.Version(), p.WriterID):
		default:
			covered = append(covered, p.Branch())
			if !p.Resolved && !applied[p.Hash] {
				lost = append(lost, p)
			}
		}
	}
	return lost
}

// Branch returns the span of this plan and all earlier plans that the same node
// committed in the same term.
func (p Entry) Branch() planhead.Span {
	return planhead.Span{Term: p.Term, Writer: p.WriterID, Last: p.Seq}
}

// Unresolved returns the superseded plans that are neither restored nor dismissed.
func (hs *History) Unresolved() []Entry {
	hs.index.mu.Lock()
	defer hs.index.mu.Unlock()
	return hs.index.unresolved
}

// reportSuperseded logs the plans that are in now but not in before.
func (hs *History) reportSuperseded(before, now []Entry) {
	for _, p := range now {
		if !slices.ContainsFunc(before, func(o Entry) bool { return o.Version() == p.Version() }) {
			hs.o.Logger.Warn("plan superseded", "version", planhead.ShowVersion(p.Version()).Text, "restore", RestoreCommand(p.Version()))
			hs.o.Event(catalogue.PlanSuperseded, "plan", "%s", DescribeSuperseded(p))
		}
	}
}

// RestoreCommand is the command that applies a superseded plan again.
func RestoreCommand(v intent.PlanVersion) string {
	return "meridian plan rollback " + planhead.ShowVersion(v).Text + " --reason restore"
}

// DescribeSuperseded tells the operator about a superseded plan and how to resolve it.
func DescribeSuperseded(p Entry) string {
	version, reason := planhead.ShowVersion(p.Version()).Text, ""
	if p.Reason != "" {
		reason = fmt.Sprintf(", %.80q", p.Reason)
	}
	return fmt.Sprintf("plan %s (accepted by node %s at %s%s) was superseded by a plan that does not include its changes. "+
		"To keep the current plan, run: meridian plan dismiss %s. To restore it, run: %s",
		version, p.Writer, p.At.UTC().Format(time.RFC3339), reason, version, RestoreCommand(p.Version()))
}

// ResolvedBy returns the superseded plans that are resolved once the plan with the given hash is
// committed on top of head. dismiss may be nil.
func (hs *History) ResolvedBy(head planhead.Head, hash string, dismiss *planhead.Span) planhead.Spans {
	resolved := head.Resolved
	if dismiss != nil {
		resolved = resolved.With(*dismiss)
	}
	for _, past := range hs.Entries() {
		if past.Superseded && !past.Resolved && past.Hash == hash {
			resolved = resolved.With(past.Branch())
		}
	}
	return resolved
}
