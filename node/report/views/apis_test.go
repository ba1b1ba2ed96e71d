package views

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/admin/api"
	"meridian/configs"
)

// TestListAPIs compares the whole response, which also shows that it contains no named value.
func TestListAPIs(t *testing.T) {
	const document = `
name: contoso
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.1]}]
locations: [{name: West US 2}]
namedValues: [{name: key, value: hunter2}]
backends:
  - {name: west, url: "http://192.0.2.10"}
  - {name: Orders, type: Pool, pool: {services: [{id: west}]}}
apis:
  - name: orders
    path: /orders
    hosts: [api.example.com]
    backend: orders
    policies: {file: key.xml}
    operations:
      - {name: list, method: GET, urlTemplate: /}
      - {name: add, method: post, urlTemplate: /, policies: {file: key.xml}}
  - {name: files, serviceUrl: "http://192.0.2.11/files"}
  - {name: old, path: /old, allow: [10.0.0.0/8], redirect: {to: "https://example.net/new"}}
`
	const policies = `<policies><inbound><base /><set-header name="Key"><value>{{key}}</value></set-header></inbound></policies>`
	bundle, err := configs.NewBundle("service.yaml", []byte(document), func(string) ([]byte, error) { return []byte(policies), nil })
	if err != nil {
		t.Fatal(err)
	}
	service, err := bundle.Compile(configs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	setHeader := func(scope string) api.PolicyElement {
		return api.PolicyElement{Section: "inbound", Element: "set-header", Scope: scope, File: "key.xml", Line: 1}
	}
	want := api.APIs{APIs: []api.API{
		{
			Name: "orders", DisplayName: "orders", Path: "/orders", Hosts: []string{"api.example.com"},
			Backend: "Orders", PoolMembers: []string{"west"}, Policies: []api.PolicyElement{setHeader("api")},
			Operations: []api.APIOperation{
				{Name: "list", DisplayName: "list", Method: "GET", URLTemplate: "/"},
				{Name: "add", DisplayName: "add", Method: "POST", URLTemplate: "/", OwnPolicies: true, Policies: []api.PolicyElement{setHeader("api"), setHeader("operation")}},
			},
		},
		{Name: "files", DisplayName: "files", Path: "/", ServiceURL: "http://192.0.2.11/files"},
		{Name: "old", DisplayName: "old", Path: "/old", RedirectTo: "https://example.net/new", Policies: []api.PolicyElement{
			{Section: "inbound", Element: "ip-filter", Key: "allow", Scope: "api", File: "service.yaml", Line: 20},
			{Section: "inbound", Element: "redirect", Key: "redirect", Scope: "api", File: "service.yaml", Line: 20},
		}},
	}}
	if diff := cmp.Diff(want, listAPIs(service)); diff != "" {
		t.Errorf("APIs (-want +got):\n%s", diff)
	}
}
