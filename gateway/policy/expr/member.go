package expr

import (
	"slices"
	"strconv"
	"strings"
)

// member is a row of a type's table. sig is written as in C#:
//
//	Length int                     a property
//	Contains(string value) bool    a method
//	static Empty string            a member of the type itself
//	new(char c, int count)         a constructor
//
// Parameters may be optional (int n = 0), the rest (params object[] x), take a
// local (out int x) or have two names (string a|b). null is refused for
// string!. These stand for types that depend on the call:
//
//	this     the receiver's own type, or the named one
//	E K V    the elements of the receiver in foreach, its keys and its values
//	T        the type argument, from <…> or from the argument
//	R S      the results of the first and the second lambda expression
//	Func<E,bool>, Func<E,int,bool>: a lambda expression, optionally with the position
//
// run gets the receiver, if there is one, the type argument of a generic
// method, and the arguments.
type member struct {
	sig string
	run function
}

// function implements a member.
type function func(f *frame, a []Value) Value

func (m member) static() bool {
	return strings.HasPrefix(m.sig, "static ") || strings.HasPrefix(m.sig, "new(")
}

func (m member) name() string {
	sig := strings.TrimPrefix(m.sig, "static ")
	return sig[:strings.IndexAny(sig, " (<")]
}

// method reports whether the member is called with brackets.
func (m member) method() bool { return strings.Contains(m.sig, "(") }

// membersOf lists the members of a value of type t, or of t itself.
func membersOf(t Type, static bool) []member {
	var out []member
	for t = t.plain(); ; t = t.parent() {
		if rows := classes()[t.kind()].members; rows != nil {
			out = append(out, slices.DeleteFunc(rows(), func(m member) bool { return m.static() != static })...)
		}
		if static || t == Any {
			return out
		}
	}
}

// named returns the rows with a name: the properties, or the members called
// with brackets.
func named(rows []member, name string, method bool) []member {
	return slices.DeleteFunc(rows, func(m member) bool { return m.method() != method || m.name() != name })
}

// memberNames lists the names of the members in membersOf.
func memberNames(t Type, static bool) []string {
	var names []string
	for _, m := range membersOf(t, static) {
		if name := m.name(); name != "new" {
			names = append(names, name)
		}
	}
	if static {
		for _, v := range enumValues(t.kind()) {
			names = append(names, v.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// signature is the parsed signature of a member.
type signature struct {
	member
	generic bool
	params  []param
	result  string
}

// param is a parameter of a method.
type param struct {
	names    []string
	typ      string
	def      string
	optional bool
	rest     bool
	out      bool
	strict   bool // null is refused
}

func (m member) signature() signature {
	s := signature{member: m, result: m.sig[strings.LastIndexByte(m.sig, ' ')+1:]}
	if m.name() == "new" {
		s.result = "this"
	}
	head, rest, _ := strings.Cut(m.sig, "(")
	s.generic = strings.HasSuffix(head, "<T>")
	if list := rest[:max(0, strings.LastIndexByte(rest, ')'))]; list != "" {
		for text := range strings.SplitSeq(list, ", ") {
			var p param
			text, p.rest = strings.CutPrefix(text, "params ")
			text, p.out = strings.CutPrefix(text, "out ")
			text, p.def, p.optional = strings.Cut(text, " = ")
			typ, name, _ := strings.Cut(text, " ")
			p.typ, p.strict = strings.CutSuffix(typ, "!")
			p.names = strings.Split(name, "|")
			s.params = append(s.params, p)
		}
	}
	return s
}

// returns is the result type of a lambda expression for p; "": p takes none.
func (p param) returns() string {
	if !strings.HasPrefix(p.typ, "Func<") {
		return ""
	}
	return p.typ[strings.LastIndexByte(p.typ, ',')+1 : len(p.typ)-1]
}

// literal is the default of an optional parameter of type t.
func (p param) literal(t Type) Value {
	if t == String && p.def != "null" {
		return Text(strings.Trim(p.def, `"`))
	}
	if n, err := strconv.ParseInt(p.def, 10, 64); err == nil && t.structs() {
		return Value{k: t.kind(), n: n}
	}
	return zero(t)
}

// binding has the types that a signature depends on.
type binding struct {
	this, arg Type
	results   [2]Type // of the lambda expressions
}

// typ returns a type of a signature.
func (b binding) typ(s string) Type {
	switch s {
	case "this":
		return b.this
	case "E":
		return b.this.each()
	case "K":
		return b.this.key()
	case "V":
		return b.this.elem()
	case "T":
		return b.arg
	case "R":
		return b.results[0]
	case "S":
		return b.results[1]
	}
	if t, ok := typeByName(s); ok {
		return t
	}
	if inner, ok := strings.CutSuffix(s, "?"); ok {
		return b.typ(inner).orNull()
	}
	if inner, ok := strings.CutSuffix(s, "[]"); ok {
		return arrayType(b.typ(inner))
	}
	name, args, _ := strings.Cut(strings.TrimSuffix(s, ">"), "<")
	t, _ := typeByName(name)
	if key, val, two := strings.Cut(args, ","); two {
		return pairOf(t.kind(), b.typ(key), b.typ(val))
	}
	return of(t.kind(), b.typ(args))
}

// bind turns a Go function into a function of the language.
func bind(fn any) function {
	switch fn := fn.(type) {
	case func(string) string:
		return func(f *frame, a []Value) Value { return f.made(fn(a[0].s)) }
	case func(float64) float64:
		return func(_ *frame, a []Value) Value { return double(fn(a[0].double())) }
	case func(rune) bool:
		return func(_ *frame, a []Value) Value { return boolean(fn(rune(a[0].n))) }
	}
	panic("a function of this type is not bound yet")
}

// fixed returns a function of the language that always returns v.
func fixed(v Value) function {
	return func(*frame, []Value) Value { return v }
}

// attempted makes T.TryParse out of T.Parse: if that fails it returns false and
// stores the default value in the out variable, the last argument.
func attempted(run function) function {
	return func(f *frame, a []Value) Value {
		last := len(a) - 1
		v := zero(Type(a[last].k))
		failed := f.attempt(func() { v = run(f, a[:last]) })
		f.locals[a[last].n] = v
		return boolean(failed == nil)
	}
}

// parsing are the methods Parse and TryParse of a type.
func parsing(k kind) []member {
	run := func(_ *frame, a []Value) Value { return parse(a[0].s, k) }
	text := "string s"
	if Type(k).numeric() || k == kBool {
		text = "string! String|s"
	}
	return []member{
		{"static Parse(" + text + ", IFormatProvider provider = null) this", run},
		{"static TryParse(string s, out this result) bool", attempted(run)},
		{"static TryParse(string s, IFormatProvider provider, out this result) bool", attempted(run)},
	}
}

func objectMembers() []member {
	equal := func(_ *frame, a []Value) Value { return boolean(a[0].same(a[1])) }
	return []member{
		{"ToString() string", func(f *frame, a []Value) Value {
			if t := a[0].token(); t != nil && t.k != kJValue {
				return f.json(t, true)
			}
			return f.made(a[0].String())
		}},
		{"Equals(object value) bool", equal},
		{"GetHashCode() int", func(_ *frame, a []Value) Value { // .NET does not specify the hash
			h := uint32(2166136261)
			for _, c := range []byte(a[0].String()) {
				h = (h ^ uint32(c)) * 16777619
			}
			return integer(int(int32(h)))
		}},
		{"static Equals(object objA, object objB) bool", equal},
		{"static ReferenceEquals(object objA, object objB) bool", equal},
	}
}
