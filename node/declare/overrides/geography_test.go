package overrides

import (
	"strings"
	"testing"

	"meridian/cluster/intent"
	"meridian/node/nodetest"
)

func TestGeographyNotes(t *testing.T) {
	const document = nodetest.Header + `
locations:
  - {name: westus2, gateways: [{name: us, addresses: [192.0.2.10]}]}
  - {name: westeurope, gateways: [{name: eu, addresses: [192.0.2.20]}]}
profiles:
  - name: pay
    trafficRoutingMethod: Geographic
    endpoints: [{name: us, location: westus2, geoMapping: [WORLD]}, {name: eu, location: westeurope, geoMapping: [GEO-EU]}]
    geographic: `
	for _, tt := range []struct {
		mode       string
		object     intent.Object
		property   intent.Property
		text, want string
	}{
		{"fallback", "location/westeurope", intent.DisableGateway, "true", ""},
		{"strict", "location/westeurope", intent.DisableGateway, "true", "pay is strict, but 100% of its clients in GEO-EU move to endpoint us"},
		{"strict", "location/westeurope", intent.Shed, "1024", "strict, but 25%"},
		{"strict", "endpoint/pay/eu", intent.EndpointStatus, "Disabled", "strict, but 100%"},
		{"strict", "profileLocation/pay/westeurope", intent.DisableLocation, "true", "strict, but 100%"},
		{"strict", "location/westus2", intent.Shed, "1024", ""},
		{"strict", "location/westus2", intent.DisableGateway, "true", "no enabled endpoint for WORLD"},
		{"residency", "location/westeurope", intent.DisableGateway, "true", "no endpoint left within the residency boundary of GEO-EU"},
		{"residency", "location/westeurope", intent.Shed, "1024", "those clients stay"},
	} {
		held := intent.Held{Object: tt.object, Property: tt.property, Text: tt.text}
		l := nodetest.Live(t, document+tt.mode)
		in := l.FoldInput([]intent.Held{held})
		if got := strings.Join(geographyNotesFor(l, in), "\n"); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%+v: got %q", tt, got)
		}
		if got := geographyNotesFor(nodetest.Live(t, document+tt.mode, held), in); got != nil {
			t.Errorf("%+v: got %q although nothing changes", tt, got)
		}
	}
}
