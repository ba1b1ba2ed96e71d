package configs

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"meridian/configs/yamldoc"
	"meridian/internal/testing/longtest"
)

// edgeValues returns the values of a document type that an encoding is likely to lose.
// The first one is the most likely to be valid.
func edgeValues(t reflect.Type, r yamldoc.Rule) []any {
	if _, ok := reflect.New(t).Interface().(yamldoc.Textual); ok {
		return []any{"1m", "0s", 0, "1.0005ms", false, true, "100%", nil}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return edgeValues(t.Elem(), r)
	case reflect.Struct:
		least := map[string]any{}
		for _, f := range yamldoc.SpecOf(t).Fields {
			if f.Rule.Required {
				least[f.Name] = edgeValues(f.Type, f.Rule)[0]
			}
		}
		return []any{least, nil}
	case reflect.Slice:
		return []any{edgeValues(t.Elem(), r)[:1], []any{}, nil}
	case reflect.Map:
		item := edgeValues(t.Elem(), r)
		return []any{map[string]any{"a": item[0]}, map[string]any{"a": item[1]}, map[string]any{"<<": item[0]}, map[string]any{}}
	case reflect.Bool:
		return []any{true, false}
	case reflect.String:
		if r.Enum != nil {
			return []any{r.Enum[0], strings.ToUpper(r.Enum[len(r.Enum)-1])}
		}
		return []any{"a", "", "null", ` <&>"\u003c':{} # `, "/\x7f\u0080\u0085\u2028\ufeff\uffff\U0001f600", "a\x00\t\r\n"}
	}
	return []any{max(r.Min, 1), 0, json.Number("-0.0"), 1e-7, min(r.Max, 1e9)}
}

// mutator puts edge values into every key that the document types have, and checks each
// document that is still valid.
type mutator struct {
	t     *testing.T
	rng   *rand.Rand
	root  any
	tried map[string]int  // attempts by key path
	valid map[string]bool // key paths that were set in a valid document
	count int
}

// visit mutates the children of node, which has the document type t.
func (m *mutator) visit(node any, t reflect.Type, r yamldoc.Rule, at string) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch node := node.(type) {
	case []any:
		for _, i := range m.rng.Perm(len(node)) {
			m.mutate(node[i], t.Elem(), r, at+"[]", func(v any) { node[i] = v })
		}
	case map[string]any:
		var fields []yamldoc.Field
		if t.Kind() == reflect.Struct {
			fields = yamldoc.SpecOf(t).Fields
		} else {
			for _, name := range slices.Sorted(maps.Keys(node)) {
				fields = append(fields, yamldoc.Field{Name: name, Type: t.Elem(), Rule: r})
			}
		}
		for _, f := range fields {
			old, given := node[f.Name]
			m.mutate(old, f.Type, f.Rule, at+"."+f.Name, func(v any) { node[f.Name] = v })
			if !given {
				delete(node, f.Name)
			}
		}
	}
}

// mutate tries the edge values in one place, and then restores the old value. A key that
// is valid only next to others is tried again in other places.
func (m *mutator) mutate(old any, t reflect.Type, r yamldoc.Rule, at string, set func(any)) {
	if m.tried[at]++; !m.valid[at] && (old != nil || m.tried[at] < 8) {
		for _, v := range edgeValues(t, r) {
			if set(v); m.check(at, v) {
				m.valid[at] = true
				m.visit(v, t, r, at)
			}
		}
	}
	set(old)
	m.visit(old, t, r, at)
}

// check reports whether the document is valid. If so, it must survive distribution.
func (m *mutator) check(at string, value any) bool {
	text, _ := json.Marshal(m.root)
	b, err := NewBundle(bundleName, text, func(name string) ([]byte, error) { return os.ReadFile(filepath.Join("examples", name)) })
	if err != nil || b.Document == nil {
		return false
	}
	want, err := b.Compile(Options{})
	if err != nil {
		return false
	}
	m.count++
	stored, _ := b.Encode()
	back, err := DecodeBundle(bundleName, stored)
	if err != nil {
		m.t.Errorf("%s = %#v: %v", at, value, err)
		return true
	}
	// Released nodes accept a plan only if a single encoding reproduces it.
	if again, _ := encodeJSON(&back.doc); back.Hash != b.Hash || !bytes.Equal(again, b.Document) {
		m.t.Errorf("%s = %#v: got %s, want %s", at, value, again, b.Document)
	}
	if got, err := back.Compile(Options{}); err != nil {
		m.t.Errorf("%s = %#v: after distribution: %v", at, value, err)
	} else if where := firstDifference(reflect.ValueOf(got), reflect.ValueOf(want), map[uintptr]bool{}); where != "" {
		m.t.Errorf("%s = %#v: after distribution, Service%s", at, value, where)
	}
	return true
}

