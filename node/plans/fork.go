package plans

import (
	"meridian/cluster"
	"meridian/intent"
)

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

// planHash is the hash of the plan in service; empty where there is none.
func (pl *Plans) planHash() string {
	if l := pl.current.Load(); l != nil {
		return l.Version.Hash
	}
	return ""
}
