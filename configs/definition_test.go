package configs_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/azure"
	"meridian/configs/yamldoc"
)

// TestDefinitions: what a definition says of operations and backend is read, or
// reported with its place.
func TestDefinitions(t *testing.T) {
	const get = "{get: {operationId: list, responses: {}}}"
	const closed, open = `API "stock" has no backend`, `the input files define no operations for API "stock"`
	for _, tt := range []struct {
		name, definition string
		want             []string // in the document and in the notes, all of them
	}{
		{"servers", "openapi: 3.0.1\nservers: [{url: /v1}, {url: http://a.example.net}, {url: https://b.example.net/v2}, {url: https://c.example.net}]\npaths: {/a: " + get + "}", []string{
			`value.servers[0].url: "/v1" is not used as the backend`, "value.servers[2].url: using https://b.example.net/v2 as the backend", "serviceUrl: https://b.example.net/v2", "GET, urlTemplate: /a}",
		}},
		{"variables", "openapi: 3.0.1\nservers: [{url: 'https://{host}.example.net:{port}/v1', variables: {host: {default: eu}, port: {default: 8443, enum: [443, 8443]}}}]\npaths: {/a: " + get + "}", []string{
			"serviceUrl: https://eu.example.net:8443/v1", "GET, urlTemplate: /a}",
		}},
		{"a variable without default", "openapi: 3.0.1\nservers: [{url: 'https://a.example.net/{v}'}]\npaths: {/a: " + get + "}", []string{
			`value.servers[0].url: "https://a.example.net/{v}" is not used as the backend`, closed, "GET, urlTemplate: /a}",
		}},
		{"an export's own gateway", "openapi: 3.0.1\nservers: [{url: https://contoso.azure-api.net/stock}]\npaths: {/a: " + get + "}", []string{
			"value.servers[0].url: https://contoso.azure-api.net/stock is the address of the Azure gateway", closed, "GET, urlTemplate: /a}",
		}},
		{"Swagger", "swagger: '2.0'\nhost: a.example.net\nbasePath: /v1\nschemes: [http, https]\npaths: {/a: " + get + "}", []string{"serviceUrl: https://a.example.net/v1", "GET, urlTemplate: /a}"}},
		{"Swagger without schemes", "swagger: '2.0'\nhost: a.example.net\npaths: {/a: " + get + "}", []string{"serviceUrl: https://a.example.net", "GET, urlTemplate: /a}"}},
		{"parameters of a path", "openapi: 3.1.0\nservers: [{url: https://a.example.net}]\npaths:\n  /a/{id}:\n    parameters: [{name: id, in: path, required: true}, {$ref: '#/components/parameters/site'}, {$ref: common.yaml#/page}]\n" +
			"    get: {responses: {}}\ncomponents: {parameters: {site: {name: site, in: query, required: true}}}", []string{
			"value.paths./a/{id}.parameters[2]: common.yaml#/page refers to another file", "serviceUrl: https://a.example.net", "GET, urlTemplate: '/a/{id}?site={site}'}",
		}},
		{"references", "openapi: 3.1.0\nservers: [{url: https://a.example.net}]\npaths:\n  /a: {$ref: '#/components/pathItems/~1a%7Bid%7D'}\n  /b: {$ref: paths/b.yaml}\n  /c: {$ref: '#/nowhere'}\n" +
			"  x-note: " + get + "\ncomponents: {pathItems: {'/a{id}': " + get + "}}", []string{
			"value.paths./b: paths/b.yaml refers to another file", "value.paths./c: #/nowhere is not found in the definition", "serviceUrl: https://a.example.net", "GET, urlTemplate: /a}",
		}},
		{"what Azure does not know", "openapi: 3.2.0\nservers: [{url: https://a.example.net}]\npaths:\n  /a:\n    get: {servers: [{url: https://b.example.net}], responses: {}}\n    query: {responses: {}}\n" +
			"x-ms-paths:\n  /a?op=sum: {post: {operationId: sum, responses: {}}}", []string{
			"value.paths./a.get.servers: servers of a single path or operation", "value.paths./a.query: unknown HTTP method query", "serviceUrl: https://a.example.net", "GET, urlTemplate: /a}", "POST, urlTemplate: '/a?op=sum'}",
		}},
		{"names", "openapi: 3.0.1\nservers: [{url: https://a.example.net}]\npaths:\n  /a/b: {get: {responses: {}}}\n  /a-b: {get: {responses: {}}}\n  /注文: {get: {operationId: 注文, responses: {}}}", []string{
			"serviceUrl: https://a.example.net", "{name: GET-a-b, method: GET, urlTemplate: /a-b}", "{name: GET-a-b-2, method: GET, urlTemplate: /a/b}", "{name: GET, method: GET, urlTemplate: /注文}",
		}},
		{"broken", "openapi: 3.0.1\npaths:\n  /a: {get: [}\n", []string{open, "value: cannot read the API definition: line 3, column 14: invalid YAML", closed}},
		{"without paths", "openapi: 3.1.0\nwebhooks: {}\n", []string{"value: the API definition (openapi) is skipped", open, closed}},
		{"without operations", "openapi: 3.1.0\nservers: [{url: https://a.example.net}]\npaths: {}\n", []string{open, "serviceUrl: https://a.example.net"}},
	} {
		body, _ := json.Marshal(map[string]any{
			"type": "Microsoft.ApiManagement/service/apis", "name": "gw/stock",
			"properties": map[string]any{"path": "stock", "subscriptionRequired": false, "format": "openapi", "value": tt.definition},
		})
		r := azure.Import([]importing.Source{{Name: "a.json", Data: body}}, azure.Options{FromYAML: yamldoc.FormatJSON, Check: configs.JudgeImport(configs.Options{})})
		var got []string
		for line := range strings.Lines(importReport(t, r)) {
			if strings.Contains(line, "a.json: ") || strings.Contains(line, "serviceUrl: ") || strings.Contains(line, "urlTemplate: ") {
				got = append(got, strings.TrimSpace(line))
			}
		}
		if !slices.EqualFunc(got, tt.want, strings.Contains) {
			t.Errorf("%s: got\n%s\nwant\n%s", tt.name, strings.Join(got, "\n"), strings.Join(tt.want, "\n"))
		}
	}
}

// TestExportedDefinition: what Azure exports of an API has no path, and would
// take the requests of all others.
func TestExportedDefinition(t *testing.T) {
	export := `{"id": "/subscriptions/0/resourceGroups/rg/providers/Microsoft.ApiManagement/service/gw/apis/echo", "format": "openapi+json", "value": {"openapi": "3.0.1", "paths": {"/a": {"get": {"responses": {}}}}}}`
	r := azure.Import([]importing.Source{{Name: "a.json", Data: []byte(export)}}, azure.Options{Check: configs.JudgeImport(configs.Options{})})
	if got := importReport(t, r); r.Document != nil || !strings.Contains(got, `refused: a.json: API "echo" has no path`) {
		t.Errorf("got %s; want it refused", got)
	}
}
