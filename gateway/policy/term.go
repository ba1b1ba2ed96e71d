package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"meridian/gateway/policy/expr"
)

// attr is one entry in an element's table of attributes.
type attr struct {
	name     string
	required bool
	code     bool     // an expression is allowed
	client   bool     // the value distinguishes clients: callers without a subscription are distinguished by address
	want     want     // type of the value
	min, max int      // of a number
	choices  []string // of a choice

	refers ReferenceKind // set if the value names something that documents share
}

// want is the type of an attribute's value.
type want uint8

const (
	wantText want = iota
	wantName      // non-empty text
	wantBool
	wantNumber
	wantChoice
)

// check returns what is wrong with a literal; "" if it is valid.
func (a attr) check(value string) string {
	switch a.want {
	case wantName:
		if strings.TrimSpace(value) == "" {
			return "must not be empty"
		}
	case wantBool:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return fmt.Sprintf("is %q; it must be true or false%s", value, a.orCode())
		}
	case wantNumber:
		if _, ok := a.number(value); !ok {
			return fmt.Sprintf("is %q; it must be an integer between %d and %d%s", value, a.min, a.max, a.orCode())
		}
	case wantChoice:
		if !slices.Contains(a.choices, value) {
			return fmt.Sprintf("is %q; it must be %s%s", value, joined(a.choices, " or "), a.orCode())
		}
	}
	return ""
}

// number parses a whole number within the attribute's range.
func (a attr) number(value string) (n int, ok bool) {
	n, err := strconv.Atoi(strings.TrimSpace(value))
	return n, err == nil && n >= a.min && n <= a.max
}

func (a attr) orCode() string {
	if a.code {
		return ", or an expression"
	}
	return ""
}

// list joins names for a message: a, b and c.
func list(names []string) string { return joined(names, " and ") }

func joined(names []string, last string) string {
	n := len(names)
	if n < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:n-1], ", ") + last + names[n-1]
}

// term is a compiled value: a literal or an expression.
type term struct {
	attr    attr
	src     *source
	at      int
	literal string
	program *expr.Program
	code    string // of program
	hidden  bool   // it contains a secret named value
	lacks   bool   // it reads members of a part of context that is null
}

// terms are an element's attributes by name; nil if an attribute is missing.
type terms map[string]*term

// ended is the panic value that aborts an element when one of its values cannot be
// evaluated.
type ended struct{ err error }

// performed runs an element or a part of it, and returns the error if a value
// cannot be evaluated.
func performed(do func() error) (err error) {
	defer func() {
		switch e := recover().(type) {
		case nil:
		case ended:
			err = e.err
		default:
			panic(e)
		}
	}()
	return do()
}

// must ends the running element if there is an error.
func must(err error) {
	if err != nil {
		panic(ended{err})
	}
}

// text returns the value as text, or "" if t is nil.
func (t *term) text(r *run) string {
	if t == nil || t.program == nil {
		return t.constant()
	}
	value, err := t.program.Text(&r.x.Context)
	must(err)
	if r.x.Trace != nil {
		t.saw(r, value)
	}
	return value
}

// body returns the value as a body that is reserved in the request's memory account.
func (t *term) body(r *run) ([]byte, error) {
	if t.program == nil {
		if err := r.x.Reserve(len(t.literal)); err != nil {
			return nil, err
		}
		return []byte(t.literal), nil
	}
	data, err := t.program.Body(&r.x.Context)
	if err == nil && r.x.Trace != nil {
		t.saw(r, string(data))
	}
	return data, err
}

// unseen returns the text without recording it in the trace.
func (t *term) unseen(r *run) string {
	watched := r.x.Trace
	r.x.Trace = nil
	defer func() { r.x.Trace = watched }()
	return t.text(r)
}

// saw records the value for the next note. A value computed from a secret is
// masked, and is itself a secret for later expressions.
func (t *term) saw(r *run, value string) {
	if t.program != nil && t.secret(r) {
		r.hidden.made(value)
		value = mask
	}
	r.saw(t.attr.name, value)
}

// secret reports whether the value was computed from a secret.
func (t *term) secret(r *run) bool {
	if t.program == nil {
		return r.hidden.veil(t.literal) != t.literal
	}
	return t.hidden || r.hidden.mentions(t.code)
}

// isTrue returns a boolean; fallback if t is nil.
func (t *term) isTrue(r *run, fallback bool) bool {
	if t == nil {
		return fallback
	}
	if t.program == nil {
		return strings.EqualFold(t.literal, "true")
	}
	value, err := t.program.Bool(&r.x.Context)
	must(err)
	if r.x.Trace != nil {
		r.saw(t.attr.name, strconv.FormatBool(value))
	}
	return value
}

// number returns a whole number; fallback if t is nil.
func (t *term) number(r *run, fallback int) int {
	if t == nil {
		return fallback
	}
	value := t.text(r)
	n, ok := t.attr.number(value)
	if !ok {
		must(t.invalid(value))
	}
	return n
}

// choice returns one of the attribute's choices; fallback if t is nil.
func (t *term) choice(r *run, fallback string) string {
	if t == nil {
		return fallback
	}
	value := t.text(r)
	if !slices.Contains(t.attr.choices, value) {
		must(t.invalid(value))
	}
	return value
}

// name returns the text and fails if it is empty.
func (t *term) name(r *run) string {
	value := t.text(r)
	if strings.TrimSpace(value) == "" {
		must(t.invalid(value))
	}
	return value
}

// invalid returns the error for a value that the attribute does not allow.
func (t *term) invalid(value string) error {
	why := cmp.Or(t.attr.check(value), fmt.Sprintf("is %q", value))
	return &valueError{fmt.Sprintf("%s %s", t.attr.name, why)}
}

// valueError is the error for a value that an element cannot use.
type valueError struct{ message string }

func (e *valueError) Error() string { return e.message }

// constant returns the literal; "" for nil and for expressions.
func (t *term) constant() string {
	if t == nil || t.program != nil {
		return ""
	}
	return t.literal
}
