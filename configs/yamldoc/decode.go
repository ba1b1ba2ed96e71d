package yamldoc

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"meridian/internal/text/escape"
)

// decoder fills a document struct from a YAML tree and reports every value that
// violates its field's rule.
type decoder struct {
	r     *Report
	env   func(string) (string, bool)
	specs map[reflect.Type]*Spec
}

// Decode fills doc, a pointer to a document struct, from the tree at root.
func Decode(root *Value, doc any, r *Report, env func(string) (string, bool)) {
	d := &decoder{r: r, env: env, specs: map[reflect.Type]*Spec{}}
	d.table(root, reflect.ValueOf(doc).Elem(), nil)
}

// value fills v from n.
func (d *decoder) value(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if n.Part.reused() {
		v.Set(n.Part.decoded)
		return
	}
	problems := d.r.Count()
	d.convert(n, v, rule, p)
	if n.Part != nil {
		n.Part.hasProblems = d.r.Count() > problems
	}
}

func (d *decoder) convert(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if text, ok := v.Addr().Interface().(Textual); ok {
		d.textual(n, text, rule, p)
		return
	}
	if n.Tag == "!!null" {
		d.blank(rule.want(v.Type()), rule, p)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		d.value(n, v.Elem(), rule, p)
	case reflect.Struct:
		d.table(n, v, p)
	case reflect.Slice:
		d.list(n, v, rule, p)
	case reflect.Map:
		d.freeMapping(n, v, rule, p)
	default:
		d.scalar(n, v, rule, p)
	}
}

// blank reports a key or a list entry without a value.
func (d *decoder) blank(allowed string, rule *Rule, p *Path) {
	switch {
	case p != nil && p.Name == "":
		allowed += ", or remove the entry"
	case !rule.Required:
		allowed += ", or remove the key"
	}
	d.r.Fail(p, "has no value; set it to %s", allowed)
}

// expectShape reports whether n has the shape want, and reports an error if it does
// not.
func (d *decoder) expectShape(n *Value, want shape, description string, p *Path) bool {
	if n.Shape == want {
		return true
	}
	if n.Shape == scalar {
		d.r.Fail(p, "%s: must be %s", Quote(n.Text), description)
	} else {
		d.r.Fail(p, "is %s, but must be %s", n.Shape, description)
	}
	return false
}

func (d *decoder) textual(n *Value, text Textual, rule *Rule, p *Path) {
	if _, ignored := text.(*Ignored); ignored || !d.expectShape(n, scalar, text.want(), p) {
		return
	}
	if n.Tag == "!!null" || n.Text == "" {
		d.blank(text.want(), rule, p)
		return
	}
	if !text.set(n.Text) {
		d.r.Fail(p, "%s: must be %s", Quote(n.Text), text.want())
	}
}

func (d *decoder) table(n *Value, v reflect.Value, p *Path) {
	s := d.spec(v.Type())
	if short, ok := v.Addr().Interface().(Shorthand); ok && n.Shape == scalar {
		f := s.Field(short.ShortFor())
		if v.FieldByIndex(f.Index).Kind() == reflect.Slice {
			n, p = &Value{Shape: List, Pos: n.Pos, Items: []*Value{n}}, p.Key(short.ShortFor())
		}
		d.value(n, v.FieldByIndex(f.Index), &f.Rule, p)
		return
	}
	if !d.expectShape(n, table, "a mapping", p) {
		return
	}
	for i, k := range n.keys {
		f := s.Field(k.name)
		if f == nil {
			d.unknownKey(k, s, p)
			continue
		}
		d.value(n.Items[i], v.FieldByIndex(f.Index), &f.Rule, p.Key(k.name))
	}
	d.required(n, s, p)
}

// spec returns the cached spec of a document type.
func (d *decoder) spec(t reflect.Type) *Spec {
	s := d.specs[t]
	if s == nil {
		s = SpecOf(t)
		d.specs[t] = s
	}
	return s
}

func (d *decoder) required(n *Value, s *Spec, p *Path) {
	for i := range s.Fields {
		f := &s.Fields[i]
		if f.Rule.Required && n.Lookup(f.Name) == nil {
			d.r.Fail(p.Key(f.Name), "is required and must be %s", f.Rule.want(f.Type))
		}
	}
}

func (d *decoder) list(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if !d.expectShape(n, List, "a list", p) {
		return
	}
	if len(n.Items) > rule.Items {
		d.r.Fail(p, "has %d entries; the limit is %d", len(n.Items), rule.Items)
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Items), len(n.Items)))
	for i, item := range n.Items {
		d.value(item, v.Index(i), rule, p.Item(i))
	}
}

// Shorthand is implemented by document types that may be written as a single scalar
// instead of a mapping.
type Shorthand interface {
	ShortFor() string // the key that the scalar sets
}

