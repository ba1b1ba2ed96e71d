package plans

import (
	"context"
	"errors"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
)

// Editor implements the admin API's changes, which it forwards to the primary.
type Editor struct {
	o       *Options
	role    *primary.Role
	syncer  *plansync.Syncer
	changes *executor
}

// PutPlan applies a document.
func (ed *Editor) PutPlan(ctx context.Context, b api.Bundle, ifMatch string, t api.ChangeOptions) (api.Change, error) {
	return ed.forward(ctx, ed.role.Primary(), changeRequest{Bundle: &b, IfMatch: ifMatch, Terms: t})
}

// EditPlan adds, removes or scales one location.
func (ed *Editor) EditPlan(ctx context.Context, e api.PlanEdit, ifMatch string, t api.ChangeOptions) (api.Change, error) {
	return ed.forward(ctx, ed.role.Primary(), changeRequest{Edit: &e, IfMatch: ifMatch, Terms: t})
}

// RollbackPlan applies an earlier or superseded plan again.
func (ed *Editor) RollbackPlan(ctx context.Context, to string, t api.ChangeOptions) (api.Change, error) {
	o := changeRequest{To: to, Terms: t}
	if to == api.PreviousPlan { // this node may have missed plans
		return ed.repair(ctx, o)
	}
	if p, err := ed.syncer.EntryNamed(ctx, to); err == nil { // otherwise the primary may still know it
		o.To = planhead.ShowVersion(p.Version()).Text
		if kept, err := ed.syncer.Document(ctx, p); err == nil { // the primary may have missed the plan
			o.Bundle = new(showBundle(kept.Bundle, kept.Version))
		}
	}
	return ed.repair(ctx, o)
}

// UndoChange reverts one change.
func (ed *Editor) UndoChange(ctx context.Context, id string, t api.ChangeOptions) (api.Change, error) {
	return ed.repair(ctx, changeRequest{Undo: id, Terms: t})
}

// repair is like forward. If the primary is lost while most locations are running, it promotes a node. All nodes
// choose the same one, because several operators may react to one alert.
func (ed *Editor) repair(ctx context.Context, o changeRequest) (api.Change, error) {
	out, err := ed.forward(ctx, ed.role.Primary(), o)
	if _, lost := errors.AsType[primaryLostError](err); !lost || ed.o.Publisher.Load() == nil {
		return out, err
	}
	running := ed.changes.submits.checks.peers.rollCall(ctx)
	if reached, all := reachedLocations(ed.o, running); 2*reached <= all || running[ed.role.Primary()] {
		return out, err
	}
	var successor cluster.NodeID
	for _, n := range ed.o.Members.Registered() {
		if successor == "" && !n.Disposable() && (n.ID == ed.o.Heads.Any.ID() || running[n.ID]) {
			successor = n.ID
		}
	}
	if successor == "" {
		return out, err
	}
	o.Promote = true
	return ed.send(ctx, successor, o)
}

// primaryLostError means that a change was not sent.
type primaryLostError struct{ error }

func (e primaryLostError) Unwrap() error { return e.error }

// DismissPlan stops all nodes from reporting a superseded plan. The plan stays
// in the history.
func (ed *Editor) DismissPlan(ctx context.Context, version string, t api.ChangeOptions) (api.Change, error) {
	p, err := ed.syncer.EntryNamed(ctx, version)
	switch {
	case err != nil:
		return api.Change{}, err
	case !p.Superseded:
		return api.Change{}, api.Errorf(api.Conflict, "plan %s is not superseded, so there is nothing to dismiss",
			planhead.ShowVersion(p.Version()).Text)
	case p.Resolved:
		return ed.noChange(t), nil
	}
	return ed.forward(ctx, ed.role.Primary(), changeRequest{Dismiss: new(p.Branch()), Terms: t})
}

