package overrides

import (
	"slices"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

func TestLastWorkingApplication(t *testing.T) {
	const document = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: e1, addresses: [192.0.2.20]}]}
backends:
  - {name: us, url: "http://10.0.1.1", region: westus2}
  - {name: eu, url: "http://10.0.2.1", region: westeurope}
  - {name: nearest, type: Pool, pool: {services: [{id: us}, {id: eu}]}}
apis: [{name: default, path: /, backend: nearest}]
`
	const accepted, warned, refused = "accepted", "warned", "refused"
	set := func(object string, p intent.Property, text string) []api.Switch {
		return []api.Switch{{Object: object, Property: string(p), Text: text}}
	}
	const works, down = snapshot.NoFault, snapshot.BackendsDown
	for name, tt := range map[string]struct {
		us, eu snapshot.Application
		change []api.Switch
		want   string
	}{
		"both work":                {works, works, disableLocation("westus2"), accepted},
		"the broken one":           {works, down, disableLocation("westeurope"), accepted},
		"both are broken":          {snapshot.RequestsFail, down, disableLocation("westus2"), accepted},
		"backends are down":        {works, down, disableLocation("westus2"), refused},
		"requests fail":            {works, snapshot.RequestsFail, disableLocation("westus2"), refused},
		"one API is down":          {works, snapshot.SomeBackendsDown, disableLocation("westus2"), warned},
		"only in one region":       {works, snapshot.NoBackends, disableLocation("westus2"), warned},
		"one profile":              {works, down, setProfile("contoso", "westus2", "true"), refused},
		"endpoint":                 {works, down, set("endpoint/contoso/westus2", intent.EndpointStatus, "Disabled"), refused},
		"drain":                    {works, down, set("location/westus2", intent.Shed, "8"), warned},
		"working backend":          {works, down, set("backend/us", intent.BackendStatus, "Disabled"), refused},
		"backend was just enabled": {works, down, set("backend/us", intent.BackendStatus, "Disabled"), warned},
		"broken backend":           {works, down, set("backend/eu", intent.BackendStatus, "Disabled"), accepted},
	} {
		result := func(bypass ...string) string {
			o := openWith(t, nodetest.New(t), document, nil)
			o.opts.Publisher.(*publisher.Publisher).UpdateApplications(snapshot.Applications{
				In: map[snapshot.Deployment]snapshot.Application{
					{Profile: "contoso", Location: "westus2"}: tt.us, {Profile: "contoso", Location: "westeurope"}: tt.eu,
				},
				DownBackends: map[string]bool{"eu": tt.eu == down},
			})
			o.opts.Publisher.Flush()
			if name == "backend was just enabled" {
				for _, text := range []string{"Disabled", "Enabled"} {
					if _, err := o.Switch(t.Context(), set("backend/eu", intent.BackendStatus, text), terms()); err != nil {
						t.Fatal(err)
					}
				}
			}
			switch c, err := o.Switch(t.Context(), tt.change, terms(bypass...)); {
			case err != nil:
				t.Log(err)
				return refused
			case slices.ContainsFunc(c.Findings, func(f api.Finding) bool { return f.Rule == api.FindingLastRegion }):
				return warned
			}
			return accepted
		}
		want := []string{tt.want, tt.want}
		if tt.want == refused {
			want[1] = warned
		}
		got := []string{result(), result(catalogue.CheckMinEnabled, catalogue.CheckEmptyPool)}
		if !slices.Equal(got, want) {
			t.Errorf("%s: without and with a bypass, got %v, want %v", name, got, want)
		}
	}
}
