package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"meridian/admin/api"
	"meridian/admin/client"
	"meridian/internal/text/duration"
)

type meridianProvider struct {
	kinds   []kind
	cluster *cluster // shared with the resources, and filled in by Configure
}

type providerModel struct {
	Servers          []string     `tfsdk:"servers"`
	Token            types.String `tfsdk:"token"`
	TokenFile        types.String `tfsdk:"token_file"`
	GitHubAudience   types.String `tfsdk:"github_audience"`
	CAFile           types.String `tfsdk:"ca_file"`
	CertFile         types.String `tfsdk:"cert_file"`
	KeyFile          types.String `tfsdk:"key_file"`
	Reason           types.String `tfsdk:"reason"`
	Bypass           []string     `tfsdk:"bypass"`
	DiscardOverrides types.Bool   `tfsdk:"discard_overrides"`
	RetryTimeout     types.String `tfsdk:"retry_timeout"`
}

func (*meridianProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName = "meridian"
}

func (*meridianProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"servers":           schema.ListAttribute{Optional: true, ElementType: types.StringType, Description: "Admin API addresses to try in order. Default: $MERIDIAN_SERVERS."},
		"token":             schema.StringAttribute{Optional: true, Sensitive: true, Description: "Bearer token. Default: $MERIDIAN_TOKEN."},
		"token_file":        schema.StringAttribute{Optional: true, Description: "File that contains the bearer token. Default: $MERIDIAN_TOKEN_FILE."},
		"github_audience":   schema.StringAttribute{Optional: true, Description: "Audience of identity tokens to request from GitHub Actions. Default: $MERIDIAN_GITHUB_AUDIENCE."},
		"ca_file":           schema.StringAttribute{Optional: true, Description: "PEM file with the CA certificates that verify the servers. Default: the system's."},
		"cert_file":         schema.StringAttribute{Optional: true, Description: "PEM file with a client certificate."},
		"key_file":          schema.StringAttribute{Optional: true, Description: "PEM file with the key of the client certificate."},
		"reason":            schema.StringAttribute{Optional: true, Description: "Reason to record with each change. Default: Terraform."},
		"bypass":            schema.ListAttribute{Optional: true, ElementType: types.StringType, Description: "Safety checks to skip, such as liveTraffic."},
		"discard_overrides": schema.BoolAttribute{Optional: true, Description: "Whether to allow changes that end an operator's override. Required to bypass minEnabledLocations. Default: false."},
		"retry_timeout":     schema.StringAttribute{Optional: true, Description: "Time for which a request is retried while the cluster is busy or has no primary. Default: 30s."},
	}
}

func (p *meridianProvider) Configure(ctx context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	if !req.Config.Raw.IsFullyKnown() {
		return // new resources can be planned without a connection
	}
	var m providerModel
	if resp.Diagnostics.Append(req.Config.Get(ctx, &m)...); !resp.Diagnostics.HasError() {
		failed(&resp.Diagnostics, "Invalid provider configuration", m.configure(p.cluster))
	}
}

func (m *providerModel) configure(c *cluster) (err error) {
	c.options = api.ChangeOptions{Reason: cmp.Or(m.Reason.ValueString(), "Terraform"), Bypass: m.Bypass}
	c.discardOverrides = m.DiscardOverrides.ValueBool()
	if strings.Contains(strings.Join(m.Bypass, ","), "minEnabledLocations") && !c.discardOverrides {
		return errors.New("skipping minEnabledLocations can enable a location that an operator has disabled, so it requires discard_overrides = true")
	}
	if c.retryTimeout, err = duration.Parse(cmp.Or(m.RetryTimeout.ValueString(), "30s")); err != nil {
		return fmt.Errorf("retry_timeout: %w", err)
	}
	o := client.Options{Servers: m.Servers, TLS: client.TLSFiles{CA: m.CAFile.ValueString(), Cert: m.CertFile.ValueString(), Key: m.KeyFile.ValueString()}}
	if o.Servers == nil {
		o.Servers = strings.Fields(strings.ReplaceAll(os.Getenv("MERIDIAN_SERVERS"), ",", " "))
	}
	if len(o.Servers) == 0 {
		return errors.New("set servers or MERIDIAN_SERVERS to the addresses of the admin API, such as https://us-1.example.com:8053")
	}
	credentials := client.Credentials{
		Token: m.Token.ValueString(), TokenFile: m.TokenFile.ValueString(), GitHubAudience: m.GitHubAudience.ValueString(),
	}
	if err := credentials.OrEnvironment().Apply(&o); err != nil {
		return err
	}
	c.client, err = client.New(o)
	return err
}

func (p *meridianProvider) Resources(context.Context) []func() resource.Resource {
	out := []func() resource.Resource{func() resource.Resource { return &secretResource{p.cluster} }}
	for _, k := range p.kinds {
		out = append(out, func() resource.Resource { return &planResource{k, p.cluster} })
	}
	return out
}

func (p *meridianProvider) DataSources(context.Context) []func() datasource.DataSource {
	return []func() datasource.DataSource{func() datasource.DataSource { return &delegationSource{p.cluster} }}
}
