package plans

import (
	"cmp"
	"fmt"
	"strconv"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/replica"
)

// ShowVersion shows a version.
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
	h, _ := pl.members.Replicas.Newest()
	return pl.after(h, cmp.Or(h.Writer, pl.members.Replicas.Id()), 0)
}

// after returns the version that writer uses after h. term is that of a
// promotion, or 0.
func (pl *Plans) after(h replica.Head, writer cluster.NodeID, term uint64) intent.PlanVersion {
	pl.lastMu.Lock()
	last := pl.last
	pl.lastMu.Unlock()
	v := intent.PlanVersion{Term: max(1, last.Term, h.Term, term)}
	v.Seq = nextSeq(max(last.Seq, h.Seq), v.Term, blockOf(writer, pl.members.Directory().Nodes()), term != 0)
	return v
}

// versionToCommit returns the version of the plan that this node commits next;
// term is that of a promotion, else 0. It looks at the newest plan once: if this
// node was suspended after it had found that it is the writer, another one may
// have written plans that a greater version would replace.
func (pl *Plans) versionToCommit(term uint64) (intent.PlanVersion, error) {
	h, known := pl.members.Replicas.Newest()
	if known && term == 0 && h.Writer != pl.members.Replicas.Id() {
		return intent.PlanVersion{}, pl.notWriter(h.Writer)
	}
	return pl.after(h, pl.members.Replicas.Id(), term), nil
}

// fork returns the version that two different plans were written with, until a
// newer plan is in service; nil: there is none.
func (pl *Plans) fork() *intent.PlanVersion {
	f, l := pl.forked.Load(), pl.current.Load()
	if f != nil && l != nil && (l.Version.Term > f.Term || l.Version.Seq > f.Seq) {
		return nil
	}
	return f
}

// forkSeen records that two plans were written with one version.
func (pl *Plans) forkSeen(v intent.PlanVersion, other cluster.NodeID) {
	if before := pl.forked.Swap(&v); before == nil || *before != v {
		pl.Log.Error("conflicting plans have one version", "version", v.String(), "writer", pl.members.NameOf(other))
		pl.Journal.Event("plan_fork", "plan", "two plans of version %s were written, one by node %s: the one with the greater hash is kept everywhere", v, pl.members.NameOf(other))
	}
}
