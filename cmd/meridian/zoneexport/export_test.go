package zoneexport

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/admin/api"
	"meridian/configs"
)

func TestFallback(t *testing.T) {
	const (
		head = `name: shop
zone: z.test
nameServers: [{name: ns.z.test, addresses: [127.0.0.1]}]
locations:
  - {name: West US, disableGateway: true, gateways: [{name: us, addresses: [192.0.2.11]}]}
  - {name: West Europe, gateways: [{name: eu, addresses: [192.0.2.12]}]}
  - {name: Japan East}
records: "host A 192.0.2.20"
profiles:
  - {name: p, trafficRoutingMethod: `
		apex = "\nhostnames: [{name: p.test, dns: zone, profile: p}]"
	)
	two := func(method, a, b string) string {
		return method + ", endpoints: [{name: a, target: 192.0.2.1, " + a + "}, {name: b, target: 192.0.2.2, " + b + "}]}"
	}
	flat := func(host string) string {
		return "Priority, flatten: true, endpoints: [{name: a, target: " + host + "}]}"
	}
	for name, c := range map[string]struct{ profile, tierOfA, want, warning string }{
		"priority":   {profile: two("Priority", "priority: 2", "priority: 1"), want: "192.0.2.2"},
		"disabled":   {profile: two("Priority", "endpointStatus: Disabled", ""), want: "192.0.2.2"},
		"overridden": {profile: two("Priority", "", ""), tierOfA: "off", want: "192.0.2.2"},
		"down":       {profile: two("Priority", "", ""), tierOfA: "degraded", want: "192.0.2.2"},
		"region off": {profile: two("Priority", "location: West US", ""), want: "192.0.2.2"},
		"weight":     {profile: two("Weighted", "weight: 1", "weight: 9"), want: "192.0.2.2"},
		"multivalue": {profile: two("MultiValue", "", ""), want: "192.0.2.1 192.0.2.2"},
		"world":      {profile: two("Geographic", "geoMapping: [DE]", "geoMapping: [WORLD]"), want: "192.0.2.2", warning: "residency"},
		"internal":   {profile: two("Subnet", "subnets: [{first: 10.0.0.0, scope: 8}]", "endpointStatus: Disabled"), warning: "left out"},
		"nested":     {profile: "Priority, endpoints: [{name: a, profile: shop}]}", want: "192.0.2.12"},
		"no gateway": {profile: "Priority, endpoints: [{name: a, location: Japan East}]}", warning: "no address"},
		"alias":      {profile: flat("lb.test"), want: "lb.test."},
		"apex":       {profile: flat("lb.test") + apex, want: "192.0.2.30"},
		"own host":   {profile: flat("host.z.test") + apex, want: "192.0.2.20"},
		"limited":    {profile: two("Priority, allowedSources: [10.0.0.0/8]", "", ""), warning: "allowedSources"},
		"unresolved": {profile: flat("gone.test") + apex, warning: "no address"},
	} {
		t.Run(name, func(t *testing.T) {
			b, err := configs.NewBundle("service.yaml", []byte(head+c.profile), nil)
			if err != nil {
				t.Fatal(err)
			}
			s, err := b.Compile(configs.Options{})
			if err != nil {
				t.Fatal(err)
			}
			o := Options{Lookup: func(host string) []netip.Addr {
				return map[string][]netip.Addr{"lb.test.": {netip.MustParseAddr("192.0.2.30")}}[host]
			}}
			if c.tierOfA != "" {
				o.Profiles = []api.Profile{{Name: "p", Endpoints: []api.Endpoint{{Name: "a", Tier: c.tierOfA}}}}
			}
			f := New(s, o).Export(&s.Zones[len(s.Zones)-1])
			var got []string
			for line := range strings.Lines(f.Text) {
				if words := strings.Fields(line); strings.HasPrefix(line, "p.") && words[3] != "SOA" && words[3] != "NS" {
					got = append(got, words[4])
				}
			}
			warnings := strings.Join(f.Warnings, "\n")
			if strings.Join(got, " ") != c.want || !strings.Contains(warnings, c.warning) || (warnings == "") != (c.warning == "") || f.Complete == (c.warning == "no address") {
				t.Errorf("got %+v, want %q and the warning %q", f, c.want, c.warning)
			}
		})
	}
}

func TestLocationsWithoutGateways(t *testing.T) {
	b, err := configs.NewBundle("service.yaml", []byte(`name: shop
zone: z.test
nameServers: [{name: ns.test}]
locations: [{name: us-east-1}]
profiles: [{name: p, trafficRoutingMethod: Priority, endpoints: [{name: a, target: 192.0.2.1, location: us-east-1}]}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if f := New(s, Options{}).Export(&s.Zones[0]); !f.Complete || len(f.Warnings) > 0 || !strings.Contains(f.Text, "192.0.2.1") {
		t.Errorf("got %+v, want a complete file without warnings", f)
	}
}

func TestIncompleteExportKeepsEarlierFile(t *testing.T) {
	dir := t.TempDir()
	if _, err := Save([]File{{Zone: "a.test.", Text: "all", Complete: true}, {Zone: "a.test.", Text: "part"}}, dir); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a.test.zone": "all", "a.test.zone.incomplete": "part"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s: got %q (error %v), want %q", name, got, err, want)
		}
	}
}
