package configs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"meridian/configs"
	"meridian/configs/importing"
	"meridian/configs/importing/azure"
	"meridian/configs/yamldoc"
)

// importFile imports one document of configs/importing/azure/testdata.
func importFile(t *testing.T, name string, without bool) *importing.Result {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("importing", "azure", "testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return azure.Import([]importing.Source{{Name: name, Data: data}}, azure.Options{
		WithoutPolicies: without, Check: configs.JudgeImport(configs.Options{}),
	})
}

// importReport lists all that an import has to say.
func importReport(t *testing.T, r *importing.Result) string {
	t.Helper()
	var b strings.Builder
	for title, notes := range map[string][]importing.Note{"1 changed": r.Changed, "2 ignored": r.Ignored, "3 refused": r.Refused} {
		for _, n := range notes {
			fmt.Fprintf(&b, "%s: %s\n", title, n)
		}
	}
	lines := strings.SplitAfter(b.String(), "\n")
	slices.SortStableFunc(lines, func(a, b string) int { return strings.Compare(a[:min(1, len(a))], b[:min(1, len(b))]) })
	out := strings.Join(lines, "")
	for _, f := range r.Files {
		out += "file: " + f.Name + "\n"
	}
	for _, f := range r.Unused {
		out += "unused: " + f.Name + "\n"
	}
	if r.Document == nil {
		return out
	}
	text, err := yamldoc.FormatYAML(r.Document, "Imported.")
	if err != nil {
		t.Fatal(err)
	}
	return out + string(text)
}

// TestImports: what was imported is reported line by line, and it compiles as the
// YAML it is written as.
func TestImports(t *testing.T) {
	names, err := filepath.Glob("importing/azure/testdata/*.json")
	if err != nil || len(names) < 10 {
		t.Fatalf("documents: got %d, %v; want at least 10", len(names), err)
	}
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			r := importFile(t, filepath.Base(name), false)
			reported := regexp.MustCompile(`(\.xml: \d+:\d+:).*`).ReplaceAllString(importReport(t, r), "$1 …") // in the words of gateway/policy
			golden(t, strings.TrimSuffix(name, ".json")+".want", reported)
			if strings.Contains(importReport(t, r)+string(r.Document), "must not be copied") {
				t.Error("got the value of a secret in what was imported")
			}
			if r.Document != nil {
				compileImported(t, r)
			}
		})
	}
}

// compileImported compiles what was imported from its YAML.
func compileImported(t *testing.T, r *importing.Result) *configs.Service {
	t.Helper()
	text, err := yamldoc.FormatYAML(r.Document, "Imported.")
	if err != nil {
		t.Fatal(err)
	}
	b, err := configs.NewBundle("service.yaml", text, func(name string) ([]byte, error) {
		i := slices.IndexFunc(r.Files, func(f importing.File) bool { return f.Name == name })
		if i < 0 {
			return nil, os.ErrNotExist
		}
		return r.Files[i].Data, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	s, err := b.Compile(configs.Options{}) // without secrets, because some must hold certificates
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return s
}

// TestImportWithoutPolicies: an API whose policies are refused is imported
// without them only where that was asked for.
func TestImportWithoutPolicies(t *testing.T) {
	names := func(without bool) (out []string) {
		for _, a := range compileImported(t, importFile(t, "refused-policies.json", without)).APIs {
			out = append(out, fmt.Sprintf("%s %d", a.Name, len(a.Operations)))
		}
		return out
	}
	if got, want := names(false), []string{"open 0", "half 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q; want %q", got, want)
	}
	if got, want := names(true), []string{"open 0", "guarded 0", "half 2"}; !slices.Equal(got, want) {
		t.Errorf("without refused policies: got %q; want %q", got, want)
	}
}

// TestParameters: values that several files of parameters give, or that nobody
// asks for, are reported.
func TestParameters(t *testing.T) {
	parameters := func(name, values string) importing.Source {
		return importing.Source{Name: name, Data: []byte(`{"$schema": "https://schema.management.azure.com/schemas/2019-04-01/deploymentParameters.json#", "parameters": {` + values + `}}`)}
	}
	template := importing.Source{Name: "main.json", Data: []byte(`{"$schema": "https://schema.management.azure.com/schemas/2019-04-01/deploymentTemplate.json#",
		"parameters": {"host": {"type": "string"}, "key": {"type": "securestring", "defaultValue": ""}}, "resources": [
		{"type": "Microsoft.ApiManagement/service/backends", "name": "gw/a", "properties": {"url": "[concat('https://', parameters('host'))]", "protocol": "http"}},
		{"type": "Microsoft.ApiManagement/service/backends", "name": "gw/b", "properties": {"url": "https://b.example.net", "protocol": "http", "credentials": {"header": {"k": ["[parameters('key')]"]}}}}]}`)}
	r := azure.Import([]importing.Source{
		parameters("dev.json", `"host": {"value": "dev.example.net"}, "hots": {"value": "a"}`), template,
		parameters("prod.json", `"Host": {"value": "prod.example.net"}, "key": {"reference": {"keyVault": {"id": "x"}, "secretName": "y"}}`),
	}, azure.Options{Check: configs.JudgeImport(configs.Options{})})
	got := importReport(t, r)
	for _, want := range []string{
		`changed: prod.json: parameters.Host: this value of parameter "Host" overrides the one in dev.json`, "ignored: dev.json: parameters.hots: no template declares this parameter",
		"cannot evaluate the value: parameter 'key' is stored in a key vault", "url: 'https://prod.example.net'",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s; want %s", got, want)
		}
	}
}

func importText(text string) *importing.Result {
	return azure.Import([]importing.Source{{Name: "a.json", Data: []byte(text)}}, azure.Options{Check: configs.JudgeImport(configs.Options{})})
}

// TestLongerInLowerCase: Ⱥ has two octets and its lower case three, so a place in
// the one text is none in the other.
func TestLongerInLowerCase(t *testing.T) {
	const long = "ȺȺȺȺȺȺȺȺȺȺȺȺ"
	s := compileBare(t, strings.Replace(backendsDocument, "/subscriptions/s/", "/subscriptions/"+long+"/", 1), configs.Options{Secret: anySecret})
	if got := s.Pools[0].Members[1].Backend; got != "full" {
		t.Errorf("member of a pool: got %q, want full", got)
	}
	r := importText(`{"id": "/resourceGroups/` + long + `/Providers/Microsoft.ApiManagement/service/s/apis/chat",
		"properties": {"path": "chat", "serviceUrl": "WSS://example.net/` + long + `"}}`)
	if got, want := importReport(t, r), "https://example.net/"+long; r.APIs != 1 || !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant an API for %s", got, want)
	}
}

// TestImportSaysThatNotesAreLeftOut: a list that is cut does not pass for complete.
func TestImportSaysThatNotesAreLeftOut(t *testing.T) {
	var resources []string
	for i := range 2500 {
		resources = append(resources, fmt.Sprintf(`{"type": "x.y/z", "name": "n%d"}`, i))
	}
	r := importText(`{"resources": [` + strings.Join(resources, ",") + `]}`)
	if n := len(r.Ignored); n != 2001 || !strings.Contains(r.Ignored[n-1].Message, "only the first 2000 notes") {
		t.Errorf("got %d notes, want 2000 and one that says there are more", n)
	}
}
