package expr

import (
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
)

// member is a property, method or constructor. sig is its C#-like signature:
//
//	Length int                     a property
//	Contains(string value) bool    a method
//	static Empty string            a static member
//	new(char c, int count)         a constructor
//
// A parameter can be optional (int n = 0), variadic (params object[] x) or an output
// (out int x), and can have two names (string a|b). A type ending in ! rejects null.
// The following placeholders stand for types that depend on the call:
//
//	this     the type that has the member
//	E K V    the element, key and value types of the receiver
//	T        the type argument, from <…> or from the argument
//	R S      the results of the first and the second lambda expression
//	Func<E,bool>, Func<E,int,bool>: a lambda expression, optionally with an index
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

// method reports whether the member is a method or constructor, as opposed to a property.
func (m member) method() bool { return strings.Contains(m.sig, "(") }

// membersOf returns the instance members of t, including inherited ones, or its static members.
func membersOf(t Type, static bool) []member {
	var out []member
	for t = t.nonNullable(); ; t = t.parent() {
		switch c := classes()[t.kind()]; {
		case c.members != nil:
			out = append(out, slices.DeleteFunc(c.members(), func(m member) bool { return m.static() != static })...)
		case c.hash != nil && static:
			out = hashConstructors(t.kind(), c.hash)
		}
		if static || t == Any {
			return out
		}
	}
}

// membersNamed filters rows in place by name. It keeps methods if method is true, and properties
// otherwise.
func membersNamed(rows []member, name string, method bool) []member {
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
	variadic bool
	out      bool
	notNull  bool // a null argument throws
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
			text, p.variadic = strings.CutPrefix(text, "params ")
			text, p.out = strings.CutPrefix(text, "out ")
			text, p.def, p.optional = strings.Cut(text, " = ")
			typ, name, _ := strings.Cut(text, " ")
			p.typ, p.notNull = strings.CutSuffix(typ, "!")
			p.names = strings.Split(name, "|")
			s.params = append(s.params, p)
		}
	}
	return s
}

// lambdaResult returns the result type of a Func parameter, or "" for other parameters.
func (p param) lambdaResult() string {
	if !strings.HasPrefix(p.typ, "Func<") {
		return ""
	}
	return p.typ[strings.LastIndexByte(p.typ, ',')+1 : len(p.typ)-1]
}

// defaultValue is the default of an optional parameter of type t.
func (p param) defaultValue(t Type) Value {
	if t == String && p.def != "null" {
		return Text(strings.Trim(p.def, `"`))
	}
	if n, err := strconv.ParseInt(p.def, 10, 64); err == nil && t.isValueType() {
		return Value{k: t.kind(), n: n}
	}
	return zero(t)
}

// binding holds the concrete types for the placeholders in a signature.
type binding struct {
	this, arg Type
	results   [2]Type // result types of the lambda arguments (R and S)
}

// typ resolves a type name from a signature.
func (b binding) typ(s string) Type {
	switch s {
	case "this":
		return b.this
	case "E":
		return b.this.iterElem()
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
	return genericOf(t.kind(), b.typ(args))
}

// bind adapts a simple Go function to implement a member.
func bind(fn any) function {
	switch fn := fn.(type) {
	case func(string) string:
		return func(f *frame, a []Value) Value { return f.newString(fn(a[0].s)) }
	case func(float64) float64:
		return func(_ *frame, a []Value) Value { return double(fn(a[0].double())) }
	case func(rune) bool:
		return func(_ *frame, a []Value) Value { return boolean(fn(rune(a[0].n))) }
	}
	panic("a function of this type is not bound yet")
}

// fixed implements a member that always returns v.
func fixed(v Value) function {
	return func(*frame, []Value) Value { return v }
}

// tryVariant turns a throwing method such as Parse into one such as TryParse. The new method
// returns whether it succeeded, and stores the result in its final out argument. On failure, it
// stores the type's default value.
func tryVariant(run function) function {
	return func(f *frame, a []Value) Value {
		last := len(a) - 1
		v := zero(Type(a[last].k))
		failed := f.try(func() { v = run(f, a[:last]) })
		f.locals[a[last].n] = v
		return boolean(failed == nil)
	}
}

// parseMembers returns the Parse and TryParse methods of a type.
func parseMembers(k kind) []member {
	run := func(_ *frame, a []Value) Value { return parse(a[0].s, k) }
	text := "string s"
	if Type(k).numeric() || k == kBool {
		text = "string! String|s"
	}
	return []member{
		{"static Parse(" + text + ", IFormatProvider provider = null) this", run},
		{"static TryParse(string s, out this result) bool", tryVariant(run)},
		{"static TryParse(string s, IFormatProvider provider, out this result) bool", tryVariant(run)},
	}
}

func objectMembers() []member {
	equal := func(_ *frame, a []Value) Value { return boolean(a[0].same(a[1])) }
	return []member{
		{"ToString() string", func(f *frame, a []Value) Value {
			if t := a[0].token(); t != nil && t.k != kJValue {
				return f.json(t, true)
			}
			return f.newString(a[0].String())
		}},
		{"Equals(object value) bool", equal},
		{"GetHashCode() int", func(_ *frame, a []Value) Value { // .NET does not specify the hash
			h := fnv.New32a()
			h.Write([]byte(a[0].String()))
			return integer(int(int32(h.Sum32())))
		}},
		{"static Equals(object objA, object objB) bool", equal},
		{"static ReferenceEquals(object objA, object objB) bool", equal},
	}
}
