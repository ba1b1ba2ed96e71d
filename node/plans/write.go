package plans

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/configs"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/replica"
	"meridian/routing"
)

// writeOrder is a change of the plan, sent to the node that writes it.
type writeOrder struct {
	Promote bool          `json:"promote,omitempty"`
	Bundle  *api.Bundle   `json:"bundle,omitempty"`
	Edit    *api.PlanEdit `json:"edit,omitempty"`
	To      string        `json:"to,omitempty"` // version to go back to
	IfMatch string        `json:"ifMatch,omitempty"`
	Terms   api.Terms     `json:"terms"`

	// Restore is set if To is a superseded plan. Bundle may accompany To in any
	// case, for a primary that does not have that plan.
	Restore bool          `json:"restore,omitempty"`
	Dismiss *replica.Span `json:"dismiss,omitempty"` // superseded plans to dismiss
}

// PutPlan replaces the plan.
func (pl *Plans) PutPlan(ctx context.Context, b api.Bundle, ifMatch string, t api.Terms) (api.Change, error) {
	return pl.ask(ctx, pl.Writer(), writeOrder{Bundle: &b, IfMatch: ifMatch, Terms: t})
}

// EditPlan makes one change of the plan.
func (pl *Plans) EditPlan(ctx context.Context, e api.PlanEdit, ifMatch string, t api.Terms) (api.Change, error) {
	return pl.ask(ctx, pl.Writer(), writeOrder{Edit: &e, IfMatch: ifMatch, Terms: t})
}

// ask has the primary execute a change, locally or over a stream.
func (pl *Plans) ask(ctx context.Context, id cluster.NodeID, o writeOrder) (api.Change, error) {
	if err := checkReason(o.Terms.Reason); err != nil {
		return api.Change{}, err
	}
	if id == "" {
		return api.Change{}, api.Errorf(api.Unavailable, "no node writes the plan yet: none of the primary location has registered")
	}
	if err := pl.reach(ctx, id); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "node %s writes the plan and cannot be reached (%v). Nothing has changed. "+
			"If it is gone, make another node the primary: meridian management promote NODE --reason ...", pl.members.NameOf(id), err)
	}
	return pl.send(ctx, id, o)
}

// reach checks that a node responds before a change is sent to it. Only then is
// it certain that a change that is refused as undeliverable was not applied.
func (pl *Plans) reach(ctx context.Context, id cluster.NodeID) error {
	if id == pl.members.Replicas.Id() {
		return nil
	}
	if m, known := pl.members.Gossip()[id]; known && !m.State.Live() {
		return fmt.Errorf("it has been down or unreachable since %s", m.Since.UTC().Format(time.RFC3339))
	}
	return pl.syncFrom(ctx, id)
}

// send has a node execute a change.
func (pl *Plans) send(ctx context.Context, id cluster.NodeID, o writeOrder) (api.Change, error) {
	if id == pl.members.Replicas.Id() {
		return pl.carryOut(ctx, o)
	}
	body, err := json.Marshal(o)
	if err != nil {
		return api.Change{}, err
	}
	method := callWrite
	if o.Dismiss != nil {
		method = callDismiss
	}
	answer, err := pl.members.CallAlive(ctx, id, method, body)
	if err != nil {
		return api.Change{}, callError(pl.members.NameOf(id), o.Terms.DryRun, err)
	}
	var reply writeReply
	if err := json.Unmarshal(answer, &reply); err != nil {
		return api.Change{}, err
	}
	if reply.Kind != "" {
		return api.Change{}, &api.Error{Kind: reply.Kind, Detail: reply.Detail}
	}
	return reply.Change, nil
}

// callError is the error for a change that was sent to a node and got no
// writeReply. Clients treat api.Timeout and api.Internal as an unknown outcome,
// and all other kinds as a refusal.
func callError(node string, dryRun bool, err error) error {
	remote, responded := errors.AsType[*cluster.RemoteError](err)
	switch {
	case errors.Is(err, cluster.ErrTooLarge):
		return api.Errorf(api.TooLarge, "nothing has changed: %v", err)
	case !responded && dryRun, responded && remote.Kind == cluster.RemoteBusy:
		return api.Errorf(api.Unavailable, "nothing has changed: node %s: %v", node, err)
	case !responded:
		return api.Errorf(api.Timeout, "the change was sent to node %s, which did not respond (%v). Check meridian plan history before retrying", node, err)
	case remote.Kind == cluster.RemoteUnknown:
		return api.Errorf(api.Conflict, "nothing has changed: node %s runs a release that does not support this command; upgrade it first", node)
	}
	return api.Errorf(api.Internal, "node %s: %v", node, err)
}

