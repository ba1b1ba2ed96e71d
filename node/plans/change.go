package plans

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/internal/catalogue"
	"meridian/node/current"
	"meridian/node/current/safety"
	"meridian/node/plans/planhead"
	"meridian/node/replica"
	"meridian/routing"
)

// changeRequest is a plan change that a node forwards to the primary.
type changeRequest struct {
	Promote bool              `json:"promote,omitempty"`
	Bundle  *api.Bundle       `json:"bundle,omitempty"`
	Edit    *api.PlanEdit     `json:"edit,omitempty"`
	To      string            `json:"to,omitempty"` // version to roll back to
	IfMatch string            `json:"ifMatch,omitempty"`
	Terms   api.ChangeOptions `json:"terms"`

	Resources *api.ResourceEdit `json:"resources,omitempty"`

	// Restore is set if To is a superseded plan. Bundle may accompany To in any
	// case, for a primary that does not have that plan.
	Restore bool           `json:"restore,omitempty"`
	Dismiss *planhead.Span `json:"dismiss,omitempty"` // superseded plans to dismiss
}

// PutPlan replaces the plan.
func (pl *Plans) PutPlan(ctx context.Context, b api.Bundle, ifMatch string, t api.ChangeOptions) (api.Change, error) {
	return pl.forward(ctx, pl.Primary(), changeRequest{Bundle: &b, IfMatch: ifMatch, Terms: t})
}

// EditPlan adds, removes or scales one location.
func (pl *Plans) EditPlan(ctx context.Context, e api.PlanEdit, ifMatch string, t api.ChangeOptions) (api.Change, error) {
	return pl.forward(ctx, pl.Primary(), changeRequest{Edit: &e, IfMatch: ifMatch, Terms: t})
}

// forward has the primary, which may be this node, execute a change.
func (pl *Plans) forward(ctx context.Context, id cluster.NodeID, o changeRequest) (api.Change, error) {
	if err := checkReason(o.Terms.Reason); err != nil {
		return api.Change{}, err
	}
	if id == "" {
		return api.Change{}, api.Errorf(api.Unavailable, "there is no primary yet because no node in the primary location has registered; start one, or set primaryNode if the document has no primary location")
	}
	if err := pl.checkReachable(ctx, id); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "the primary, node %s, cannot be reached (%v). Nothing was changed. "+
			"If it will not come back, promote another node: meridian management promote NODE --reason ...", pl.members.NameOf(id), err)
	}
	return pl.send(ctx, id, o)
}

// checkReachable checks that a node responds before a change is sent to it. If this
// check fails, the change was certainly not applied, whereas a failure while sending
// leaves the outcome unknown.
func (pl *Plans) checkReachable(ctx context.Context, id cluster.NodeID) error {
	if id == pl.heads.ID() {
		return nil
	}
	if m, known := pl.members.Gossip()[id]; known && !m.State.Live() {
		return fmt.Errorf("it has been down or unreachable since %s", m.Since.UTC().Format(time.RFC3339))
	}
	return pl.syncFrom(ctx, id)
}

// send has the given node execute a change.
func (pl *Plans) send(ctx context.Context, id cluster.NodeID, o changeRequest) (api.Change, error) {
	if id == pl.heads.ID() {
		return pl.execute(ctx, o)
	}
	method := callWrite
	if o.Dismiss != nil {
		method = callDismiss
	}
	if o.Resources != nil {
		method = callEdit
	}
	if len(o.Terms.Profiles) > 0 {
		method = callLimited
	}
	reply, err := method.Call(ctx, pl.opts.RPC.CallAlive, id, o)
	if err != nil {
		return api.Change{}, callError(pl.members.NameOf(id), o.Terms.DryRun, err)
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
		return api.Errorf(api.Timeout, "the change was sent to node %s, which did not respond (%v). Check meridian plan history before retrying", node, err)
	case remote.Kind == cluster.RemoteUnknown:
		return api.Errorf(api.Conflict, "nothing was changed because node %s %s; upgrade it first", node, api.OlderRelease)
	}
	return api.Errorf(api.Internal, "node %s: %v", node, err)
}

// noChange returns the result of a request that has nothing to do.
func (pl *Plans) noChange(t api.ChangeOptions) api.Change {
	return api.Change{Kind: "plan", Object: "plan", Node: pl.opts.Node, Noop: true, Reached: true, By: t.By, Wait: t.Wait}
}

