package resource_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/internal/testing/certtest"
	"meridian/internal/testing/longtest"
	"meridian/node/declare/plans/resource"
)

const firstDocument = `name: www
zone: gtm.test
nameServers: [{name: ns1.gtm.test, addresses: [192.0.2.53]}]
records: |
  r0 60 A 192.0.2.1
     TXT "inherited"
  r1 CNAME r0
locations: [{name: westus2}, {name: eastus}]
namedValues: [{name: token, secret: token}]
fragments: [{name: shared, file: shared.xml}]
backends:
  - {name: b0, url: "http://192.0.2.10"}
  - {name: b1, url: "http://192.0.2.11", probe: {customHeaders: [{name: A, value: "{{token}}"}]}}
  - {name: private, url: "https://192.0.2.12", tls: {caFile: ca.pem}}
  - {name: near, url: "http://192.0.2.13", region: eastus, probe: {}}
  - {name: both, type: Pool, pool: {prefer: region, services: [{id: near}, {id: private}]}}
  - {name: fastest, type: Pool, pool: {prefer: latency, services: [{id: near}]}}
apis: [{name: a, path: /a, backend: b0, policies: {file: a.xml}}, {name: b, path: /b, backend: b0, policies: {file: b.xml}}]
`

// entryTemplates lists the kind, name and value of resources. Each # stands for a small number.
func entryTemplates() []string {
	return []string{
		`profile p# {"ttl":1#,"endpoints":[{"name":"e0","location":"westus2"},{"name":"e1","location":"eastus"}]}`,
		`profile p# {"trafficRoutingMethod":"Weighted","monitorConfig":{"path":"/#?a&b"},` +
			`"endpoints":[{"name":"e0","target":"192.0.2.2#"}]}`,
		`endpoint p#/e# {"target":"192.0.2.3#","endpointLocation":"eastus"}`,
		`location japaneast {}`,
		`location Lab {"latitude":1#,"longitude":2}`,
		`backend b# {"url":"http://192.0.2.1#/","region":"Lab","probe":{"path":"/#"}}`,
		`backend b# {"url":"http://192.0.2.1#/","tls":{"serverName":"ignored.test"}}`,
		`backend b# {"url":"tcp://192.0.2.1#:80","circuitBreaker":{"rules":[]}}`,
		`backend b# {"url":"http://192.0.2.1/","credentials":{"header":{"A":[{"secret":"token"}]}}}`,
		`backend b# {"url":"http://192.0.2.1/","credentials":{"query":{"a":["{{token}}"]}}}`,
		`backend pool# {"type":"Pool","pool":{"healthOf":"location","services":[{"id":"b#"}]}}`,
		`backend pool# {"type":"Pool","pool":{"prefer":"latency","latencySensitivity":"#ms","services":[{"id":"b1"}]}}`,
		`backend near {"url":"http://192.0.2.1#/","probe":{}}`,
		`backend near {"url":"http://192.0.2.1#/","region":"eastus"}`,
		`backend private {"url":"tcp://192.0.2.1#:80"}`,
		`poolMember pool#/b# {"weight":1#}`,
		`api a# {"hosts":["p#.gtm.test"],"backend":"pool#","policies":{"file":"b.xml"}}`,
		`api a# {"path":"/v#","version":"“#”","backend":"b#","jwt":{"issuer":"https://login.test","audience":"a"}}`,
		`hostname z#.test {"dns":"zone"}`,
		`nameServer ns#.other.test {}`,
		`recordSet r#:A {"values":["192.0.2.4#","192.0.2.9"]}`,
		`recordSet r#:CNAME {"ttl":1#,"values":["p#"]}`,
		`recordSet r.z#.test.:TXT {"values":["\"<#>\""]}`,
	}
}

func policyElements() []string {
	return []string{
		`<include-fragment fragment-id="shared"/>`,
		`<set-header name="A"><value>{{token}}</value></set-header>`,
		`<set-backend-service backend-id="b2"/>`,
		`<set-variable name="a" value='@(Regex.IsMatch(context.Request.Method, "G.T"))'/>`,
		`<set-variable name="b" value='@(context.Deployment.Region == "Japan East")'/>`,
	}
}