// Promote makes a node the primary. That node executes the request, also if it
// is a dry run, because only it knows its file and the plans that it can serve.
func (ed *Editor) Promote(ctx context.Context, node string, t api.ChangeOptions) (api.Change, error) {
	r, err := ed.o.Members.Find(node)
	if err != nil {
		return api.Change{}, err
	}
	if !ed.o.Clustered {
		return api.Change{}, api.Errorf(api.Conflict,
			"there is no node to promote because this is a standalone node (its node file has no cluster block)")
	}
	if err := checkReason(t.Reason); err != nil {
		return api.Change{}, err
	}
	if r.Disposable() {
		return api.Change{}, api.Errorf(api.Conflict,
			"node %s cannot be promoted because it is a load-balanced gateway with node.forgetAfter, "+
				"which is removed when it stops; promote a node that keeps its data directory", r.Name)
	}
	id := cluster.NodeID(r.ID)
	if err := ed.syncer.CheckReachable(ctx, id); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "node %s cannot be promoted because node %s cannot reach it (%v). "+
			"Nothing was changed. Start that node, or promote one that meridian nodes lists as alive", r.Name, ed.o.Node, err)
	}
	if h, known := ed.o.Heads.Newest(); known && h.Writer == id && h.Restored == nil {
		return ed.noChange(t), nil
	}
	out, err := ed.send(ctx, id, changeRequest{Promote: true, Terms: t})
	if err == nil && t.DryRun {
		out.Value = "primary " + r.Name
	}
	return out, err
}

// forward has the primary, which may be this node, execute a change.
func (ed *Editor) forward(ctx context.Context, id cluster.NodeID, o changeRequest) (api.Change, error) {
	if err := checkReason(o.Terms.Reason); err != nil {
		return api.Change{}, err
	}
	if id == "" {
		return api.Change{}, api.Errorf(api.Unavailable, "there is no primary yet: %s", ed.role.Show().Why)
	}
	if err := ed.syncer.CheckReachable(ctx, id); err != nil {
		return api.Change{}, primaryLostError{api.Errorf(api.Unavailable, "the primary, node %s, cannot be reached (%v). "+
			"Nothing was changed. If it will not come back, promote another node: meridian management promote NODE --reason ...",
			ed.o.Members.NameOf(id), err)}
	}
	return ed.send(ctx, id, o)
}

// send has the given node execute a change.
func (ed *Editor) send(ctx context.Context, id cluster.NodeID, o changeRequest) (api.Change, error) {
	if id == ed.o.Heads.Any.ID() {
		return ed.changes.execute(ctx, o)
	}
	o.Caller = ed.o.Caller(ctx)
	reply, err := callWrite.Call(ctx, ed.o.RPC.CallAlive, id, o)
	if err != nil {
		return api.Change{}, callError(ed.o.Members.NameOf(id), o.Terms.DryRun, err)
	}
	if reply.Kind != "" {
		return api.Change{}, &api.Error{Kind: reply.Kind, Detail: reply.Detail}
	}
	return reply.Change, nil
}

// callError returns the error for a change that was sent to a node and got no
// changeResponse. Clients treat api.Timeout and api.Internal as an unknown outcome, and
// all other kinds as a rejection.
func callError(node string, dryRun bool, err error) error {
	remote, responded := errors.AsType[*cluster.RemoteError](err)
	switch {
	case errors.Is(err, cluster.ErrTooLarge):
		return api.Errorf(api.TooLarge, "nothing was changed: %v", err)
	case !responded && dryRun, responded && remote.Kind == cluster.RemoteBusy:
		return api.Errorf(api.Unavailable, "nothing was changed because the request to node %s failed: %v", node, err)
	case !responded:
		return api.Errorf(api.Timeout, "the change was sent to node %s, which did not respond (%v). "+
			"Check meridian plan history before retrying", node, err)
	}
	return api.Errorf(api.Internal, "node %s: %v", node, err)
}

// noChange returns the result of a request that has nothing to do.
func (ed *Editor) noChange(t api.ChangeOptions) api.Change {
	return api.Change{Kind: "plan", Object: "plan", Node: ed.o.Node, Noop: true, Reached: true, By: t.By, Wait: t.Wait}
}
