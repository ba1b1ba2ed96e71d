package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"meridian/internal/testing/longtest"
)

// TestImportAzure checks that the imported document passes "check", that the exit code
// and the notes report what was omitted, and that no file is overwritten.
func TestImportAzure(t *testing.T) {
	longtest.Mark(t)
	dir := t.TempDir()
	out := filepath.Join(dir, "out")
	samples := filepath.Join("..", "..", "configs", "importing", "azure", "testdata")
	code, said, errs := lineOf("import", "azure", filepath.Join(samples, "template.json"), filepath.Join(samples, "backends.json"), "--out", out, "--name", "contoso", "--zone", "gtm.example.net")
	if code != exitIncomplete || errs != "" {
		t.Fatalf("got exit %d, %s; want %d", code, errs, exitIncomplete)
	}
	for _, want := range []string{"changed:\n", "ignored:\n", "refused:\n", "backends.json: value[4].properties.properties: Service Fabric clusters are not supported as backends", "1 API with 1 operation"} {
		if !strings.Contains(said, want) {
			t.Errorf("got %s; want %q in it", said, want)
		}
	}
	document := filepath.Join(out, "service.yaml")
	if code, said, errs := lineOf("check", document); code != exitOK {
		t.Errorf("check: got exit %d, %s%s", code, said, errs)
	}
	if _, err := os.Stat(filepath.Join(out, "policies", "orders.get.xml")); err != nil {
		t.Error(err)
	}
	before, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	if code, _, errs := lineOf("import", "azure", filepath.Join(samples, "example.json"), "--out", out); code != exitRefused || !strings.Contains(errs, "already exists") {
		t.Errorf("a second import: got exit %d, %s; want %d", code, errs, exitRefused)
	}
	if after, err := os.ReadFile(document); err != nil || string(after) != string(before) {
		t.Errorf("a second import: got %v and another document", err)
	}
	if code, said, _ := lineOf("import", "azure", filepath.Join(samples, "pool-invalid.json"), "--out", filepath.Join(dir, "none")); code != exitRefused || !strings.Contains(said, "Url is not supported for backend pool") {
		t.Errorf("an invalid pool: got exit %d, %s; want %d and Azure's words", code, said, exitRefused)
	}
	if code, said, _ := lineOf("import", "azure", filepath.Join(samples, "pool-invalid.json"), "--out", filepath.Join(dir, "none"), "-o", "json"); code != exitRefused ||
		!strings.Contains(said, `"document": null`) || !strings.Contains(said, "Url is not supported for backend pool") {
		t.Errorf("nothing imported, for programs: got exit %d, %s; want %d and the notes", code, said, exitRefused)
	}
}