// firstDifference compares compiled values, except for functions and source positions.
func firstDifference(a, b reflect.Value, seen map[uintptr]bool) (where string) {
	const differs = " differs"
	if a.Kind() != b.Kind() || a.IsValid() && a.Type() != b.Type() {
		return differs
	}
	child := func(name string, x, y reflect.Value) {
		if d := firstDifference(x, y, seen); d != "" && where == "" {
			where = name + d
		}
	}
	switch a.Kind() {
	case reflect.Invalid, reflect.Func, reflect.UnsafePointer:
	case reflect.Pointer:
		if a.IsNil() || !seen[a.Pointer()] {
			seen[a.Pointer()] = true
			child("", a.Elem(), b.Elem())
		}
	case reflect.Interface:
		child("", a.Elem(), b.Elem())
	case reflect.Struct:
		for i := range a.NumField() {
			if name := a.Type().Field(i).Name; !slices.Contains([]string{"warnings", "line", "column", "source"}, lower(name)) {
				child("."+name, a.Field(i), b.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		if a.Len() != b.Len() {
			return differs
		}
		for i := range a.Len() {
			child("[]", a.Index(i), b.Index(i))
		}
	case reflect.Map:
		if a.Len() != b.Len() || a.Type().Elem().Kind() == reflect.Bool && a.IsNil() != b.IsNil() { // a nil set often means "all"
			return differs
		}
		for _, k := range a.MapKeys() {
			child("[]", a.MapIndex(k), b.MapIndex(k))
		}
	default:
		if !a.Equal(b) {
			return differs
		}
	}
	return where
}

func TestValidDocumentsSurviveDistribution(t *testing.T) {
	longtest.Mark(t)
	m := &mutator{t: t, rng: rand.New(rand.NewPCG(1, 1)), tried: map[string]int{}, valid: map[string]bool{}}
	examples, _ := filepath.Glob("examples/*.yaml")
	for _, name := range append([]string{"testdata/distribution.yaml"}, examples...) {
		if strings.HasPrefix(filepath.Base(name), "node") {
			continue
		}
		text, _ := os.ReadFile(name)
		m.root = nil
		if err := yaml.Unmarshal(text, &m.root); err != nil || !m.check(name, nil) {
			t.Fatalf("%s is not a valid document (error %v)", name, err)
		}
		m.visit(m.root, reflect.TypeFor[ServiceDocument](), yamldoc.Rule{}, "")
	}
	t.Logf("%d valid documents; %d of %d key paths accepted an edge value", m.count, len(m.valid), len(m.tried))
	if len(m.valid) < len(m.tried)/2 {
		t.Error("got too few valid documents, want at least half of the key paths covered")
	}
	var walk func(t reflect.Type, at string)
	walk = func(typ reflect.Type, at string) {
		switch kind := typ.Kind(); {
		case at != "" && m.tried[at] == 0:
			t.Errorf("%s was not tried; add its section to testdata/distribution.yaml", at)
		case kind == reflect.Pointer:
			walk(typ.Elem(), at)
		case kind == reflect.Slice && typ.Elem().Kind() == reflect.Struct:
			walk(typ.Elem(), at+"[]")
		case kind == reflect.Struct:
			for _, f := range yamldoc.SpecOf(typ).Fields {
				walk(f.Type, at+"."+f.Name)
			}
		}
	}
	walk(reflect.TypeFor[ServiceDocument](), "")
}

// TestStoredEmptySection reads a plan that release 884a5190 stored but could not read.
func TestStoredEmptySection(t *testing.T) {
	const hash = "ec52cc4da9a92294b071cb90e35d1bb0ee16da18305300bac5f068a586b3a1b0"
	stored, _ := os.ReadFile("testdata/stored-empty-section.json")
	for range 2 { // the second time as this release passes it on
		b, err := DecodeBundle("plan", stored)
		if err != nil || b.Hash != hash {
			t.Fatalf("got %+v and error %v, want hash %s", b, err, hash)
		}
		if _, err := DecodeBundle("plan", bytes.Replace(stored, []byte("contoso"), []byte("damaged"), 1)); err == nil {
			t.Error("got no error for a damaged plan")
		}
		stored, _ = b.Encode()
	}
}
