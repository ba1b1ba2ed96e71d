package schema

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"meridian/configs/yamldoc"
)

// schemaMaker makes a JSON Schema of a document type, from the rules the
// decoder reads and the comments of the source.
type schemaMaker struct {
	comments map[string]string // "Type" and "Type.Field"
	defs     map[string]any
}

type object = map[string]any

// makeSchema returns the schema of a document type as indented JSON.
func makeSchema(t *testing.T, title string, doc reflect.Type) string {
	t.Helper()
	m := &schemaMaker{comments: typeComments(t), defs: object{}}
	m.define(doc)
	root := object{
		"$schema": "https://json-schema.org/draft/2020-12/schema",
		"title":   title,
		"$ref":    "#/$defs/" + doc.Name(),
		"$defs":   m.defs,
	}
	data, err := json.MarshalIndent(root, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return string(data) + "\n"
}

// typeComments reads the comments of the document types.
func typeComments(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	names, err := filepath.Glob("../*document.go")
	if err != nil || len(names) == 0 {
		t.Fatalf("sources: got %v, %v", names, err)
	}
	for _, name := range append(names, "../nodefile/document.go", "../nodefile/bgp.go", "../nodefile/logs.go") {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			if gen, ok := decl.(*ast.GenDecl); ok && gen.Tok == token.TYPE {
				typeComment(out, gen)
			}
		}
	}
	return out
}

func typeComment(out map[string]string, gen *ast.GenDecl) {
	for _, s := range gen.Specs {
		ts := s.(*ast.TypeSpec)
		st, ok := ts.Type.(*ast.StructType)
		if !ok || !slices.ContainsFunc(st.Fields.List, func(f *ast.Field) bool { return f.Tag != nil || f.Names == nil }) {
			continue // it is not part of a file
		}
		out[ts.Name.Name] = oneLine(gen.Doc.Text())
		for _, f := range st.Fields.List {
			for _, ident := range f.Names { // an embedded type has none
				out[ts.Name.Name+"."+ident.Name] = oneLine(f.Doc.Text())
			}
		}
	}
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

// define adds a struct type to the definitions.
func (m *schemaMaker) define(t reflect.Type) {
	if m.defs[t.Name()] != nil {
		return
	}
	properties, required := object{}, []string{}
	def := object{"type": "object", "additionalProperties": false, "properties": properties, "description": m.comments[t.Name()]}
	m.defs[t.Name()] = def
	for _, f := range yamldoc.SpecOf(t).Fields {
		s := m.schema(f.Type, f.Rule)
		if text := m.comments[f.Source]; text != "" {
			s["description"] = text
		}
		if f.Rule.Env {
			s["$comment"] = "${NAME} and ${NAME:-default} are expanded"
		}
		properties[f.Name] = s
		if f.Rule.Required {
			required = append(required, f.Name)
		}
	}
	if len(required) > 0 {
		def["required"] = required
	}
}

// schema returns the schema of one field.
func (m *schemaMaker) schema(t reflect.Type, r yamldoc.Rule) object {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch reflect.New(t).Interface().(type) {
	case *yamldoc.Toggle:
		return object{"enum": []any{"Enabled", "Disabled", true, false}}
	case *yamldoc.Duration:
		return object{"type": "string", "pattern": `^(0|([0-9]+(\.[0-9]*)?(ns|us|µs|ms|s|m|h))+|P([0-9.]+W)?([0-9.]+D)?(T([0-9.]+H)?([0-9.]+M)?([0-9.]+S)?)?)$`}
	case *yamldoc.DurationOrOff:
		return object{"anyOf": []any{m.schema(reflect.TypeFor[yamldoc.Duration](), r), object{"type": "string", "enum": []any{"off"}}}}
	case *yamldoc.ZoneTime:
		return object{"anyOf": []any{object{"type": "integer", "minimum": 0}, object{"type": "string", "pattern": `^([0-9]+[smhdwSMHDW]?)+$`}}}
	case *yamldoc.Size:
		withUnit := object{"type": "string", "pattern": `^[0-9.]+ ?([kKmMgGtT]i?)?[bB]?$`}
		return object{"anyOf": []any{object{"type": "integer", "minimum": 0}, withUnit}}
	case *yamldoc.Percent:
		return object{"type": "string", "pattern": `^([1-9][0-9]?|100)%$`}
	case *yamldoc.Ignored:
		return object{"description": "Ignored."}
	}
	switch t.Kind() {
	case reflect.Struct:
		m.define(t)
		ref := object{"$ref": "#/$defs/" + t.Name()}
		if short, ok := reflect.New(t).Interface().(yamldoc.Shorthand); ok {
			return object{"anyOf": []any{text(yamldoc.SpecOf(t).Field(short.ShortFor()).Rule), ref}}
		}
		return ref
	case reflect.Slice:
		return object{"type": "array", "maxItems": r.Items, "items": m.schema(t.Elem(), yamldoc.Rule{
			Min: r.Min, Max: r.Max, Length: r.Length, Enum: r.Enum, Blank: r.Blank, Env: r.Env,
		})}
	case reflect.Map:
		return object{"type": "object", "maxProperties": r.Items, "additionalProperties": m.schema(t.Elem(), r)}
	case reflect.Bool:
		return object{"enum": []any{true, false, "true", "false"}}
	case reflect.Int:
		return number("integer", `^(0|-?[1-9][0-9]*)$`, r)
	case reflect.Float64:
		return number("number", `^-?[0-9.]+([eE][-+]?[0-9]+)?$`, r)
	}
	return text(r)
}

// number allows numbers that arrive as strings.
func number(kind, pattern string, r yamldoc.Rule) object {
	n := object{"type": kind}
	if !math.IsInf(r.Min, -1) {
		n["minimum"] = r.Min
	}
	if !math.IsInf(r.Max, 1) {
		n["maximum"] = r.Max
	}
	return object{"anyOf": []any{n, object{"type": "string", "pattern": pattern}}}
}

func text(r yamldoc.Rule) object {
	if r.Enum != nil {
		return object{"enum": r.Enum}
	}
	s := object{"type": "string", "maxLength": r.Length}
	if !r.Blank {
		s["minLength"] = 1
	}
	if !r.Env && !r.Free {
		s["not"] = object{"pattern": `\$\{`}
	}
	return s
}
