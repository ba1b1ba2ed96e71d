package zonecompare

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"

	"meridian/configs"
)

func TestGeneratedNamesAreNotCompared(t *testing.T) {
	b, err := configs.NewBundle("service.yaml", []byte(`name: shop
zone: z.test
nameServers: [{name: ns.test}]
locations: [{name: West US}]
profiles:
  - {name: www, trafficRoutingMethod: Priority, endpoints: [{name: a, profile: nested-www}, {name: b, profile: eu}]}
  - {name: eu, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1}]}
  - {name: nested-www, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.2}]}
  - {name: nested-tables, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.3}]}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	const want = "[eu.z.test. nested-tables.z.test. www.z.test.]"
	if got := fmt.Sprint(slices.Sorted(maps.Keys(OptionsFor(s, &s.Zones[0]).Names))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestOldNamesNeedNoHealthChecks(t *testing.T) {
	const listing = `[{"Name":"a.z.test.","Type":"A","TTL":60,"SetIdentifier":"p","Failover":"PRIMARY","HealthCheckId":"c","ResourceRecords":[{"Value":"192.0.2.1"}]}]`
	for text, valid := range map[string]bool{listing: true, listing[:len(listing)-1]: false} {
		file, names := t.TempDir()+"/records.json", Names{}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := AddOldNames(names, file, "z.test."); (err == nil) != valid || (names["a.z.test."] != nil) != valid {
			t.Errorf("%s: got %v, %v; want valid = %t", text, names, err, valid)
		}
	}
}
