package plans

import (
	"context"
	"time"

	"meridian/cluster"
	"meridian/node/current"
)

// recompile compiles the plan in service again, with the present gateways and
// secrets.
func (pl *Plans) recompile(ctx context.Context) {
	if pl.take(ctx) != nil {
		return
	}
	defer pl.give()
	before := pl.current.Load()
	if before == nil || pl.Compiler.Lists(before.Generation) || pl.Outdated.recentFailure(before.Generation) != nil || pl.over() {
		return
	}
	with := pl.Compiler.Ingredients(before.Generation)
	g, err := pl.Compiler.Compile(before.Bundle, before.Source, before.Version, before.Generation)
	if err != nil { // it compiled before: a changed registry only causes warnings, but a secret may be missing now
		if last := pl.Outdated.failed.Swap(&failedRenewal{with, current.Misfit(err)}); last == nil || last.why != current.Misfit(err) {
			pl.Log.Error("plan not recompiled", "serial", before.Serial, "reason", current.Misfit(err))
			pl.Journal.Event("plan_not_renewed", "plan", "plan %d stays as it was compiled: %s", before.Serial, current.Misfit(err))
		}
		return
	}
	pl.Outdated.failed.Store(nil)
	pl.Serve(g, before.Durable, before.Rejected)
}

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
