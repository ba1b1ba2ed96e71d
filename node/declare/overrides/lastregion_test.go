package overrides

import (
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/internal/catalogue"
	"meridian/node/nodetest"
)

func TestLastRegionFinding(t *testing.T) {
	const document = nodetest.Header + `
locations:
  - {name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}
  - {name: West Europe, gateways: [{name: e1, addresses: [192.0.2.20]}]}
profiles:
  - name: pay
    endpoints: [{name: us, target: 192.0.2.1, location: westus2}, {name: eu, target: 192.0.2.2, location: westeurope}]
`
	set := func(object string, p intent.Property, text string) []api.Switch {
		return []api.Switch{{Object: object, Property: string(p), Text: text}}
	}
	disable := func(name string) []api.Switch { return set("endpoint/"+name, intent.EndpointStatus, "Disabled") }
	payDown := set(string(intent.TargetObject("pay/eu")), intent.Verdict, "down")
	gatewayDown := set(string(intent.TargetObject("@westeurope/e1/192.0.2.20")), intent.Verdict, "down")
	for name, tt := range map[string]struct {
		before, change []api.Switch
		want           string
	}{
		"another region works":  {nil, disableLocation("westus2"), ""},
		"the dead region":       {gatewayDown, disableLocation("westeurope"), ""},
		"location":              {gatewayDown, disableLocation("westus2"), "for contoso, whose clients would be sent to"},
		"location, one service": {payDown, disableLocation("westus2"), "for pay, whose clients would be sent to"},
		"profile in a location": {payDown, setProfile("pay", "westus2", "true"), "for pay, whose clients would be sent to"},
		"endpoint":              {disable("pay/eu"), disable("pay/us"), "for pay, whose clients would get no DNS answer"},
		"whole profile":         {nil, set("profile/pay", intent.ProfileStatus, "Disabled"), ""},
	} {
		o, options := openWith(t, nodetest.New(t), document, nil), terms(catalogue.CheckMinEnabled)
		if tt.before != nil {
			if _, err := o.Switch(t.Context(), tt.before, options); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		options.DryRun = true
		c, err := o.Switch(t.Context(), tt.change, options)
		var got string
		for _, f := range c.Findings {
			if f.Rule == api.FindingLastRegion {
				got += f.Text
			}
		}
		if err != nil || !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%s: got %q and error %v, want %q", name, got, err, tt.want)
		}
		options.DryRun = false
		if c, err := o.Switch(t.Context(), tt.change, options); err != nil || c.Noop {
			t.Errorf("%s: got %+v and error %v, want the change applied without a confirmation", name, c, err)
		}
	}
}
