package schema

import (
	"bytes"
	_ "embed" // the schemas
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
	"meridian/internal/autoscale"
	"meridian/routing"
)

func TestMain(m *testing.M) {
	flag.Bool("update", false, "rewrite the schemas and the reference")
	m.Run()
}

func TestSchemasAreCurrent(t *testing.T) {
	for name, want := range map[string]string{
		"node.json":    makeSchema(t, "Meridian node file", reflect.TypeFor[nodefile.NodeDocument]()),
		"service.json": makeSchema(t, "Meridian service document", reflect.TypeFor[configs.ServiceDocument]()),
	} {
		if f := flag.Lookup("update"); f != nil && f.Value.String() == "true" {
			if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		got, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, string(got)); diff != "" {
			t.Errorf("%s is out of date; run go generate ./configs (-want +got):\n%s", name, diff)
		}
	}
}

// TestSchemaKnowsEveryMethod: a document takes the methods that routing has.
func TestSchemaKnowsEveryMethod(t *testing.T) {
	got := yamldoc.SpecOf(reflect.TypeFor[configs.ProfileDocument]()).Field("trafficRoutingMethod").Rule.Enum
	if diff := cmp.Diff(routing.Methods(), got); diff != "" {
		t.Errorf("rule of ProfileDocument.TrafficRoutingMethod (-want +got):\n%s", diff)
	}
}

// TestReferenceHasEveryMetric: the description of metricName lists what gateways
// measure.
func TestReferenceHasEveryMetric(t *testing.T) {
	text := typeComments(t)["AutoscaleTriggerDocument.MetricName"]
	for _, metric := range autoscale.Metrics() {
		if !strings.Contains(text, " "+metric) {
			t.Errorf("comment of AutoscaleTriggerDocument.MetricName: got %q; want %s in it", text, metric)
		}
	}
}

func TestEveryFieldIsDescribed(t *testing.T) {
	for name, text := range typeComments(t) {
		if text == "" && !strings.HasSuffix(name, "._") {
			t.Errorf("%s: got no comment; want one, it is the schema's description", name)
		}
	}
}

func compiled(t *testing.T, schema []byte) *jsonschema.Schema {
	t.Helper()
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(schema))
	if err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("file:///schema.json", doc); err != nil {
		t.Fatal(err)
	}
	s, err := c.Compile("file:///schema.json")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// schemas are those of both kinds of document.
type schemas struct{ node, service *jsonschema.Schema }

func bothSchemas(t *testing.T) schemas {
	t.Helper()
	return schemas{compiled(t, nodeSchema), compiled(t, serviceSchema)}
}

// of returns the schema of a document by its name.
func (s schemas) of(name string) *jsonschema.Schema {
	if file := filepath.Base(name); strings.HasPrefix(file, "node") || strings.HasPrefix(file, "invalid-node-") {
		return s.node
	}
	return s.service
}

// loadAny reads a YAML file the way an editor does.
func loadAny(t *testing.T, name string) (any, error) {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	var doc any
	err = yaml.Load(data, &doc)
	return doc, err
}

