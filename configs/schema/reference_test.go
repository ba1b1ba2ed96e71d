package schema

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/configs/yamldoc"
)

// TestReferenceIsCurrent checks the tables of docs/reference/configuration.md, which are
// generated from the document types and their comments.
func TestReferenceIsCurrent(t *testing.T) {
	const name = "../../docs/reference/configuration.md"
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	for mark, doc := range map[string]reflect.Type{"node": reflect.TypeFor[nodefile.NodeDocument](), "service": reflect.TypeFor[configs.ServiceDocument]()} {
		begin, end := "<!-- "+mark+" keys, made by go generate ./configs -->\n", "<!-- end of "+mark+" keys -->\n"
		before, rest, ok := strings.Cut(text, begin)
		_, after, closed := strings.Cut(rest, end)
		if !ok || !closed {
			t.Fatalf("%s: got no marks %q and %q", name, begin, end)
		}
		m := &referenceMaker{comments: typeComments(t)}
		m.collect(doc, "")
		text = before + begin + m.String() + "\n" + end + after
	}
	if f := flag.Lookup("update"); f != nil && f.Value.String() == "true" {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(text, string(data)); diff != "" {
		t.Errorf("%s is out of date; run go generate ./configs (-want +got):\n%s", name, diff)
	}
}

// referenceMaker writes one table per document type, under all places where a
// document has it.
type referenceMaker struct {
	comments map[string]string
	sections []*referenceSection
}

// referenceSection is a document type with the places where it stands, such as
// profiles[].endpoints[]; the document itself has none.
type referenceSection struct {
	typ    reflect.Type
	places []string
}

// collect finds the document types at a place and below it.
func (m *referenceMaker) collect(t reflect.Type, at string) {
	if i := slices.IndexFunc(m.sections, func(s *referenceSection) bool { return s.typ == t }); i >= 0 {
		m.sections[i].places = append(m.sections[i].places, at)
		return
	}
	s := &referenceSection{typ: t}
	if at != "" {
		s.places = []string{at}
	}
	m.sections = append(m.sections, s)
	for _, f := range yamldoc.SpecOf(t).Fields {
		inner, where := f.Type, strings.TrimPrefix(at+"."+f.Name, ".")
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice || inner.Kind() == reflect.Map {
			where += map[reflect.Kind]string{reflect.Slice: "[]", reflect.Map: ".<name>"}[inner.Kind()]
			inner = inner.Elem()
		}
		if _, single := reflect.New(inner).Interface().(yamldoc.Textual); inner.Kind() == reflect.Struct && !single {
			m.collect(inner, where)
		}
	}
}

func (m *referenceMaker) String() string {
	var b strings.Builder
	for _, s := range m.sections {
		if len(s.places) > 0 {
			fmt.Fprintf(&b, "\n#### `%s`\n", strings.Join(s.places, "`, `"))
		}
		b.WriteString("\n| Key | Type | Default | Description |\n|---|---|---|---|\n")
		for _, f := range yamldoc.SpecOf(s.typ).Fields {
			if f.Type == reflect.TypeFor[yamldoc.Ignored]() {
				continue // the page says so once
			}
			if f.Rule.Hidden {
				continue
			}
			meaning, standard, _ := strings.Cut(m.comments[f.Source], "Default: ")
			standard = cell(strings.TrimSuffix(standard, "."))
			if f.Rule.Required {
				standard = "**required**"
			}
			fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", f.Name, referenceValue(f), standard, cell(meaning))
		}
	}
	return b.String()
}

// cell escapes text for a Markdown table cell.
func cell(s string) string {
	return strings.NewReplacer("|", `\|`, "*", `\*`).Replace(strings.TrimSpace(s))
}

// referenceValue describes the type of a key.
func referenceValue(f yamldoc.Field) string {
	t, r := f.Type, f.Rule
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	value := "string"
	switch reflect.New(t).Interface().(type) {
	case *yamldoc.Toggle:
		return "`Enabled`, `Disabled`"
	case *yamldoc.Duration:
		return "duration"
	case *yamldoc.DurationOrOff:
		return "duration, or `off`"
	case *yamldoc.ZoneTime:
		return "seconds, or a duration such as `1h30m`"
	case *yamldoc.Size:
		return "bytes, or a size such as `10MiB`"
	case *yamldoc.Percent:
		return "percentage, such as `50%`"
	}
	switch t.Kind() {
	case reflect.Int:
		value = r.DescribeNumber("integer")
	case reflect.Float64:
		value = r.DescribeNumber("number")
	case reflect.Bool:
		value = "boolean"
	case reflect.Slice:
		value = fmt.Sprintf("list of up to %d", r.Items)
	case reflect.Struct, reflect.Map:
		value = "mapping"
	}
	if r.Enum != nil {
		value = strings.Replace(value+": ", "string: ", "", 1) + "`" + strings.Join(r.Enum, "`, `") + "`"
	}
	if r.Env {
		value += "; expands `${ENV}`"
	}
	return value
}