// noChange is the result of a request that is already fulfilled.
func (pl *Plans) noChange(t api.Terms) api.Change {
	return api.Change{Kind: "plan", Object: "plan", Node: pl.Config.Name, Noop: true, Reached: true, By: t.By, Wait: t.Wait}
}

// writeReply is the reply to a writeOrder.
type writeReply struct {
	Change api.Change `json:"change"`
	Kind   api.Kind   `json:"kind,omitempty"` // of the refusal; empty: there is none
	Detail string     `json:"detail,omitempty"`
}

// writeAsked carries out an order that another node has received.
func (pl *Plans) writeAsked(ctx context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	var o writeOrder
	if err := json.Unmarshal(body, &o); err != nil {
		return nil, fmt.Errorf("reading an order: %w", err)
	}
	c, err := pl.carryOut(ctx, o)
	var fault *api.Error
	switch {
	case errors.As(err, &fault):
		return json.Marshal(writeReply{Kind: fault.Kind, Detail: fault.Detail})
	case err != nil:
		return nil, err
	}
	return json.Marshal(writeReply{Change: c})
}

// carryOut changes the plan, as its writer.
func (pl *Plans) carryOut(ctx context.Context, o writeOrder) (api.Change, error) {
	if o.Promote {
		return pl.promote(ctx, o.Terms)
	}
	if o.To != "" && !o.Restore { // nodes of earlier releases do not set it
		past, err := pl.entryNamed(ctx, o.To)
		o.Restore = err == nil && past.Superseded
	}
	l := pl.current.Load()
	if err := pl.writable(l, o); err != nil {
		return api.Change{}, err
	}
	if e := o.Edit; e != nil && e.Remove != "" && !e.Now {
		return pl.retire(ctx, l, routing.LocationName(e.Remove), o.Terms)
	}
	p := proposal{source: "api", by: o.Terms.By, reason: o.Terms.Reason, bypass: o.Terms.Bypass, dismiss: o.Dismiss}
	if pl.Config.PlanSource == "file" {
		p.source = cmp.Or(pl.path, p.source)
	}
	if o.Edit != nil && o.Edit.Now { // Now is the order to override this rule
		p.bypass = append(slices.Clone(p.bypass), current.RuleLive)
	}
	p.amend = func(l *current.Live) (*configs.Bundle, error) {
		if err := pl.writable(l, o); err != nil { // this may have changed while waiting for the turn
			return nil, err
		}
		return pl.ordered(ctx, l, o)
	}
	return pl.submit(ctx, p, o.Terms)
}

// writable refuses an order that this node may not carry out, or that was made
// for another plan. If plans come from a file, it allows only what editing the
// file cannot do: resolving a superseded plan, and applying the unchanged file.
func (pl *Plans) writable(l *current.Live, o writeOrder) error {
	switch {
	case l == nil:
		return api.Errorf(api.Unavailable, "no plan is in service yet")
	case pl.Writer() != pl.members.Replicas.Id():
		return pl.notWriter(pl.Writer())
	case o.IfMatch != "" && o.IfMatch != ShowVersion(l.Version).Text:
		return api.Errorf(api.Precondition, "the plan is %s by now, not %s: read it again", ShowVersion(l.Version).Text, o.IfMatch)
	case pl.Config.PlanSource == "file" && !o.Restore && o.Dismiss == nil && (o.To != "" || !pl.isIgnoredFile(o.Bundle)):
		return api.Errorf(api.Conflict, "the plan comes from the file %s of node %s (planSource: file): change that file", pl.path, pl.Config.Name)
	}
	return nil
}