// freeMapping fills a Go map from a mapping with arbitrary keys.
func (d *decoder) freeMapping(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if !d.expectShape(n, table, "a mapping", p) {
		return
	}
	if len(n.keys) > rule.Items {
		d.r.Fail(p, "has %d entries; the limit is %d", len(n.keys), rule.Items)
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for i, k := range n.keys {
		item := reflect.New(v.Type().Elem()).Elem()
		d.value(n.Items[i], item, rule, p.Key(k.name))
		v.SetMapIndex(reflect.ValueOf(k.name), item)
	}
}

func (d *decoder) scalar(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if n.Shape != scalar {
		d.expectShape(n, scalar, rule.want(v.Type()), p)
		return
	}
	var ok bool
	switch v.Kind() {
	case reflect.String:
		d.text(n, v, rule, p)
		return
	case reflect.Bool:
		yes := strings.EqualFold(n.Text, "true")
		ok = yes || strings.EqualFold(n.Text, "false")
		v.SetBool(yes)
	case reflect.Int:
		text := n.Text
		if whole, fraction, pointed := strings.Cut(text, "."); pointed && fraction != "" && strings.Trim(fraction, "0") == "" {
			text = whole // 1.0 is a whole number, as in JSON Schema
		}
		whole, isWhole := ParseWhole(text)
		if ok = isWhole && rule.within(float64(whole)); ok {
			v.SetInt(int64(whole))
		}
	case reflect.Float64:
		number, err := strconv.ParseFloat(n.Text, 64)
		if ok = err == nil && rule.within(number); ok {
			v.SetFloat(number)
		}
	default:
		panic("document field of kind " + v.Kind().String())
	}
	if !ok {
		d.r.Fail(p, "%s: must be %s", Quote(n.Text), rule.want(v.Type()))
	}
}

// text fills a string. Environment variables are expanded if the field allows
// it.
func (d *decoder) text(n *Value, v reflect.Value, rule *Rule, p *Path) {
	if n.Tag != "!!str" {
		if rule.Enum != nil && !slices.Contains(rule.Enum, n.Text) { // quotes would not make it valid
			d.r.Fail(p, "%s: must be %s", n.Text, rule.want(v.Type()))
		} else {
			d.r.Fail(p, "%s must be a string; put it in quotes", n.Text)
		}
		return
	}
	text := n.Text
	if !rule.Free && strings.Contains(text, "${") {
		if !rule.Env || d.env == nil {
			d.r.Fail(p, "%s refers to an environment variable, but variables are not expanded in this key; write the value directly", Quote(text))
			return
		}
		var err error
		if text, err = expand(text, d.env); !d.r.Check(p, err) {
			return
		}
	}
	switch {
	case strings.TrimSpace(text) == "" && !rule.Blank:
		d.r.Fail(p, "has no value; set it to %s", rule.want(v.Type()))
	case len(text) > rule.Length:
		d.r.Fail(p, "is %d characters long; the limit is %d", len(text), rule.Length)
	case rule.Enum != nil:
		d.enum(text, v, rule, p)
	default:
		v.SetString(text)
	}
}

// enum fills a string that must be one of rule.enum. The comparison ignores case, as in
// Azure.
func (d *decoder) enum(text string, v reflect.Value, rule *Rule, p *Path) {
	for _, word := range rule.Enum {
		if strings.EqualFold(word, text) {
			v.SetString(word)
			return
		}
	}
	if slices.Contains(rule.later, text) {
		d.r.Fail(p, "%s is not supported in this version; use one of %s", Quote(text), strings.Join(rule.Enum, ", "))
		return
	}
	if similar := Closest(text, rule.Enum); similar != "" {
		d.r.Fail(p, "unknown value %s; did you mean %q?", Quote(text), similar)
		return
	}
	d.r.Fail(p, "unknown value %s; must be one of %s", Quote(text), strings.Join(rule.Enum, ", "))
}

// unknownKey reports a key that the document type does not have.
func (d *decoder) unknownKey(k key, s *Spec, p *Path) {
	if slices.Contains(s.removed, k.name) {
		d.r.failAt(k.pos, p.Key(k.name), "this key was removed and can be deleted; see CHANGELOG.md for what changes")
		return
	}
	if slices.Contains(s.later, k.name) {
		d.r.failAt(k.pos, p.Key(k.name), "this key is not supported in this version; supported keys are %s", strings.Join(s.names(), ", "))
		return
	}
	unknown := "unknown key"
	if escape.Needed(k.name) {
		unknown += " " + escape.Quote(k.name)
	}
	if similar := Closest(k.name, s.names()); similar != "" {
		d.r.failAt(k.pos, p.Key(k.name), "%s; did you mean %q?", unknown, similar)
		return
	}
	d.r.failAt(k.pos, p.Key(k.name), "%s; supported keys are %s", unknown, strings.Join(s.names(), ", "))
}

// expand replaces ${NAME} and ${NAME:-default} with values from env. As in a shell, the
// default is used if the variable is unset or empty. An unset variable without a
// default is an error.
func expand(text string, env func(string) (string, bool)) (string, error) {
	var b strings.Builder
	for {
		before, rest, found := strings.Cut(text, "${")
		b.WriteString(before)
		if !found {
			return b.String(), nil
		}
		inside, after, closed := strings.Cut(rest, "}")
		if !closed {
			return "", fmt.Errorf("${%s has no closing brace", rest)
		}
		name, fallback, hasFallback := strings.Cut(inside, ":-")
		if !regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`).MatchString(name) {
			return "", fmt.Errorf("${%s} is not a valid variable reference; use ${NAME} or ${NAME:-default}", inside)
		}
		value, ok := env(name)
		switch {
		case hasFallback && value == "":
			b.WriteString(fallback)
		case !ok:
			return "", fmt.Errorf("environment variable %s is not set; set it, or give a default with ${%s:-value}", name, name)
		default:
			b.WriteString(value)
		}
		text = after
	}
}
