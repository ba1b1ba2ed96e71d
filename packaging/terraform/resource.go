package main

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-go/tftypes"

	"meridian/admin/api"
	"meridian/admin/client"
)

// planResource manages the entries of one kind in the service document.
// Each resource is a separate change of Meridian's plan, which must therefore be valid after every one.
type planResource struct {
	kind    kind
	cluster *cluster
}

var (
	_ resource.ResourceWithImportState    = (*planResource)(nil)
	_ resource.ResourceWithModifyPlan     = (*planResource)(nil)
	_ resource.ResourceWithValidateConfig = (*planResource)(nil)
)

func (r *planResource) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_" + snakeCase(r.kind.name)
}

func (r *planResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema = r.kind.schema
}

func (r *planResource) ValidateConfig(_ context.Context, req resource.ValidateConfigRequest, resp *resource.ValidateConfigResponse) {
	_, err := r.kind.fields.toDocument(req.Config.Raw)
	failed(&resp.Diagnostics, "Invalid argument", err)
}

func (*planResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("id"), req, resp)
}

func (r *planResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	id, etag := attributeText(req.State.Raw, "id"), attributeText(req.State.Raw, "etag")
	found, err := r.cluster.current(ctx, r.kind.name, id, etag)
	importing := etag == ""
	if importing && found.Value != nil && isUnconfirmed(err) {
		err = nil // there is no state to lose, and the ETag prevents writes that are based on an outdated value
	}
	switch {
	case isUnconfirmed(err) && !importing:
		warnNotRefreshed(&resp.Diagnostics, fmt.Sprintf("%s %q", api.ResourceKindOf(r.kind.name).Noun, id), err)
	case failed(&resp.Diagnostics, r.cannot("read", id), err):
	case found.Value == nil:
		resp.State.RemoveResource(ctx)
	case found.ETag != etag:
		value, err := r.kind.fields.fromDocument(found.Value, req.State.Raw.Type())
		if !failed(&resp.Diagnostics, r.cannot("read", id), err) {
			resp.Diagnostics.Append(setState(ctx, &resp.State, value, r.kind.id(found.Value), found.ETag)...)
		}
	}
}

func (r *planResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	value, err := r.kind.fields.toObject(req.Plan.Raw)
	if failed(&resp.Diagnostics, "Invalid argument", err) {
		return
	}
	id := r.kind.id(value)
	change, err := r.cluster.edit(ctx, api.ResourceChange{Action: api.ActionCreate, Kind: r.kind.name, Name: id, Value: value})
	if client.KindOf(err) == api.Precondition {
		err = existsError{err}
	}
	if !failed(&resp.Diagnostics, r.cannot("create", id), err) {
		warn(&resp.Diagnostics, change)
		resp.Diagnostics.Append(setState(ctx, &resp.State, req.Plan.Raw, id, change.ETag)...)
	}
}

func (r *planResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	id, etag := attributeText(req.State.Raw, "id"), attributeText(req.State.Raw, "etag")
	value, err := r.kind.fields.toObject(req.Plan.Raw)
	if err == nil {
		err = r.cluster.protectOverrides(ctx, r.kind.name, id, endedByUpdate(value))
	}
	if failed(&resp.Diagnostics, r.cannot("update", id), err) {
		return
	}
	if attributeText(req.Config.Raw, "id") == "" {
		delete(value, "id") // a computed ID does not belong in the document
	}
	change, err := r.cluster.edit(ctx, api.ResourceChange{Action: api.ActionPut, Kind: r.kind.name, Name: id, IfMatch: etag, Value: value})
	if !failed(&resp.Diagnostics, r.cannot("update", id), err) {
		warn(&resp.Diagnostics, change)
		resp.Diagnostics.Append(setState(ctx, &resp.State, req.Plan.Raw, id, change.ETag)...)
	}
}

func (r *planResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	id, etag := attributeText(req.State.Raw, "id"), attributeText(req.State.Raw, "etag")
	if failed(&resp.Diagnostics, r.cannot("delete", id), r.cluster.protectOverrides(ctx, r.kind.name, id, endedByDeletion)) {
		return
	}
	change, err := r.cluster.remove(ctx, r.kind.name, id, etag)
	if !failed(&resp.Diagnostics, r.cannot("delete", id), err) {
		warn(&resp.Diagnostics, change)
	}
}

// ModifyPlan replaces a resource if its new name refers to another entry, refuses to rename or
// remove one that has overrides, and warns about the names in a record set.
func (r *planResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	if r.kind.name == recordSetKind && !req.Plan.Raw.IsNull() {
		r.cluster.warnRelativeNames(ctx, req.Config.Raw, &resp.Diagnostics)
	}
	if req.State.Raw.IsNull() || req.Plan.Raw.Equal(req.State.Raw) {
		return
	}
	id := attributeText(req.State.Raw, "id")
	if req.Plan.Raw.IsNull() {
		// The same run may create a replacement under another name, so refusing in Delete would be too late.
		failed(&resp.Diagnostics, r.cannot("delete", id), r.cluster.protectOverrides(ctx, r.kind.name, id, anyOverride))
		return
	}
	same, err := r.namesEntry(ctx, req.Config.Raw, id)
	switch {
	case failed(&resp.Diagnostics, r.cannot("read", id), err):
	case same:
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root("id"), id)...)
	default:
		for _, name := range []string{"id", "name", "type"} {
			if r.kind.fields.Properties[name] != nil {
				resp.RequiresReplace.Append(path.Root(name))
			}
		}
		failed(&resp.Diagnostics, r.cannot("rename", id), r.cluster.protectOverrides(ctx, r.kind.name, id, anyOverride))
	}
}

// namesEntry reports whether a configuration names the entry with an ID. The cluster decides
// whether two names are equivalent, so that a change of spelling never deletes anything.
func (r *planResource) namesEntry(ctx context.Context, config tftypes.Value, id string) (bool, error) {
	if configured := attributeText(config, "id"); configured != "" {
		return configured == id, nil
	}
	value, err := r.kind.fields.toObject(config)
	if err != nil || value["name"] == nil || !attributeValue(config, "id").IsKnown() {
		return false, err
	}
	if r.kind.id(value) == id {
		return true, nil
	}
	// Even an outdated node can compare the names, provided that it has the entry.
	current, err := r.cluster.resource(ctx, r.kind.name, id)
	if err == nil && current.Value == nil {
		current, err = r.cluster.current(ctx, r.kind.name, id, anyETag)
	}
	if err != nil {
		return false, err
	}
	named, err := r.cluster.resource(ctx, r.kind.name, r.kind.id(value))
	return named.Value != nil && r.kind.id(named.Value) == r.kind.id(current.Value), err
}

func (r *planResource) cannot(verb, id string) string {
	return fmt.Sprintf("Cannot %s %s %q", verb, api.ResourceKindOf(r.kind.name).Noun, id)
}

func setState(ctx context.Context, state *tfsdk.State, value tftypes.Value, id, etag string) diag.Diagnostics {
	state.Raw = value
	return append(state.SetAttribute(ctx, path.Root("id"), id), state.SetAttribute(ctx, path.Root("etag"), etag)...)
}

func attributeValue(v tftypes.Value, name string) tftypes.Value {
	attributes, _ := as[map[string]tftypes.Value](v) // a resource is always an object
	return attributes[name]
}

// attributeText returns a string attribute of a resource, or "" if it is null or unknown.
func attributeText(v tftypes.Value, name string) string {
	s, _ := as[string](attributeValue(v, name))
	return s
}
