package configs

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"meridian/healthprobe"
)

// rule holds the constraints in a field's rule tag. Both the decoder and the JSON
// Schema generator use them.
//
//	rule:"required,min=1,max=1000,items=8,length=255,enum=HTTP|HTTPS,later=QUIC,env,free,blank"
type rule struct {
	required bool
	min, max float64  // range of a number; -Inf and +Inf if unbounded
	items    int      // maximum number of entries in a list or mapping
	length   int      // maximum length of a string, in bytes
	enum     []string // allowed values; nil if any string is allowed
	later    []string // values that are recognized but not supported yet
	env      bool     // ${ENV} is expanded
	free     bool     // ${ has no special meaning
	blank    bool     // may be empty
}

// Defaults of a rule.
const (
	defaultItems  = 10_000
	defaultLength = 255
)

// parseRule parses a rule tag. An invalid tag is a programming error, so it panics. A
// test parses all tags.
func parseRule(tag string) rule {
	r := rule{min: math.Inf(-1), max: math.Inf(1), items: defaultItems, length: defaultLength}
	for part := range strings.SplitSeq(tag, ",") {
		word, arg, _ := strings.Cut(part, "=")
		r.set(word, arg)
	}
	return r
}

func (r *rule) set(word, arg string) {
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
		r.required = true
	case "min":
		r.min = number()
	case "max":
		r.max = number()
	case "items":
		r.items = int(number())
	case "length":
		r.length = int(number())
	case "enum":
		r.enum = strings.Split(arg, "|")
	case "probeProtocol":
		r.enum = healthprobe.ProtocolNames()
	case "later":
		r.later = strings.Split(arg, "|")
	case "env":
		r.env = true
	case "free":
		r.free = true
	case "blank":
		r.blank = true
	default:
		panic("unknown word in rule tag: " + word)
	}
}

// within reports whether a number is in range; infinity never is.
func (r rule) within(n float64) bool { return n >= r.min && n <= r.max && !math.IsInf(n, 0) }

// describeNumber describes the allowed numbers, as in "an integer between 1 and
// 1000". noun is "an integer" or "a number".
func (r rule) describeNumber(noun string) string {
	low, high := math.IsInf(r.min, -1), math.IsInf(r.max, 1)
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	switch {
	case low && high:
		return noun
	case high:
		return noun + " of at least " + number(r.min)
	case low:
		return noun + " of at most " + number(r.max)
	}
	return noun + " between " + number(r.min) + " and " + number(r.max)
}

// want describes the allowed values of a field of type t.
func (r rule) want(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if w, ok := reflect.New(t).Interface().(textual); ok {
		return w.want()
	}
	switch t.Kind() {
	case reflect.Int:
		return r.describeNumber("an integer")
	case reflect.Float64:
		return r.describeNumber("a number")
	case reflect.Bool:
		return "true or false"
	case reflect.Slice:
		return fmt.Sprintf("a list of at most %d entries", r.items)
	case reflect.Struct, reflect.Map:
		return "a mapping"
	}
	if r.enum != nil {
		return "one of " + strings.Join(r.enum, ", ")
	}
	return "a string"
}

// field is one key of a document type.
type field struct {
	name   string
	index  []int  // for FieldByIndex
	source string // the declaration, as Type.Field
	typ    reflect.Type
	rule   rule
}

// spec describes the keys of a document type, according to its tags.
type spec struct {
	fields []field
	later  []string // keys that are recognized but not supported yet
}

// specOf reads the tags of a document type. The later tag of a blank (_) field lists
// the keys that are not supported yet.
func specOf(t reflect.Type) *spec {
	s := &spec{}
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Name == "_" {
			s.later = strings.Split(f.Tag.Get("later"), ",")
			continue
		}
		if f.Anonymous {
			for _, inner := range specOf(f.Type).fields {
				inner.index = slices.Concat(f.Index, inner.index)
				s.fields = append(s.fields, inner)
			}
			continue
		}
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if name == "-" {
			name = f.Tag.Get("ignored")
		}
		s.fields = append(s.fields, field{
			name: name, index: f.Index, source: t.Name() + "." + f.Name, typ: f.Type, rule: parseRule(f.Tag.Get("rule")),
		})
	}
	return s
}

func (s *spec) field(name string) *field {
	i := slices.IndexFunc(s.fields, func(f field) bool { return f.name == name })
	if i < 0 {
		return nil
	}
	return &s.fields[i]
}

// names lists the keys in the order of the type.
func (s *spec) names() []string {
	out := make([]string, len(s.fields))
	for i, f := range s.fields {
		out[i] = f.name
	}
	return out
}