// TestImportPolicyFile checks that a skipped policy document is reported exactly once.
func TestImportPolicyFile(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	api := `{"type": "Microsoft.ApiManagement/service/apis", "name": "s/shop", "properties": {"path": "shop", "serviceUrl": "http://shop.example.net"}}`
	for name, text := range map[string]string{"shop.json": api, "second.json": `{"value": []}`, "policy.xml": "<policies/>"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	line := []string{"import", "azure", filepath.Join(dir, "shop.json"), filepath.Join(dir, "second.json"), "--out"}
	_, said, errs := lineOf(append(line, filepath.Join(dir, "out"))...)
	if strings.Count(errs, "policy.xml: only the policies inside the JSON files are imported") != 1 {
		t.Errorf("got %s%s; want one warning of policy.xml", said, errs)
	}
	if err := os.Remove(filepath.Join(dir, "policy.xml")); err != nil {
		t.Fatal(err)
	}
	if _, said, errs := lineOf(append(line, filepath.Join(dir, "again"))...); strings.Contains(errs, "policy.xml") {
		t.Errorf("got %s%s; want no warning", said, errs)
	}
}

// TestImportExtracted checks that an extractor's directory is read completely, whether
// the directory or its JSON files are given, and that an API is refused if its policy
// is.
func TestImportExtracted(t *testing.T) {
	longtest.SkipUnderRace(t)
	const deny = "<policies><inbound><base /><return-response><set-status code=\"403\" /></return-response></inbound></policies>"
	const definition = "openapi: 3.0.1\ninfo: {title: Stock, version: '1'}\nservers: [{url: 'http://stock.example.net'}, {url: 'https://stock.example.net/v2'}]\n" +
		"paths:\n  /items:\n    get:\n      operationId: List_Items\n      parameters: [{name: page, in: query, required: true}]\n      responses: {200: {description: ok}}\n"
	info := func(path string) string {
		return `{"properties": {"displayName": "A", "path": "` + path + `", "subscriptionRequired": false}}`
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"policy.xml":                                        "<policies><inbound><set-header name=\"X-B\"><value>1</value></set-header></inbound></policies>",
		"apis/stock/apiInformation.json":                    info("stock"),
		"apis/stock/specification.yaml":                     definition,
		"apis/stock/operations/list-items/policy.xml":       deny,
		"apis/lost/apiInformation.json":                     info("lost"),
		"apis/lost/operations/unknown/policy.xml":           deny,
		"apis/paid/apiInformation.json":                     info("paid"),
		"products/gold/productInformation.json":             `{"properties": {"displayName": "Gold", "state": "published"}}`,
		"products/gold/policy.xml":                          deny,
		"products/gold/apis.json":                           `[{"name": "paid"}]`,
		"policy fragments/f/policyFragmentInformation.json": `{"properties": {"description": "x"}}`,
		"policy fragments/f/policy.xml":                     "<fragment><set-header name=\"X-A\"><value>1</value></set-header></fragment>",
	} {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	given := []string{}
	for _, pattern := range []string{"apis/*/*.json", "products/*/*.json", "policy fragments/*/*.json"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		given = append(given, found...)
	}
	for name, files := range map[string][]string{"folder": {dir}, "files": given} {
		t.Run(name, func(t *testing.T) {
			out := filepath.Join(t.TempDir(), "out")
			code, said, errs := lineOf(append([]string{"import", "azure", "--out", out}, files...)...)
			if code != exitIncomplete {
				t.Fatalf("got exit %d, %s%s; want %d", code, said, errs, exitIncomplete)
			}
			for _, want := range []string{`policy belongs to operation "unknown" of API "lost"`, "2 APIs with 1 operation"} {
				if !strings.Contains(said, want) {
					t.Errorf("got %s; want %q in it", said, want)
				}
			}
			document, err := os.ReadFile(filepath.Join(out, "service.yaml"))
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range []string{"policies/global.xml", "policies/products/gold.xml", "policies/stock.list-items.xml", "policies/fragments/f.xml", "/items?page={page}", "serviceUrl: https://stock.example.net/v2"} {
				if !strings.Contains(string(document), want) {
					t.Errorf("got %s; want %q in it", document, want)
				}
			}
		})
	}
}

// TestImportAutoscale checks that an autoscale setting printed by the az command
// becomes a valid document.
func TestImportAutoscale(t *testing.T) {
	longtest.Mark(t)
	out := filepath.Join(t.TempDir(), "out")
	code, said, errs := lineOf("import", "azure", filepath.Join("..", "..", "configs", "importing", "azure", "testdata", "autoscale-shown.json"), "--out", out)
	if code != exitOK || !strings.Contains(said, "1 location, ") || !strings.Contains(said, "0 profiles, 1 autoscale setting; ") {
		t.Errorf("got exit %d, %s%s; want one location and one setting", code, said, errs)
	}
	if code, said, errs := lineOf("check", filepath.Join(out, "service.yaml")); code != exitOK {
		t.Errorf("check: got exit %d, %s%s", code, said, errs)
	}
}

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
		{v3, "", exitOK, []string{"forwardPreflights: true"}},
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

// importOneFile saves text in the current directory, imports it, and checks the document if there is one.
func importOneFile(t *testing.T, kind, file, text string, flags ...string) (code int, said, document string) {
	t.Helper()
	os.RemoveAll("imported")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	code, said, errs := lineOf(append([]string{"import", kind, file}, flags...)...)
	data, err := os.ReadFile("imported/service.yaml")
	if (err != nil) != (code == exitRefused) {
		t.Fatalf("got exit %d and %v: %s%s", code, err, said, errs)
	}
	if checked, out, problems := lineOf("check", "imported/service.yaml"); err == nil && checked != exitOK {
		t.Errorf("check: got exit %d, %s%s", checked, out, problems)
	}
	return code, said + errs, string(data)
}

func TestImportZone(t *testing.T) {
	longtest.SkipUnderRace(t)
	t.Chdir(t.TempDir())
	const zone = "$TTL 60\n@ SOA ns me (\n1 2h 1h 1w 30 )\nwww A 192.0.2.1\n"
	code, said, document := importOneFile(t, "zone", "db.example.com", zone)
	if code != exitOK || !strings.Contains(said, "1 exact, 1 approximated, 0 unsupported") || !strings.Contains(document, "records: |\n  www 60 A 192.0.2.1\n") {
		t.Fatalf("got exit %d, %s%s", code, said, document)
	}
	crlf := strings.ReplaceAll(zone, "\n", "\r\n")
	for _, text := range []string{"\ufeff" + crlf, "\xff\xfe" + strings.Join(strings.Split(crlf, ""), "\x00") + "\x00"} {
		if _, out, got := importOneFile(t, "zone", "db.example.com", text); out != said || got != document {
			t.Errorf("%q: got %s%s; want %s%s", text, out, got, said, document)
		}
	}
	code, said, _ = importOneFile(t, "zone", "z", zone+"old DNAME new\n", "--zone", "example.net", "-o", "json")
	if code != exitIncomplete || !strings.Contains(said, `"www.example.net."`) || !strings.Contains(said, `"line 5"`) {
		t.Errorf("with a DNAME: got exit %d, %s", code, said)
	}
}

func TestImportZoneIncludesStayInside(t *testing.T) {
	longtest.SkipUnderRace(t)
	dir := t.TempDir()
	t.Chdir(dir)
	os.Mkdir("zones", 0o700)
	os.WriteFile("outside", []byte("a TXT private"), 0o600)
	os.WriteFile("zones/inside", []byte("a TXT public"), 0o600)
	os.Symlink("../outside", "zones/link")
	for name, want := range map[string]int{"inside": exitOK, dir + "/zones/inside": exitOK, "../outside": exitRefused, dir + "/outside": exitRefused, "link": exitRefused} {
		if code, said, _ := importOneFile(t, "zone", "zones/example.com.zone", `$INCLUDE "`+name+`"`); code != want {
			t.Errorf("%s: got exit %d, %s; want %d", name, code, said, want)
		}
	}
}
