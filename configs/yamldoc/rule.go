package yamldoc

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"meridian/healthprobe"
)

// Rule holds the constraints in a field's rule tag. Both the decoder and the JSON
// Schema generator use them.
//
//	rule:"required,min=1,max=1000,items=8,length=255,enum=HTTP|HTTPS,later=QUIC,env,free,blank,hidden"
type Rule struct {
	Required bool
	Min, Max float64  // range of a number; -Inf and +Inf if unbounded
	Items    int      // maximum number of entries in a list or mapping
	Length   int      // maximum length of a string, in bytes
	Enum     []string // allowed values; nil if any string is allowed
	later    []string // values that are recognized but not supported yet
	Env      bool     // ${ENV} is expanded
	Free     bool     // ${ has no special meaning
	Blank    bool     // may be empty
	Hidden   bool     // accepted, but not listed in the reference or in errors
}

// Defaults of a rule.
const (
	defaultItems  = 10_000
	defaultLength = 255
)

// parseRule parses a rule tag. An invalid tag is a programming error, so it panics. A
// test parses all tags.
func parseRule(tag string) Rule {
	r := Rule{Min: math.Inf(-1), Max: math.Inf(1), Items: defaultItems, Length: defaultLength}
	for part := range strings.SplitSeq(tag, ",") {
		word, arg, _ := strings.Cut(part, "=")
		r.set(word, arg)
	}
	return r
}

func (r *Rule) set(word, arg string) {
	number := func() float64 {
		n, err := strconv.ParseFloat(arg, 64)
		if err != nil {
			panic("number in rule tag: " + arg)
		}
		return n
	}
	switch word {
	case "":
	case "required":
		r.Required = true
	case "min":
		r.Min = number()
	case "max":
		r.Max = number()
	case "items":
		r.Items = int(number())
	case "length":
		r.Length = int(number())
	case "enum":
		r.Enum = strings.Split(arg, "|")
	case "probeProtocol":
		r.Enum = healthprobe.ProtocolNames()
	case "later":
		r.later = strings.Split(arg, "|")
	case "env":
		r.Env = true
	case "free":
		r.Free = true
	case "blank":
		r.Blank = true
	case "hidden":
		r.Hidden = true
	default:
		panic("unknown word in rule tag: " + word)
	}
}

// within reports whether a number is in range; infinity never is.
func (r Rule) within(n float64) bool { return n >= r.Min && n <= r.Max && !math.IsInf(n, 0) }

// DescribeNumber describes the allowed numbers, as in "an integer between 1 and
// 1000". noun is "an integer" or "a number".
func (r Rule) DescribeNumber(noun string) string {
	low, high := math.IsInf(r.Min, -1), math.IsInf(r.Max, 1)
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	switch {
	case low && high:
		return noun
	case high:
		return noun + " of at least " + number(r.Min)
	case low:
		return noun + " of at most " + number(r.Max)
	}
	return noun + " between " + number(r.Min) + " and " + number(r.Max)
}

// want describes the allowed values of a field of type t.
func (r Rule) want(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if w, ok := reflect.New(t).Interface().(Textual); ok {
		return w.want()
	}
	switch t.Kind() {
	case reflect.Int:
		return r.DescribeNumber("an integer")
	case reflect.Float64:
		return r.DescribeNumber("a number")
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return fmt.Sprintf("a list of at most %d entries", r.Items)
	case reflect.Struct, reflect.Map:
		return "a mapping"
	}
	if r.Enum != nil {
		return "one of " + strings.Join(r.Enum, ", ")
	}
	return "a string"
}

// Field is one key of a document type.
type Field struct {
	Name   string
	Index  []int  // for FieldByIndex
	Source string // the declaration, as Type.Field
	Type   reflect.Type
	Rule   Rule
}

// Spec describes the keys of a document type, according to its tags.
type Spec struct {
	Fields  []Field
	later   []string // keys that are recognized but not supported yet
	removed []string // keys that earlier releases had
}

// SpecOf reads the tags of a document type. The later tag of a blank (_) field lists
// the keys that are not supported yet, and its removed tag those that no longer exist.
func SpecOf(t reflect.Type) *Spec {
	s := &Spec{}
	for f := range t.Fields() {
		if f.Name == "_" {
			s.later = strings.Split(f.Tag.Get("later"), ",")
			s.removed = strings.Split(f.Tag.Get("removed"), ",")
			continue
		}
		if f.Anonymous {
			for _, inner := range SpecOf(f.Type).Fields {
				inner.Index = slices.Concat(f.Index, inner.Index)
				s.Fields = append(s.Fields, inner)
			}
			continue
		}
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "-" {
			name = f.Tag.Get("ignored")
		}
		s.Fields = append(s.Fields, Field{
			Name: name, Index: f.Index, Source: t.Name() + "." + f.Name, Type: f.Type, Rule: parseRule(f.Tag.Get("rule")),
		})
	}
	return s
}

func (s *Spec) Field(name string) *Field {
	i := slices.IndexFunc(s.Fields, func(f Field) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return &s.Fields[i]
}

// names lists the keys in the order of the type.
func (s *Spec) names() []string {
	var out []string
	for _, f := range s.Fields {
		if !f.Rule.Hidden {
			out = append(out, f.Name)
		}
	}
	return out
}
