package plans

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
)

// promote makes this node the writer: the newest plan that it can serve, under the
// next term.
func (pl *Plans) promote(ctx context.Context, t api.Terms) (api.Change, error) {
	l, err := pl.current.Serving()
	if err != nil {
		return api.Change{}, err
	}
	pl.proposed.Store(true) // its own file is read when it changes, not now
	h, _ := pl.members.Replicas.Newest()
	term := max(l.Version.Term, h.Term) + 1
	return pl.submit(ctx, proposal{source: cmp.Or(h.Source, l.Source), by: t.By, reason: t.Reason, term: term}, t)
}

// catchUpTime is how long a promotion tries to fetch a plan: a part of the time
// that the operator's call waits by default.
const catchUpTime = 5 * time.Second

// catchUp applies the newest known plan before a promotion, whose higher term
// would undo it. If that fails the promotion goes on, since the plan may be lost
// with its writer, and the notes say so.
func (pl *Plans) catchUp(ctx context.Context) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	h, _ := pl.members.Replicas.Newest()
	err := pl.applyHead(ctx, h)
	if err == nil {
		return nil
	}
	version := ShowVersion(h.Version()).Text
	pl.Log.Warn("promoting without newest plan", "version", version, "error", err)
	return []string{fmt.Sprintf("plan %s is given up, and nodes that serve it go back to the plan of %s, which cannot serve it: %s", version, pl.Config.Name, Reason(err))}
}

// Promote makes another node the writer of the plan.
func (pl *Plans) Promote(ctx context.Context, node string, t api.Terms) (api.Change, error) {
	r, err := pl.members.Find(node)
	if err != nil {
		return api.Change{}, err
	}
	if !pl.Clustered() {
		return api.Change{}, api.Errorf(api.Conflict, "this node has no cluster block: it writes its plan alone")
	}
	if pl.Writer() == cluster.NodeID(r.ID) {
		return api.Change{Kind: "plan", Object: "plan", Node: pl.Config.Name, Noop: true, Reached: true, By: t.By, Wait: t.Wait}, nil
	}
	if t.DryRun {
		return api.Change{Kind: "plan", Object: "plan", Value: "writer " + r.Name, Node: pl.Config.Name, DryRun: true, Reached: true, By: t.By, Wait: t.Wait}, nil
	}
	return pl.ask(ctx, cluster.NodeID(r.ID), writeOrder{Promote: true, Terms: t})
}