func TestExamplesFitTheSchema(t *testing.T) {
	names, err := filepath.Glob("../examples/*.yaml")
	if err != nil || len(names) == 0 {
		t.Fatalf("examples: got %v, %v", names, err)
	}
	both := bothSchemas(t)
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		schema := "service.json"
		if strings.HasPrefix(filepath.Base(name), "node") {
			schema = "node.json"
		}
		if first, _, _ := strings.Cut(string(data), "\n"); first != "# yaml-language-server: $schema=../schema/"+schema {
			t.Errorf("%s: got first line %q; want it to name schema/%s", name, first, schema)
		}
		doc, err := loadAny(t, name)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := both.of(name).Validate(doc); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSchemaAgreesWithTheDecoder: what the decoder refuses in the shape of
// single values the schema refuses, and the other way round.
func TestSchemaAgreesWithTheDecoder(t *testing.T) {
	names, err := filepath.Glob("../testdata/invalid-*.yaml")
	if err != nil || len(names) == 0 {
		t.Fatalf("documents: got %v, %v", names, err)
	}
	outside := map[string]bool{ // a schema sees no tags and no merge keys
		"../testdata/invalid-custom-tag.yaml": true, "../testdata/invalid-merge-key.yaml": true,
	}
	both, refused := bothSchemas(t), 0
	for _, name := range names {
		doc, err := loadAny(t, name)
		if err != nil {
			continue // not a matter of shape: syntax, duplicate keys, aliases
		}
		valid := both.of(name).Validate(doc) == nil
		if got := decodes(t, name); got != valid && !outside[name] {
			t.Errorf("%s: decoder accepts %t, schema accepts %t; want them to agree", name, got, valid)
		}
		if !valid {
			refused++
		}
	}
	if refused < 30 {
		t.Errorf("documents the schema refuses: got %d; want at least 30", refused)
	}
}

// decodes reports whether the decoder alone has nothing against a document.
// What a schema cannot say does not count: numbers in strings, environment
// variables, the length of durations.
func decodes(t *testing.T, name string) bool {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	r := yamldoc.Parse(name, data)
	if r.Root == nil {
		return false
	}
	if strings.HasPrefix(filepath.Base(name), "invalid-node-") {
		yamldoc.Decode(r.Root, &nodefile.NodeDocument{}, r, func(string) (string, bool) { return "x", true })
	} else {
		yamldoc.Decode(r.Root, &configs.ServiceDocument{}, r, nil)
	}
	return !r.Problems.Fatal()
}

//go:embed node.json
var nodeSchema []byte

//go:embed service.json
var serviceSchema []byte

// TestDecoderAcceptsTheSchema gives the decoder every key and enumerated value of the schemas,
// and compares the required keys. The checks in e2e/released rely on this.
func TestDecoderAcceptsTheSchema(t *testing.T) {
	both := bothSchemas(t)
	for schema, document := range map[*jsonschema.Schema]reflect.Type{both.node: reflect.TypeFor[nodefile.NodeDocument](), both.service: reflect.TypeFor[configs.ServiceDocument]()} {
		compareWithDecoder(t, schema, "", func(value any) yamldoc.Problems {
			data, err := json.Marshal(value)
			if err != nil {
				t.Fatal(err)
			}
			r := yamldoc.Parse("test.json", data)
			yamldoc.Decode(r.Root, reflect.New(document).Interface(), r, func(string) (string, bool) { return "x", true })
			return r.Problems
		})
	}
}

// compareWithDecoder checks the schema of the value at a path. try decodes a document that has only that value.
func compareWithDecoder(t *testing.T, s *jsonschema.Schema, at string, try func(any) yamldoc.Problems) {
	t.Helper()
	refused := func(value any, where, text string) bool {
		return slices.ContainsFunc(try(value), func(p yamldoc.Problem) bool {
			return !p.Warning && "."+p.Path == where && strings.Contains(p.Message, text)
		})
	}
	for _, other := range append([]*jsonschema.Schema{s.Ref}, s.AnyOf...) {
		if other != nil {
			compareWithDecoder(t, other, at, try)
		}
	}
	if s.Items2020 != nil {
		compareWithDecoder(t, s.Items2020, at+"[0]", func(v any) yamldoc.Problems { return try([]any{v}) })
	}
	if entry, ok := s.AdditionalProperties.(*jsonschema.Schema); ok {
		compareWithDecoder(t, entry, at+".x", func(v any) yamldoc.Problems { return try(object{"x": v}) })
	}
	if s.Enum != nil && (!refused("zzzz", at, "") || slices.ContainsFunc(s.Enum.Values, func(v any) bool { return refused(v, at, "") })) {
		t.Errorf("%s: the decoder does not accept exactly %v", at, s.Enum.Values)
	}
	for key, property := range s.Properties {
		if got, want := refused(object{}, at+"."+key, ""), slices.Contains(s.Required, key); got != want {
			t.Errorf("%s.%s: got required %t, want %t", at, key, got, want)
		}
		if refused(object{key: "x"}, at+"."+key, "unknown key") || !refused(object{key + "z": "x"}, at+"."+key+"z", "unknown key") {
			t.Errorf("%s: the decoder does not accept exactly the key %s", at, key)
		}
		compareWithDecoder(t, property, at+"."+key, func(v any) yamldoc.Problems { return try(object{key: v}) })
	}
}