// changeResponse is the response to a changeRequest.
type changeResponse struct {
	Change api.Change `json:"change"`
	Kind   api.Kind   `json:"kind,omitempty"` // kind of error; empty on success
	Detail string     `json:"detail,omitempty"`
}

// handleChange handles the calls that carry a changeRequest.
func (pl *Plans) handleChange(ctx context.Context, _ cluster.NodeID, o changeRequest) (changeResponse, error) {
	c, err := pl.execute(ctx, o)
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
func (pl *Plans) execute(ctx context.Context, o changeRequest) (api.Change, error) {
	if o.Promote {
		return pl.promote(ctx, o.Terms)
	}
	if o.To != "" && !o.Restore { // nodes of earlier releases do not set it
		past, err := pl.entryNamed(ctx, o.To)
		o.Restore = err == nil && past.Superseded
	}
	l := pl.current.Load()
	if err := pl.checkWritable(l, o); err != nil {
		return api.Change{}, err
	}
	if e := o.Edit; e != nil && e.Remove != "" && !e.Now {
		return pl.startRemoval(ctx, l, routing.LocationName(e.Remove), o.Terms)
	}
	if o.Resources != nil || o.Edit != nil {
		return pl.submitEdit(ctx, pl.proposalFor(ctx, o), o)
	}
	return pl.submit(ctx, pl.proposalFor(ctx, o), o.Terms)
}

// proposalFor returns a proposal that applies a request to the plan that is active when its turn comes.
func (pl *Plans) proposalFor(ctx context.Context, o changeRequest) proposal {
	p := proposal{source: "api", by: o.Terms.By, reason: o.Terms.Reason, bypass: o.Terms.Bypass, dismiss: o.Dismiss}
	if pl.source() == "file" {
		p.source = pl.path
	}
	if o.Edit != nil && o.Edit.Now { // --now skips this safety check
		p.bypass = append(slices.Clone(p.bypass), catalogue.CheckLiveLocation)
	}
	p.amend = func(l *current.Live) (*configs.Bundle, error) {
		if err := pl.checkWritable(l, o); err != nil { // the plan or the primary may have changed while waiting for the load lock
			return nil, err
		}
		b, err := pl.requestedBundle(ctx, l, o)
		if err != nil {
			return nil, err
		}
		return b, checkAccess(l.Bundle, b, o)
	}
	return p
}

// checkWritable rejects a request if this node is not the primary, or if it was based
// on another version of the plan. If plans come from a file, it allows only what
// editing the file cannot do: resolving a superseded plan, and applying the unchanged
// file.
func (pl *Plans) checkWritable(l *current.Live, o changeRequest) error {
	switch {
	case l == nil:
		return api.Errorf(api.Unavailable, "this node has no active plan yet%s", pl.noPlanAdvice())
	case pl.Primary() != pl.heads.ID():
		return pl.notPrimaryError(pl.Primary())
	case o.IfMatch != "" && o.IfMatch != ShowVersion(l.Version).Text:
		return api.Errorf(api.Precondition, "the active plan is now %s, not %s; fetch the plan again and repeat the change", ShowVersion(l.Version).Text, o.IfMatch)
	case pl.source() == "file" && !o.Restore && o.Dismiss == nil && (o.To != "" || !pl.isIgnoredFile(o.Bundle)):
		return api.Errorf(api.Conflict, "the plan is managed in the file %s on node %s (planSource: file); edit that file instead", pl.path, pl.opts.Node)
	}
	return nil
}

// requestedBundle returns the plan that results from applying a request to l.
func (pl *Plans) requestedBundle(ctx context.Context, l *current.Live, o changeRequest) (*configs.Bundle, error) {
	switch {
	case o.Dismiss != nil:
		return l.Bundle, nil
	case o.To != "":
		past, err := pl.documentNamed(ctx, o.To)
		if err == nil {
			return past.bundle, nil
		}
		if o.Bundle == nil {
			return nil, err
		}
		return parseBundle(*o.Bundle)
	case o.Bundle != nil:
		return parseBundle(*o.Bundle)
	case o.Resources != nil:
		return pl.applyEdit(l, *o.Resources, o.Terms)
	case o.Edit == nil:
		return nil, api.Errorf(api.Invalid, "the request contains no change")
	}
	b, err := editLocation(l.Bundle, o.Edit)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return b, nil
}

// submit commits a plan and waits for the nodes that t asks for.
func (pl *Plans) submit(ctx context.Context, p proposal, t api.ChangeOptions) (api.Change, error) {
	if err := pl.lock(ctx); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "%v", err)
	}
	c, out, err := pl.submitLocked(ctx, p, t)
	pl.unlock()
	if c == nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// submitLocked commits a plan and starts to deliver it. c is nil if nothing was