// ordered makes the plan that results from an order.
func (pl *Plans) ordered(ctx context.Context, l *current.Live, o writeOrder) (*configs.Bundle, error) {
	switch {
	case o.Dismiss != nil:
		return l.Bundle, nil
	case o.To != "":
		past, err := pl.pastNamed(ctx, o.To)
		if err == nil {
			return past.bundle, nil
		}
		if o.Bundle == nil {
			return nil, err
		}
		return bundleOf(*o.Bundle)
	case o.Bundle != nil:
		return bundleOf(*o.Bundle)
	case o.Edit == nil:
		return nil, api.Errorf(api.Invalid, "the request contains no change")
	}
	b, err := edited(l.Bundle, o.Edit)
	if err != nil {
		return nil, api.Errorf(api.Invalid, "%v", err)
	}
	return b, nil
}

func edited(b *configs.Bundle, e *api.PlanEdit) (*configs.Bundle, error) {
	switch {
	case e.Add != nil:
		a := e.Add
		return b.AddLocation(configs.NewLocation{
			Name: a.Name, ID: a.ID, Latitude: a.Latitude, Longitude: a.Longitude, Capacity: a.Capacity, Zones: a.Zones,
			Enabled: a.Disabled != nil && !*a.Disabled,
		})
	case e.Remove != "":
		return b.RemoveLocation(routing.LocationName(e.Remove))
	default:
		return b.ScaleLocation(routing.LocationName(e.Scale), e.To)
	}
}

// submit commits a plan and waits for as long as the terms demand.
func (pl *Plans) submit(ctx context.Context, p proposal, t api.Terms) (api.Change, error) {
	if err := pl.take(ctx); err != nil {
		return api.Change{}, api.Errorf(api.Unavailable, "%v", err)
	}
	c, out, err := pl.submitted(ctx, p, t)
	pl.give()
	if c == nil {
		return out, err
	}
	return c.Await(ctx, t.Wait, t.Timeout), nil
}

// submitted commits a plan; the caller holds the turn to load.
func (pl *Plans) submitted(ctx context.Context, p proposal, t api.Terms) (c *delivery.Change, out api.Change, err error) {
	out = api.Change{
		Kind: "plan", Object: "plan", By: t.By, Reason: t.Reason, Node: pl.Config.Name, Wait: t.Wait, DryRun: t.DryRun, Reached: true,
	}
	if p.term != 0 { // a promotion has no plan of its own
		pl.catchUp(ctx, &out)
		p.bundle = pl.current.Load().Bundle
	}
	before := pl.current.Load()
	if p.amend != nil {
		if p.bundle, err = p.amend(before); err != nil {
			return nil, out, err
		}
	}
	if p.changesNothing(before) {
		out.Noop = true
		return nil, out, nil
	}
	var warnings []api.Finding
	p.fileHash, warnings = pl.fileWarnings(p.bundle)
	out.Findings = append(out.Findings, warnings...)
	if t.DryRun {
		err = pl.rehearse(before, p, &out)
		return nil, out, err
	}
	out.At = time.Now().UTC()
	diff, err := pl.commit(ctx, before, p)
	if err != nil {
		return nil, out, refusedPlanError(err)
	}
	after := pl.current.Load()
	out.ID, out.Value, out.Answers = "plan-"+ShowVersion(after.Version).Text, ShowVersion(after.Version).Text, &diff
	for _, h := range pl.hidden(after, after.Generation) {
		out.Notes = append(out.Notes, fmt.Sprintf("%s of %s stays %s: ordered by %s", h.Property, h.Object, h.Intent.Value, h.Intent.By))
	}
	c, err = pl.delivery.Deliver(replica.KindPlan, pl.headMessages(), out, after.Durable)
	return c, out, err
}

// changesNothing reports whether committing p would only renumber the plan in
// service.
func (p proposal) changesNothing(before *current.Live) bool {
	return p.term == 0 && p.dismiss == nil && before != nil && p.bundle.Hash == before.Version.Hash
}

// rehearse sets in out the version a plan would get, what it would change, and
// the safety checks that would hold it.
func (pl *Plans) rehearse(before *current.Live, p proposal, out *api.Change) error {
	g, err := pl.Compiler.Compile(p.bundle, p.source, pl.NextVersion(), before.Lend())
	if err != nil {
		return api.Errorf(api.Invalid, "%s", Reason(err))
	}
	out.Value, out.Answers = ShowVersion(g.Version).Text, current.Compare(before, g)
	for _, d := range pl.dangers(before, g, p.bypass) {
		out.Notes = append(out.Notes, fmt.Sprintf("this plan would be held by %s: %s", d.Rule, d.Text))
	}
	return nil
}

func refusedPlanError(err error) error {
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
