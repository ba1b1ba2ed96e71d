package main

import (
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

func TestImportOpenAPI(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Chdir(t.TempDir())
	const v3 = `openapi: 3.1.0
info: {title: Order Desk}
servers: [{url: "https://orders.example.net/v1"}]
paths:
  /orders/{id}:
    get: {operationId: read, security: []}
    put: {operationId: write}
`
	const v2 = `{"swagger": "2.0", "basePath": "/v2", "securityDefinitions": {"key": {"type": "apiKey", "in": "header", "name": "X-Key"}},
"paths": {"/a": {"get": {"security": [{"key": []}]}}}}`
	for _, c := range []struct {
		text, flags string
		code        int
		want        []string
	}{
		{v3, "", exitOK, []string{"2 operations", "name: order-desk", "path: /v1", "serviceUrl: https://orders.example.net/v1"}},
		{v3 + "security: [{login: [admin]}]", "--path /o", exitIncomplete, []string{`"login" (undefined admin) of write;`, "path: /o"}},
		{v2, "--backend http://192.0.2.1", exitIncomplete, []string{`"key" (apiKey header X-Key) of all operations`, "serviceUrl: http://192.0.2.1/v2"}},
		{v3 + "    x-amazon-apigateway-any-method: {}", "", exitIncomplete, []string{"unknown HTTP method"}},
		{v2, "", exitIncomplete, []string{"has no backend"}},
		{v2[:60], "", exitRefused, []string{"invalid JSON"}},
		{"openapi: 3.0.0\npaths: {/a: {$ref: a.yaml}}", "", exitRefused, []string{"another file", "no operations"}},
		{"name: x", "", exitRefused, []string{"expected an API definition"}},
	} {
		code, said, document := importOneFile(t, "openapi", "definition", c.text, strings.Fields(c.flags)...)
		for _, want := range c.want {
			if code != c.code || !strings.Contains(said+document, want) {
				t.Errorf("%s: got exit %d, %s%s; want %d and %q", c.text, code, said, document, c.code, want)
			}
		}
	}
}
