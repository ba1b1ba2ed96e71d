package plans

import (
	"cmp"
	"fmt"
	"strconv"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/plans/planhead"
)

// ShowVersion converts a version for the admin API.
func ShowVersion(v intent.PlanVersion) api.PlanVersion {
	return api.PlanVersion{Term: v.Term, Seq: v.Seq, Hash: v.Hash, Text: fmt.Sprintf("%d.%d.%.12s", v.Term, v.Seq, v.Hash)}
}

// isNamed reports whether name is a version's text, with or without its hash,
// or its sequence number.
func isNamed(v intent.PlanVersion, name string) bool {
	return name == ShowVersion(v).Text || name == v.String() || name == strconv.FormatUint(v.Seq, 10)
}

// NextVersion returns the version that the primary gives to the next plan. It
// is greater than that of any plan this node has served or received.
func (pl *Plans) NextVersion() intent.PlanVersion {
	h, _ := pl.heads.Newest()
	return pl.versionAfter(h, cmp.Or(h.Writer, pl.heads.ID()), 0)
}

// versionAfter returns the version that primary gives to the plan after h. term is the
// new term for a promotion, and otherwise 0.
func (pl *Plans) versionAfter(h planhead.Head, writer cluster.NodeID, term uint64) intent.PlanVersion {
	pl.lastMu.Lock()
	last := pl.last
	pl.lastMu.Unlock()
	if h.Restored != nil { // the old primary may have used the next versions after the backup
		term = max(term, h.Term+1)
	}
	v := intent.PlanVersion{Term: max(1, last.Term, h.Term, term)}
	v.Seq = nextSeq(max(last.Seq, h.Seq), v.Term, blockOf(writer, pl.members.Directory().Nodes()), term != 0)
	return v
}

// versionToCommit returns the version of the plan that this node commits next. term is
// the new term for a promotion, and otherwise 0.
//
// It checks the primary and derives the version from the same head. This process may
// have been suspended since an earlier check, and another node may have committed plans
// that a higher version would replace.
func (pl *Plans) versionToCommit(term uint64) (intent.PlanVersion, error) {
	h, known := pl.heads.Newest()
	if known && term == 0 && h.Writer != pl.heads.ID() {
		return intent.PlanVersion{}, pl.notPrimaryError(h.Writer)
	}
	return pl.versionAfter(h, pl.heads.ID(), term), nil
}

// fork returns the version under which two different plans were committed. It returns
// nil if there is no fork, or once a newer plan is active.
func (pl *Plans) fork() *intent.PlanVersion {
	f, l := pl.forked.Load(), pl.current.Load()
	if f != nil && l != nil && (l.Version.Term > f.Term || l.Version.Seq > f.Seq) {
		return nil
	}
	return f
}

// recordFork reports that two different plans were committed under the same version.
func (pl *Plans) recordFork(v intent.PlanVersion, other cluster.NodeID) {
	if before := pl.forked.Swap(&v); before == nil || *before != v {
		pl.log.Error("conflicting plans have one version", "version", v.String(), "writer", pl.members.NameOf(other))
		pl.event(catalogue.PlanFork, "plan", "two different plans were committed as version %s, one of them by node %s. All nodes keep the plan with the higher hash", v, pl.members.NameOf(other))
	}
}
