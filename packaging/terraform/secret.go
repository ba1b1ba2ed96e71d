package main

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/int64default"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/planmodifier"
	"github.com/hashicorp/terraform-plugin-framework/resource/schema/stringplanmodifier"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"meridian/admin/api"
	"meridian/admin/client"
)

// secretResource manages a secret. The API has no conditional requests for secrets, so the
// provider compares fingerprints before it writes.
type secretResource struct{ cluster *cluster }

var _ resource.ResourceWithImportState = (*secretResource)(nil)

func (*secretResource) Metadata(_ context.Context, req resource.MetadataRequest, resp *resource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_secret"
}

func (*secretResource) Schema(_ context.Context, _ resource.SchemaRequest, resp *resource.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"name":             schema.StringAttribute{Required: true, PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()}, Description: "Name of the secret."},
		"value_wo":         schema.StringAttribute{Required: true, WriteOnly: true, Sensitive: true, Description: "Value of the secret. It is not stored in the state or the plan. The next apply writes it again after an import or an outside change."},
		"value_wo_version": schema.Int64Attribute{Optional: true, Computed: true, Default: int64default.StaticInt64(1), Description: "Change this number to write value_wo again. Default: 1."},
		"fingerprint":      schema.StringAttribute{Computed: true, Description: "Hash of the value, with a key that only the cluster has."},
	}
}

func (*secretResource) ImportState(ctx context.Context, req resource.ImportStateRequest, resp *resource.ImportStateResponse) {
	resource.ImportStatePassthroughID(ctx, path.Root("name"), req, resp)
}

func (r *secretResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	found, err := r.current(ctx, req.State)
	importing := attributeValue(req.State.Raw, "fingerprint").IsNull()
	if importing && found.Name != "" && isUnconfirmed(err) {
		err = nil // there is no state to lose
	}
	switch {
	case isUnconfirmed(err) && !importing:
		warnNotRefreshed(&resp.Diagnostics, fmt.Sprintf("secret %q", attributeText(req.State.Raw, "name")), err)
	case failed(&resp.Diagnostics, "Cannot read the secret", err):
	case found.Name == "":
		resp.State.RemoveResource(ctx)
	case found.Fingerprint != attributeText(req.State.Raw, "fingerprint"): // clearing the version causes an update
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("value_wo_version"), types.Int64Null())...)
		resp.Diagnostics.Append(resp.State.SetAttribute(ctx, path.Root("fingerprint"), found.Fingerprint)...)
	}
}

func (r *secretResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	found, err := r.find(ctx, attributeText(req.Plan.Raw, "name"))
	if found.Name != "" {
		err = existsError{fmt.Errorf("secret %q already exists", found.Name)}
	}
	if !failed(&resp.Diagnostics, "Cannot create the secret", err) {
		resp.Diagnostics.Append(r.write(ctx, req.Config, req.Plan, &resp.State)...)
	}
}

func (r *secretResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	if !failed(&resp.Diagnostics, "Cannot update the secret", r.checkUnchanged(ctx, req.State)) {
		resp.Diagnostics.Append(r.write(ctx, req.Config, req.Plan, &resp.State)...)
	}
}

func (r *secretResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	if failed(&resp.Diagnostics, "Cannot delete the secret", r.checkUnchanged(ctx, req.State)) {
		return
	}
	change, err := call(ctx, r.cluster, func(ctx context.Context) (api.Change, error) {
		return r.cluster.client.DeleteSecret(ctx, attributeText(req.State.Raw, "name"), r.cluster.options)
	})
	if client.KindOf(err) == api.NotFound {
		err = r.cluster.confirmRecords(ctx, false)
	}
	if !failed(&resp.Diagnostics, "Cannot delete the secret", err) {
		warn(&resp.Diagnostics, change)
	}
}

func (r *secretResource) write(ctx context.Context, config tfsdk.Config, plan tfsdk.Plan, state *tfsdk.State) (diags diag.Diagnostics) {
	name := attributeText(plan.Raw, "name")
	change, err := call(ctx, r.cluster, func(ctx context.Context) (api.Change, error) {
		return r.cluster.client.SetSecret(ctx, name, []byte(attributeText(config.Raw, "value_wo")), r.cluster.options)
	})
	if failed(&diags, "Cannot write the secret", err) {
		return diags
	}
	warn(&diags, change)
	found, err := r.find(ctx, name)
	if err != nil { // an error would make Terraform delete the new secret
		diags.AddWarning("Cannot read the fingerprint, so the next apply writes the secret again", err.Error())
	}
	state.Raw = plan.Raw
	return append(diags, state.SetAttribute(ctx, path.Root("fingerprint"), found.Fingerprint)...)
}

func (r *secretResource) checkUnchanged(ctx context.Context, state tfsdk.State) error {
	found, err := r.current(ctx, state)
	if err == nil && found.Name != "" && found.Fingerprint != attributeText(state.Raw, "fingerprint") {
		return fmt.Errorf("secret %q has changed since Terraform read it; plan again", found.Name)
	}
	return err
}

// current is like find, but returns an unconfirmedError if the secret differs from the state and the
// node may be outdated.
func (r *secretResource) current(ctx context.Context, state tfsdk.State) (api.Secret, error) {
	name := attributeText(state.Raw, "name")
	found, err := r.find(ctx, name)
	if err != nil || found.Name != "" && found.Fingerprint == attributeText(state.Raw, "fingerprint") {
		return found, err
	}
	if err := r.cluster.confirmRecords(ctx, found.Name != ""); err != nil {
		return found, err
	}
	return r.find(ctx, name) // the node may have only just caught up
}

// find returns a secret, or the zero value if it does not exist.
func (r *secretResource) find(ctx context.Context, name string) (api.Secret, error) {
	all, err := call(ctx, r.cluster, r.cluster.client.Secrets)
	for _, s := range all.Secrets {
		if s.Name == name {
			return s, nil
		}
	}
	return api.Secret{}, err
}
