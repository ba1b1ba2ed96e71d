package primary

import (
	"cmp"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/base/planhead"
)

// NextVersion returns the version that the primary gives to the next plan. It
// is greater than that of any plan this node has served or received.
func (ro *Role) NextVersion() intent.PlanVersion {
	h, _ := ro.o.Heads.Newest()
	return ro.versionAfter(h, cmp.Or(h.Writer, ro.o.Heads.Any.ID()), 0)
}

// versionAfter returns the version that primary gives to the plan after h. term is the
// new term for a promotion, and otherwise 0.
func (ro *Role) versionAfter(h planhead.Head, writer cluster.NodeID, term uint64) intent.PlanVersion {
	last := ro.o.Highest()
	if h.Restored != nil { // the old primary may have used the next versions after the backup
		term = max(term, h.Term+1)
	}
	v := intent.PlanVersion{Term: max(1, last.Term, h.Term, term)}
	v.Seq = nextSeq(max(last.Seq, h.Seq), v.Term, blockOf(writer, ro.o.Members.Directory().Nodes()), term != 0)
	return v
}

// VersionToCommit returns the version of the plan that this node commits next. term is
// the new term for a promotion, and otherwise 0.
//
// It checks the primary and derives the version from the same head. This process may
// have been suspended since an earlier check, and another node may have committed plans
// that a higher version would replace.
func (ro *Role) VersionToCommit(term uint64) (intent.PlanVersion, error) {
	h, known := ro.o.Heads.Newest()
	if known && term == 0 && h.Writer != ro.o.Heads.Any.ID() {
		return intent.PlanVersion{}, ro.NotPrimaryError(h.Writer)
	}
	return ro.versionAfter(h, ro.o.Heads.Any.ID(), term), nil
}
