package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/datasource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"meridian/admin/api"
)

// delegationSource reads the records that the parent of a zone needs.
type delegationSource struct{ cluster *cluster }

type delegationModel struct {
	Zone        string              `tfsdk:"zone"`
	NameServers []string            `tfsdk:"name_servers"`
	Glue        map[string][]string `tfsdk:"glue"`
	DSRecords   []string            `tfsdk:"ds_records"`
	DNSSECState string              `tfsdk:"dnssec_state"`
}

func (*delegationSource) Metadata(_ context.Context, req datasource.MetadataRequest, resp *datasource.MetadataResponse) {
	resp.TypeName = req.ProviderTypeName + "_delegation"
}

func (*delegationSource) Schema(_ context.Context, _ datasource.SchemaRequest, resp *datasource.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"zone":         schema.StringAttribute{Optional: true, Computed: true, Description: "Name of a served zone. Default: the zone of the service."},
		"name_servers": schema.ListAttribute{Computed: true, ElementType: types.StringType, Description: "Data of the NS records."},
		"glue":         schema.MapAttribute{Computed: true, ElementType: types.ListType{ElemType: types.StringType}, Description: "Addresses of the name servers that are inside the zone."},
		"ds_records":   schema.ListAttribute{Computed: true, ElementType: types.StringType, Description: "Data of the DS records. Empty until one is safe to publish. Reading fails if an empty list would remove a DS record that the parent must keep."},
		"dnssec_state": schema.StringAttribute{Computed: true, Description: "DNSSEC state of the zone, such as unsigned, awaiting-ds or secure."},
	}
}

func (d *delegationSource) Read(ctx context.Context, req datasource.ReadRequest, resp *datasource.ReadResponse) {
	m, err := d.read(ctx, attributeText(req.Config.Raw, "zone"))
	if !failed(&resp.Diagnostics, "Cannot read the delegation", err) {
		resp.Diagnostics.Append(resp.State.Set(ctx, m)...)
		if err := d.cluster.confirmPlan(ctx); err != nil {
			resp.Diagnostics.AddWarning("The delegation may be outdated", "Do not change the parent zone yet, because "+err.Error())
		}
	}
}

func (d *delegationSource) read(ctx context.Context, name string) (*delegationModel, error) {
	zone, err := call(ctx, d.cluster, d.cluster.client.Zone)
	if err != nil {
		return nil, err
	}
	dnssec, err := call(ctx, d.cluster, d.cluster.client.DNSSEC)
	if err != nil {
		return nil, err
	}
	m := &delegationModel{Zone: cmp.Or(name, zone.Name), Glue: map[string][]string{}, DSRecords: []string{}}
	origin := strings.ToLower(strings.TrimSuffix(m.Zone, ".")) + "."
	i := slices.IndexFunc(dnssec.Zones, func(z api.DNSSECZone) bool { return z.Zone == origin })
	if i < 0 {
		return nil, fmt.Errorf("the cluster does not serve the zone %q", m.Zone)
	}
	if m.DNSSECState = dnssec.Zones[i].State; wouldRemoveDS(&dnssec.Zones[i]) {
		return nil, fmt.Errorf("the parent of %s must keep its DS record, but Meridian has none to offer in the state %s; see meridian dnssec status", origin, m.DNSSECState)
	}
	for _, line := range dnssec.Zones[i].DS {
		_, data, _ := strings.Cut(line, " IN DS ")
		m.DSRecords = append(m.DSRecords, data)
	}
	for _, server := range zone.NameServers {
		m.NameServers = append(m.NameServers, server.Name)
		if strings.HasSuffix("."+server.Name, "."+origin) {
			m.Glue[server.Name] = server.Addresses
		}
	}
	return m, nil
}

// wouldRemoveDS reports whether an empty ds_records would make a signed zone insecure,
// although the plan does not ask for that.
func wouldRemoveDS(z *api.DNSSECZone) bool {
	return len(z.DS) == 0 && z.State != "removing-ds" && (len(z.ParentDS) > 0 || z.State == "no-key" && z.DSMayExist)
}
