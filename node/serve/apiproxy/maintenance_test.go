package apiproxy

import (
	"maps"
	"slices"
	"testing"
	"time"

	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/node/nodetest"
)

func TestBackendsInMaintenance(t *testing.T) {
	const document = nodetest.Header + `
locations: [{name: West US 2, primary: true, gateways: [{name: w1, addresses: [192.0.2.10]}]}]
profiles:
  - {name: shop, endpoints: [{name: us, location: westus2}]}
  - {name: blog, endpoints: [{name: us, location: westus2}]}
backends:
  - {name: Own, url: "http://192.0.2.1"}
  - {name: shared, url: "http://192.0.2.2"}
  - {name: tenant-1, url: "http://192.0.2.3"}
  - {name: shop, type: Pool, pool: {services: [{id: Own}, {id: shared}, {id: tenant-1}]}}
apis:
  - {name: shop, hosts: [shop.gtm.test], backend: shop}
  - {name: blog, hosts: [blog.gtm.test], backend: shared, policies: {file: blog.xml}}
`
	const policy = `<inbound><set-backend-service backend-id="@("tenant-" + context.Request.Method)"/></inbound>`
	b, err := configs.NewBundle("service.yaml", []byte(document), func(string) ([]byte, error) { return []byte(policy), nil })
	if err != nil {
		t.Fatal(err)
	}
	g, err := nodetest.Compiler().Compile(b, "service.yaml", intent.PlanVersion{Term: 1, Seq: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	key := intent.Key{Object: intent.ProfileMaintenanceObject("shop"), Property: intent.Maintenance, Layer: intent.Timed}
	outcome := intent.Fold(g.FoldInput([]intent.Held{{Key: key, ID: intent.ID{Time: 1}, Text: "true", For: time.Hour}}))
	f := g.Fold(&outcome, nil, nil, nil, time.Time{})
	shop, _ := g.Structure.ProfileID("shop")
	if got, want := f.SharedBackends(shop), []string{"shared", "tenant-1"}; !slices.Equal(got, want) {
		t.Errorf("got the shared backends %v, want %v", got, want)
	}
	got := slices.Sorted(maps.Keys(f.BackendsInMaintenance()))
	if want := []string{"own", "shop"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
