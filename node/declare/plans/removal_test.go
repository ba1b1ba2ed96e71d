package plans

import (
	"strings"
	"testing"

	"meridian/configs/plandiff"
	"meridian/node/nodetest"
)

func TestRemovalKeepsWhatLocationAddDidNotWrite(t *testing.T) {
	const document = `
name: www
zone: gtm.test
nameServers:
  - {name: ns1.gtm.test, addresses: [192.0.2.1, 192.0.2.2]}
  - {name: ns2.gtm.test, addresses: [192.0.2.3]}
  - {name: ns.example.net}
locations: [{name: westus2, primary: true}, {name: japaneast}]
profiles:
  - name: shop
    trafficRoutingMethod: Weighted
    endpoints:
      - {name: us, target: 192.0.2.4}
      - {name: japaneast, location: japaneast, target: 192.0.2.5}
      - {name: japaneast-2, location: japaneast, target: 192.0.2.6}
      - {name: partner, location: japaneast, target: 192.0.2.7}
  - name: geo
    trafficRoutingMethod: Geographic
    endpoints:
      - {name: us, target: 192.0.2.4, geoMapping: [US]}
      - {name: japaneast, location: japaneast, target: 192.0.2.5, geoMapping: [WORLD]}
`
	for edition, want := range map[string]string{
		"":           "shop/japaneast-2 shop/japaneast japaneast",
		"edition: 2": "shop/japaneast-2 shop/japaneast ns2.gtm.test japaneast",
	} {
		g := nodetest.Compile(t, edition+document)
		plan := plandiff.Compiled{Service: g.Service, Bundle: g.Bundle}
		changes, err := locationDeletions(plan, "japaneast", func(a any) bool { return a != "192.0.2.1" })
		var names []string
		for _, c := range changes {
			names = append(names, c.Name)
		}
		if got := strings.Join(names, " "); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", edition, got, err, want)
		}
	}
}
