package configs

import (
	"fmt"
	"strings"
	"testing"
)

const (
	servicesHeader = `name: www
zone: gtm.test
nameServers: [{name: ns1.example.net}]
locations: [{name: us-east-1, sku: {capacity: 1}}, {name: eu-west-1, sku: {capacity: 1}}]
`
	shortPay = `services:
  - name: pay
    healthPath: /status
    hostnames: [pay.example.com.]
    backends:
      - {region: us-east-1, url: "http://10.1.0.5"}
      - {region: eu-west-1, url: "http://10.2.0.5"}
      - {region: us-east-1, url: "http://10.1.0.6"}
`
	longPay = `profiles:
  - name: pay
    trafficRoutingMethod: Performance
    endpoints: [{name: useast1, location: us-east-1}, {name: euwest1, location: eu-west-1}]
hostnames: [{name: pay.example.com, dns: cname, profile: pay}]
backends:
  - {name: pay-useast1-backend1, region: us-east-1, url: "http://10.1.0.5", probe: {path: /status}}
  - {name: pay-euwest1-backend1, region: eu-west-1, url: "http://10.2.0.5", probe: {path: /status}}
  - {name: pay-useast1-backend2, region: us-east-1, url: "http://10.1.0.6", probe: {path: /status}}
  - name: pay
    type: Pool
    pool:
      healthOf: location
      prefer: region
      services: [{id: pay-useast1-backend1}, {id: pay-euwest1-backend1}, {id: pay-useast1-backend2}]
apis: [{name: pay, hosts: [pay.gtm.test, pay.example.com], path: /, backend: pay}]
`
)

func TestServicesEqualTheLongForm(t *testing.T) {
	t.Chdir(t.TempDir())
	want := loadTree(t, "service.yaml", servicesHeader+longPay)
	for _, text := range []string{shortPay, "include: [pay.yaml]"} {
		got := loadTree(t, "service.yaml", servicesHeader+text, "pay.yaml", shortPay)
		if _, err := got.Compile(Options{}); err != nil || got.Hash != want.Hash {
			t.Errorf("got %s and error %v, want %s", got.Document, err, want.Document)
		}
	}
	team, err := LoadSource("gtm.test", "pay.yaml")
	if err != nil || !team.Partial || !team.SameExcept(want, "name", "nameServers", "locations") {
		t.Errorf("team's file: got %s and error %v, want the lists of %s", team.Document, err, want.Document)
	}
}

func TestServiceOverlays(t *testing.T) {
	t.Chdir(t.TempDir())
	for overlay, want := range map[string]string{
		"apis: [{name: PAY, subscriptionRequired: true}]":                    `"backend":"pay","subscriptionRequired":true}]`,
		"backends: [{name: pay, pool: {balance: hash}}]":                     `{"id":"pay-useast1-backend2"}],"balance":"hash","prefer":"region"`,
		"backends: [{name: pay-euwest1-backend1, probe: {port: 81}}]":        `"url":"http://10.2.0.5","probe":{"port":81,"path":"/status"}`,
		"profiles: [{name: pay.gtm.test., ttl: 7}]":                          `"ttl":7,"endpoints":[{"name":"useast1"`,
		"profiles: [{name: pay, endpoints: [{name: a, location: useast1}]}]": `"endpoints":[{"name":"a","location":"useast1"}]}]`,
	} {
		b := loadTree(t, "service.yaml", servicesHeader+"include: [pay.yaml]", "pay.yaml", shortPay+overlay)
		if _, err := b.Compile(Options{}); err != nil || !strings.Contains(string(b.Document), want) {
			t.Errorf("%s: got %s and error %v, want %s", overlay, b.Document, err, want)
		}
	}
}

func TestServiceSharesKubernetesBackend(t *testing.T) {
	const url = "http://pay.shop.svc"
	entry := ShortServiceDocument{Name: "pay", Backends: []ShortBackendDocument{{"a", url, "kubernetes"}, {"b", url, "kubernetes"}}}
	got, err := ExpandService("gtm.test", entry)
	if err != nil || len(got["backends"]) != 2 || got["backends"][0]["name"] != "pay-service1" || got["backends"][0]["azureRegion"] != nil {
		t.Errorf("got %v and error %v, want the pool and pay-service1 without a region", got, err)
	}
}

func TestServiceErrors(t *testing.T) {
	t.Chdir(t.TempDir())
	const first = "services: [{name: shop, backends: [{region: us-east-1, url: 'http://10.0.0.1'}]}]\n"
	for _, tt := range []struct{ from, to, main, want string }{
		{"http://10.2.0.5", "ftp://a", "", "pay.yaml:7:34: services[0].backends[1].url: "},
		{"eu-west-1", "mars", "", "pay.yaml:7:18: services[0].backends[1].region: "},
		{"/status", "status", "", "pay.yaml:3:17: services[0].healthPath: "},
		{"healthPath", "healthPth", "", `pay.yaml:3:5: services[0].healthPth: unknown key; did you mean "healthPath"?`},
		{"pay.example.com.", "a..b", "", "pay.yaml:4:17: services[0].hostnames[0]: "},
		{"name: pay", "name: p y", "", "pay.yaml:2:11: services[0].name: "},
		{"name: pay", "name: shop", "", `pay.yaml:2:11: services[0].name: "shop" is already the name of services[0] (service.yaml:5)`},
		{"", "", "apis: [{name: pay, backend: shop, path: /x}]", `pay.yaml:2:11: services[0].name: "pay" is already the name of apis[0] (service.yaml:7)`},
		{"services:", "profiles: [{name: pay, ttl: x}]\nservices:", "", "pay.yaml:1:29: profiles[0].ttl: "},
		{"services:", "backends: [{name: pay, pool: 3}]\nservices:", "", "pay.yaml:1:30: backends[0].pool: "},
		{shortPay, "services: [{name: a, backends: []}]", "", "pay.yaml:1:32: services[0].backends: must list at least one"},
		{shortPay, "services: [3]", "", "pay.yaml:1:12: services[0]: "},
	} {
		team := strings.Replace(shortPay, tt.from, tt.to, 1)
		_, err := loadTree(t, "service.yaml", servicesHeader+first+"include: [pay.yaml]\n"+tt.main, "pay.yaml", team).Compile(Options{})
		if got := fmt.Sprint(err); strings.Count(got, tt.want) != 1 {
			t.Errorf("%s%s: got %s\nwant once: %s", tt.to, tt.main, got, tt.want)
		}
	}
}

func TestStoredPlanHasNoServices(t *testing.T) {
	const document = `{"edition":2,"name":"a","zone":"a.test","nameServers":[{"name":"b.test"}],"services":[]}`
	if _, err := OpenPlan([]byte(document), nil); !strings.Contains(fmt.Sprint(err), "cannot be used in a stored plan") {
		t.Errorf("got %v, want an error about services", err)
	}
}