// committed. The caller must hold the load lock.
func (pl *Plans) submitLocked(ctx context.Context, p proposal, t api.ChangeOptions) (c *replica.Change, out api.Change, err error) {
	out = api.Change{
		Kind: "plan", Object: "plan", By: t.By, Reason: t.Reason, Node: pl.opts.Node, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	p.profiles, p.grants = t.Profiles, t.AllowedAddresses
	if p.term != 0 { // a promotion commits the current plan again
		pl.catchUp(ctx, &out)
		p.bundle = pl.current.Load().Bundle
		p.bypass = append(slices.Clip(p.bypass), catalogue.CheckRefusedPlan) // catchUp has warned if a plan will be superseded
		out.Findings = append(out.Findings, pl.sourceWarning()...)
	}
	before := pl.current.Load()
	if p.amend != nil {
		if p.bundle, err = p.amend(before); err != nil {
			return nil, out, err
		}
	}
	if p.changesNothing(before) && !pl.Refused() { // other nodes may be serving the refused plan
		out.Noop = true
		return nil, out, nil
	}
	var warnings []api.Finding
	p.fileHash, warnings = pl.fileWarnings(p.bundle)
	out.Findings = slices.Concat(out.Findings, warnings, endpointWarnings(before, p.bundle))
	if t.DryRun {
		err = pl.dryRun(ctx, before, p, &out)
		return nil, out, err
	}
	out.At, p.change = time.Now().UTC(), &out
	result, err := pl.commit(ctx, before, p)
	if err != nil {
		return nil, out, commitError(err)
	}
	return result.delivery, out, nil
}

// describeCommitted completes a change once its plan is active.
func (pl *Plans) describeCommitted(out *api.Change, diff api.AnswerChanges, profiles []string) {
	after := pl.current.Load()
	out.ID, out.Value = "plan-"+ShowVersion(after.Version).Text, ShowVersion(after.Version).Text
	out.Answers = safety.OnlyProfiles(&diff, profiles)
	for _, h := range pl.overriddenSettings(after, after.Generation) {
		if len(profiles) > 0 && !pl.Owns(profiles, h.Object) {
			continue
		}
		out.Notes = append(out.Notes, fmt.Sprintf("%s of %s remains %s because of an override set by %s", h.Property, h.Object, h.Intent.Value, api.DescribeCaller(h.Intent.By)))
	}
}

// changesNothing reports whether committing p would only give the active plan a new
// version.
func (p proposal) changesNothing(before *current.Live) bool {
	return p.term == 0 && p.dismiss == nil && before != nil && p.bundle.Hash == before.Version.Hash
}

// dryRun fills out with the version that a plan would get, its effect on DNS answers,
// and the safety checks that would hold it.
func (pl *Plans) dryRun(ctx context.Context, before *current.Live, p proposal, out *api.Change) error {
	g, err := pl.compileProposal(before, p, pl.NextVersion())
	if refused, ok := errors.AsType[*api.Error](err); ok {
		return refused
	}
	if err != nil {
		return api.Errorf(api.Invalid, "%s", Reason(err))
	}
	out.Value, out.Answers = ShowVersion(g.Version).Text, safety.OnlyProfiles(safety.Compare(before, g), p.profiles)
	for _, d := range pl.runSafetyChecks(ctx, before, g, p.bypass, true) {
		out.Notes = append(out.Notes, fmt.Sprintf("this plan would be held by %s: %s", d.Rule, d.Text))
	}
	return nil
}

func commitError(err error) error {
	var held *HeldPlan
	var problems configs.Problems
	switch {
	case errors.As(err, &held):
		return api.Errorf(api.Conflict, "%v", held)
	case errors.As(err, &problems):
		return api.Errorf(api.Invalid, "%s", Reason(err))
	}
	return err
}