func policyFile(name string, elements ...string) api.File {
	format := "<inbound><base/>%s</inbound>"
	if name == "shared.xml" {
		format = "<fragment>%s</fragment>"
	}
	return api.File{Path: name, Data: fmt.Appendf(nil, format, strings.Join(elements, "\n"))}
}

func drawEdit(t *rapid.T, roots [][]byte) api.ResourceEdit {
	switch n := rapid.IntRange(0, 11).Draw(t, "kind"); n {
	case 8:
		return api.ResourceEdit{Files: []api.File{{Path: "ca.pem", Data: rapid.SampledFrom(roots).Draw(t, "roots")}}}
	case 9, 10, 11:
		elements := rapid.SliceOfN(rapid.SampledFrom(policyElements()), 0, 3).Draw(t, "elements")
		return api.ResourceEdit{Files: []api.File{policyFile([]string{"a.xml", "b.xml", "shared.xml"}[n-9], elements...)}}
	}
	text := rapid.SampledFrom(entryTemplates()).Draw(t, "entry")
	for strings.Contains(text, "#") {
		text = strings.Replace(text, "#", fmt.Sprint(rapid.IntRange(0, 2).Draw(t, "number")), 1)
	}
	words := strings.SplitN(text, " ", 3)
	c := api.ResourceChange{Action: api.ActionPut, Kind: words[0], Name: words[1]}
	if rapid.IntRange(0, 3).Draw(t, "action") == 3 {
		c.Action = api.ActionDelete
	} else if err := json.Unmarshal([]byte(words[2]), &c.Value); err != nil {
		t.Fatal(err)
	}
	return api.ResourceEdit{Changes: []api.ResourceChange{c}}
}

func firstBundle(t rapid.TB, document string, roots []byte) *configs.Bundle {
	b, err := configs.NewBundle("service.json", []byte(document), func(name string) ([]byte, error) {
		switch name {
		case "ca.pem":
			return roots, nil
		case "shared.xml":
			return policyFile(name, policyElements()[3:]...).Data, nil
		}
		return policyFile(name, policyElements()[:2]...).Data, nil
	})
	if err != nil || b.Err() != nil {
		t.Fatal(err, b.Err())
	}
	return b
}

