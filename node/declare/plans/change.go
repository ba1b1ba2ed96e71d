package plans

import (
	"context"
	"errors"
	"slices"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/base/members/rpc"
	"meridian/node/base/planhead"
	"meridian/node/declare/plans/planstore"
	"meridian/node/declare/plans/plansync"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/sources"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// executor executes the change requests that reach the primary.
type executor struct {
	o        *Options
	role     *primary.Role
	syncer   *plansync.Syncer
	file     *serviceFile
	merger   *merger
	failures *Failures
	submits  *submitter
	removals *remover
}

// callWrite has the primary change the plan.
const callWrite rpc.Method[changeRequest, changeResponse] = "write"

// changeRequest is a plan change that a node forwards to the primary.
type changeRequest struct {
	Promote bool              `json:"promote,omitempty"` // with To or Undo, as part of that
	Bundle  *api.Bundle       `json:"bundle,omitempty"`
	Edit    *api.PlanEdit     `json:"edit,omitempty"`
	To      string            `json:"to,omitempty"`   // version to roll back to; Bundle has it in case the primary does not
	Undo    string            `json:"undo,omitempty"` // the change to revert
	IfMatch string            `json:"ifMatch,omitempty"`
	Terms   api.ChangeOptions `json:"terms"`
	Caller  string            `json:"caller,omitempty"` // see Options.Caller

	Resources *api.ResourceEdit `json:"resources,omitempty"`
	Dismiss   *planhead.Span    `json:"dismiss,omitempty"` // superseded plans to dismiss
}

// changeResponse is the response to a changeRequest.
type changeResponse struct {
	Change api.Change `json:"change"`
	Kind   api.Kind   `json:"kind,omitempty"` // kind of error; empty on success
	Detail string     `json:"detail,omitempty"`
}

// handleChange handles the calls that carry a changeRequest.
func (ex *executor) handleChange(ctx context.Context, _ cluster.NodeID, o changeRequest) (changeResponse, error) {
	c, err := ex.execute(context.WithValue(ctx, callerKey{}, o.Caller), o)
	var fault *api.Error
	switch {
	case errors.As(err, &fault):
		return changeResponse{Kind: fault.Kind, Detail: fault.Detail}, nil
	case err != nil:
		return changeResponse{}, err
	}
	return changeResponse{Change: c}, nil
}

// execute executes a change on the primary, or on the node that is being promoted.
func (ex *executor) execute(ctx context.Context, o changeRequest) (api.Change, error) {
	if o.Promote {
		if o.To+o.Undo == "" {
			return ex.submits.promote(ctx, o.Terms)
		}
		ex.syncer.SyncWith(ctx, ex.o.Members.Reachable())
	}
	l := ex.o.Publisher.Load()
	if err := ex.checkWritable(l, o); err != nil {
		return api.Change{}, err
	}
	if o.To == api.PreviousPlan {
		return ex.undoLatest(ctx, l, o)
	}
	if o.To != "" {
		return ex.rollBack(ctx, o)
	}
	if e := o.Edit; e != nil && e.Remove != "" {
		name := routing.LocationName(e.Remove)
		if !e.Now {
			return ex.removals.startRemoval(ctx, l, name, o.Terms)
		}
		if err := ex.removals.checkImmediate(ctx, l, name, o.Terms); err != nil {
			return api.Change{}, err
		}
	}
	if o.Resources != nil || o.Edit != nil {
		return ex.submits.submitEdit(ctx, ex.proposalFor(ctx, o), o)
	}
	return ex.submits.submit(ctx, ex.proposalFor(ctx, o), o.Terms)
}

// rollBack also dismisses a superseded plan, because the result may not have the hash that resolves it.
func (ex *executor) rollBack(ctx context.Context, o changeRequest) (api.Change, error) {
	if past, err := ex.syncer.EntryNamed(ctx, o.To); err != nil && o.Bundle == nil {
		return api.Change{}, err
	} else if past.Superseded && !past.Resolved && len(o.Terms.Profiles) == 0 {
		o.Dismiss = new(past.Branch())
	}
	return ex.submits.submit(ctx, ex.proposalFor(ctx, o), o.Terms)
}

// proposalFor returns a proposal that applies a request to the plan that is active when its turn comes.
func (ex *executor) proposalFor(ctx context.Context, o changeRequest) proposal {
	p := proposal{source: "api", by: o.Terms.By, reason: o.Terms.Reason, bypass: o.Terms.Bypass, dismiss: o.Dismiss}
	p.rollback = o.To+o.Undo != ""
	p.whole = p.rollback || o.Bundle != nil
	if ex.file.source() == "file" {
		p.source = ex.o.File
	}
	if o.Edit != nil && o.Edit.Now { // --now skips this safety check
		p.bypass = append(slices.Clone(p.bypass), catalogue.CheckLiveLocation)
	}
	if o.Promote {
		p.term = ex.submits.nextTerm(ex.o.Publisher.Load())
	}
	p.amend = func(l *snapshot.Live, p *proposal) (*configs.Bundle, error) { return ex.amend(ctx, l, o, p) }
	return p
}

// amend implements proposal.amend for a request.
func (ex *executor) amend(ctx context.Context, l *snapshot.Live, o changeRequest, p *proposal) (*configs.Bundle, error) {
	if err := ex.checkWritable(l, o); err != nil { // the plan or the primary may have changed while waiting for the load lock
		return nil, err
	}
	b, err := ex.requestedBundle(ctx, l, o, p)
	if err != nil {
		return nil, err
	}
	if o.Promote && b.Hash == l.Bundle.Hash {
		return nil, api.Errorf(api.Conflict, "there is nothing to revert")
	}
	if o.Promote {
		p.notes = append(p.notes, "this also makes node "+ex.o.Node+" the primary, because the present one cannot be reached")
	}
	return b, checkAccess(l.Bundle, b, o)
}

// checkWritable rejects a request if this node is not the primary, or if it was based
// on another version of the plan.
func (ex *executor) checkWritable(l *snapshot.Live, o changeRequest) error {
	switch {
	case l == nil:
		return api.Errorf(api.Unavailable, "this node has no active plan yet%s", ex.failures.noPlanAdvice())
	case !o.Promote && ex.role.Primary() != ex.o.Heads.Any.ID():
		return ex.role.NotPrimaryError(ex.role.Primary())
	case o.IfMatch != "" && o.IfMatch != planhead.ShowVersion(l.Version).Text:
		return api.Errorf(api.Precondition, "the active plan is now %s, not %s; fetch the plan again and repeat the change",
			planhead.ShowVersion(l.Version).Text, o.IfMatch)
	case o.Terms.IfState != "" && o.Terms.IfState != planhead.ShowVersion(l.Version).Text:
		text := "nothing was changed, because the plan is no longer the one that was previewed. Preview the change again"
		if all := ex.merger.history.Changes(); len(all) > 0 && len(o.Terms.Profiles) == 0 {
			text += ". The latest change is by " + describeChange(all[len(all)-1])
		}
		return api.Errorf(api.Precondition, "%s", text)
	}
	return nil
}

// requestedBundle returns the plan that results from applying a request to l.
func (ex *executor) requestedBundle(ctx context.Context, l *snapshot.Live, o changeRequest, p *proposal) (*configs.Bundle, error) {
	switch {
	case o.Dismiss != nil && o.To == "":
		return l.Bundle, nil
	case o.Undo != "":
		return ex.merger.undo(ctx, l, o.Undo, p)
	case o.To != "":
		past, err := ex.syncer.DocumentNamed(ctx, o.To)
		if err != nil && o.Bundle != nil {
			past = &planstore.Plan{Version: versionOf(o.Bundle.Version)}
			past.Bundle, err = parseBundle(nil, *o.Bundle)
		}
		if err != nil {
			return nil, err
		}
		return ex.merger.rollBack(l, past, p)
	case o.Bundle != nil:
		d, err := ex.document(l, o)
		if err != nil {
			return nil, err
		}
		return ex.merger.planFor(ctx, l, d, p)
	case o.Resources != nil:
		return ex.merger.owners.applyEdit(l, *o.Resources, o.Terms)
	case o.Edit == nil:
		return nil, api.Errorf(api.Invalid, "the request contains no change")
	}
	b, err := ex.removals.editLocation(l, o.Edit)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return b, nil
}

// document returns the document of a request. A copy of this node's file stands for it until that has been
// applied, so that an operator can apply it with --bypass or --overwrite.
func (ex *executor) document(l *snapshot.Live, o changeRequest) (*submission, error) {
	d, err := ex.merger.parse(l, *o.Bundle, o.Terms)
	if err != nil {
		return nil, err
	}
	// If-Match shows that the sender has read the plan, except with a named file, which may be older than that.
	d.knowsPlan = o.IfMatch != "" && o.Bundle.Name == "" && !d.bundle.Partial
	if d.bundle.Partial || ex.file.source() != "file" || d.source.Node != "" {
		return d, nil
	}
	known := ex.merger.sources.List().Find((&sources.Source{Node: ex.o.Node}).Is)
	if l.Rejected == "" && (known == nil || known.Hash == d.bundle.Hash) {
		return d, nil
	}
	if hash, _ := ex.file.hash(); hash != "" && hash == d.bundle.Hash {
		d.source = fileSubmission(ex.o, d.bundle).source
	}
	return d, nil
}
