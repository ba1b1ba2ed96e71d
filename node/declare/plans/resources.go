package plans

import (
	"context"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/node/declare/plans/resource"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// Resources lists the resources of a kind in the active plan.
func (ed *Editor) Resources(_ context.Context, kind, parent string) ([]api.Resource, error) {
	d, err := ed.activeDocument()
	if err != nil {
		return nil, err
	}
	return d.List(kind, parent)
}

// Resource returns one resource of the active plan.
func (ed *Editor) Resource(_ context.Context, kind, name string) (api.Resource, error) {
	d, err := ed.activeDocument()
	if err != nil {
		return api.Resource{}, err
	}
	return d.Get(kind, name)
}

func (ed *Editor) activeDocument() (*resource.Document, error) {
	l, err := ed.o.Publisher.Serving()
	if err != nil {
		return nil, err
	}
	return resource.Open(l.Bundle)
}

// EditResources has the primary apply changes to the newest plan.
// Concurrent edits wait for each other there.
func (ed *Editor) EditResources(ctx context.Context, e api.ResourceEdit, t api.ChangeOptions) (api.Change, error) {
	return ed.forward(ctx, ed.role.Primary(), changeRequest{Resources: &e, Terms: t})
}

// submitEdit is like submit, but names resources in its errors, and returns the new ETag.
func (sb *submitter) submitEdit(ctx context.Context, p proposal, o changeRequest) (api.Change, error) {
	var edited *configs.Bundle
	amend := p.amend
	p.amend = func(l *snapshot.Live, p *proposal) (_ *configs.Bundle, err error) {
		edited, err = amend(l, p)
		return edited, err
	}
	out, failure := sb.submit(ctx, p, o.Terms)
	if edited == nil {
		return out, failure
	}
	d, err := resource.Open(edited)
	if err != nil {
		return out, err
	}
	if e := o.Resources; e != nil && len(e.Changes) == 1 && !out.DryRun {
		changed, _ := d.Get(e.Changes[0].Kind, e.Changes[0].Name) // a deleted resource has no ETag
		out.ETag = changed.ETag
	}
	if o.Resources != nil {
		out.Findings = append(out.Findings, d.RelativeNames(o.Resources.Changes)...)
	}
	return out, d.Explain(failure)
}

// editLocation applies a request to /v1/locations. Nodes forward these as an api.PlanEdit.
func (rm *remover) editLocation(l *snapshot.Live, e *api.PlanEdit) (*configs.Bundle, error) {
	c := api.ResourceChange{Action: api.ActionUpdate, Kind: "location", Name: e.Scale, Set: []api.Assignment{{Key: "sku.capacity", Value: e.To}}}
	switch {
	case e.Remove != "":
		b, _, err := rm.without(l, routing.LocationName(e.Remove))
		return b, err
	case e.Add != nil:
		c = e.Add.Change()
	}
	return resource.Apply(l.Bundle, api.ResourceEdit{Changes: []api.ResourceChange{c}})
}