// fromNothing reads the text of a bundle as a user's file.
func fromNothing(t rapid.TB, b *configs.Bundle) *configs.Bundle {
	out, err := configs.NewBundle("service.json", b.Indented(), func(name string) ([]byte, error) {
		return b.Files[slices.IndexFunc(b.Files, func(f configs.File) bool { return f.Name == name })].Data, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// received returns the bundle that another node decodes.
func received(t rapid.TB, prev, sent *configs.Bundle) *configs.Bundle {
	data, _ := sent.Encode()
	out, err := configs.DecodeSuccessor(prev, "service.json", data)
	if err != nil || !json.Valid(data) {
		t.Fatalf("%v: %s", err, data)
	}
	return out
}

// describe lists every value that v leads to, except for functions and the fields to skip. It is far quicker
// than cmp.Diff with the same options.
func describe(out []string, path string, v reflect.Value, skip []string) []string {
	switch v.Kind() {
	case reflect.Func, reflect.Invalid:
	case reflect.Pointer, reflect.Interface:
		return describe(out, path, v.Elem(), skip)
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); !f.IsZero() && !slices.Contains(skip, v.Type().Field(i).Name) {
				out = describe(out, path+"."+v.Type().Field(i).Name, f, skip)
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return append(out, path+" = "+string(v.Bytes()))
		}
		for key, element := range v.Seq2() {
			out = describe(out, fmt.Sprintf("%s[%v]", path, key), element, skip)
		}
	default: // the quoted line of a problem lacks the comma after a whole entry
		return append(out, strings.TrimSuffix(fmt.Sprintf("%s = %v", path, v), ","))
	}
	return out
}

func checkSame(t *rapid.T, node string, got, want any, skip ...string) {
	a, b := describe(nil, "", reflect.ValueOf(want), skip), describe(nil, "", reflect.ValueOf(got), skip)
	slices.Sort(a)
	if slices.Sort(b); !slices.Equal(a, b) {
		t.Fatalf("(-from nothing +%s):\n%s", node, cmp.Diff(a, b))
	}
}

func TestEditsEqualCompilingFromNothing(t *testing.T) {
	longtest.Mark(t)
	roots, accepted := [][]byte{certtest.NewCA(t, "a").PEM(), certtest.NewCA(t, "b").PEM()}, 0
	rapid.Check(t, func(t *rapid.T) {
		primary := firstBundle(t, firstDocument, roots[0])
		follower := received(t, nil, primary)
		for range 16 {
			edited, err := resource.Apply(primary, drawEdit(t, roots))
			if err != nil {
				continue
			}
			secret := rapid.SampledFrom([]string{"first", "first", "first", "second"}).Draw(t, "secret")
			o := configs.Options{Secret: func(string) (string, bool) { return secret, true }}
			followed := received(t, follower, edited)
			want, wantErr := fromNothing(t, edited).Compile(o)
			got, gotErr := followed.Compile(o)
			checkSame(t, "follower", []any{got, gotErr}, []any{want, wantErr})
			// The primary's text has the keys of an edited entry in another order, which changes positions.
			got, _ = edited.Compile(o)
			checkSame(t, "primary", got, want, "Warnings", "Notes", "At", "at")
			if wantErr == nil {
				primary, follower = edited, followed
				accepted++
			}
		}
	})
	if accepted < 100 {
		t.Errorf("got %d valid edits, want at least 100", accepted)
	}
}

func TestEditsShareResultsButKeepNoEarlierPlan(t *testing.T) {
	b := received(t, nil, firstBundle(t, firstDocument, certtest.NewCA(t, "a").PEM()))
	before, _ := b.Compile(configs.Options{})
	bundle, service := weak.Make(b), weak.Make(before)
	b, err := resource.Apply(b, api.ResourceEdit{Changes: []api.ResourceChange{{
		Action: api.ActionCreate, Kind: "location",
		Name: "uksouth",
	}}})
	if err != nil {
		t.Fatal(err)
	}
	after, _ := b.Compile(configs.Options{})
	policies := func(s *configs.Service) uintptr {
		return reflect.ValueOf(s.APIs[0].Program).Elem().FieldByName("levels").Index(0).Pointer()
	}
	if before.Backends[0].URL != after.Backends[0].URL || before.Zones[0].Records[0].RR != after.Zones[0].Records[0].RR ||
		policies(before) != policies(after) || &before.Pools[0].Members[0] != &after.Pools[0].Members[0] {
		t.Error("an unchanged backend, pool, record or policy was compiled again")
	}
	if runtime.GC(); bundle.Value() != nil || service.Value() != nil {
		t.Error("the earlier plan is still in memory")
	}
	runtime.KeepAlive(b)
	runtime.KeepAlive(after)
}

// Primaries of all releases must store the same text for an edit.
func TestRecordEditRewritesAllRecords(t *testing.T) {
	document := strings.Replace(firstDocument, "r1 CNAME r0", "r1.gtm.test. 9 IN CNAME r0 ; note\n  r0 A 192.0.2.2", 1)
	change := api.ResourceChange{Action: api.ActionDelete, Kind: "recordSet", Name: "r0:TXT"}
	b, err := resource.Apply(firstBundle(t, document, nil), api.ResourceEdit{Changes: []api.ResourceChange{change}})
	if err != nil {
		t.Fatal(err)
	}
	const want = `"r0.gtm.test. 60 IN A 192.0.2.1\nr0.gtm.test. 60 IN A 192.0.2.2\nr1.gtm.test. 9 IN CNAME r0.gtm.test.\n"`
	if !strings.Contains(string(b.Document), want) {
		t.Errorf("got %s, want the records %s", b.Document, want)
	}
}
