package expr

import (
	"fmt"
	"slices"
)

// code is a compiled expression. Where .NET would throw an exception, it panics with an *Error. The
// panic is recovered by Program, by a try statement, or by a method such as TryParse.
type code func(f *frame) Value

// typed is a compiled expression and its static type.
type typed struct {
	t         Type
	run       code
	static    bool   // the expression names the type t
	namespace string // the expression names a namespace
	isConst   bool   // the expression is a constant with the value v
	v         Value
	joins     []code // the operands of a string concatenation
}

func bad() typed { return typed{t: Type(kBad)} }

func (x typed) bad() bool { return x.t.is(kBad) }

// constant returns an expression that always evaluates to v.
func constant(t Type, v Value) typed {
	return typed{t: t, isConst: true, v: v, run: func(*frame) Value { return v }}
}

// then returns an expression of type t that evaluates x and passes the result to do.
func (x typed) then(t Type, do func(f *frame, v Value) Value) typed {
	run := x.run
	return typed{t: t, run: func(f *frame) Value { return do(f, run(f)) }}
}

// as returns x with type t.
func (x typed) as(t Type) typed {
	x.t = t
	return x
}

// compiler type-checks a syntax tree and turns it into closures. It continues after errors. An
// invalid expression gets the type kBad, which suppresses follow-on errors.
type compiler struct {
	src      string
	want     Type
	shared   Shared
	problems []Problem
	warnings []Problem
	prefix   string
	regions  []Literal
	absent   nullUsage
	paths    contextPaths
	reads    Reads
	locals   []local // innermost last
	slots    int
	loops    int // number of enclosing loops
	switches int
	returns  *returnType // result type of the current block
}

// local is a variable of a block.
type local struct {
	name string
	t    Type
	slot int
	done bool   // the variable is out of scope
	path string // path that the variable was initialized from, such as "context.Request", if any
}

// maxProblems is the maximum number of errors reported for one expression.
const maxProblems = 20

func (c *compiler) problem(pos int, format string, args ...any) typed {
	if len(c.problems) < maxProblems {
		c.problems = append(c.problems, Problem{pos, fmt.Sprintf(format, args...)})
	}
	return bad()
}

// source compiles the whole source and converts its result to the required
// type. A syntax error ends it with a panic, which Compile recovers.
func (c *compiler) source(block bool) typed {
	if len(c.src) > maxSource {
		failAt(0, "the expression is %d bytes long; the maximum is %d", len(c.src), maxSource)
	}
	p := newParser(tokenize(c.src), 0)
	if block {
		list := p.statements()
		p.end()
		return c.convertResult(0, c.body(0, list))
	}
	tree := p.expression()
	p.end()
	c.prefix = constantPrefix(tree)
	return c.convertResult(tree.at(), c.value(tree))
}

// value compiles a node that must yield a value, as opposed to naming a type or a namespace.
func (c *compiler) value(n node) typed {
	x := n.compile(c)
	switch {
	case x.bad():
		return bad()
	case x.namespace != "":
		return c.problem(n.at(), "%s is a namespace; expected a value", x.namespace)
	case x.static:
		return c.problem(n.at(), "%s is a type; expected a value", x.t)
	}
	return x
}

// convertResult converts the result to c.want. If the static type is not specific enough, the check
// happens at run time.
func (c *compiler) convertResult(pos int, x typed) typed {
	want := c.want
	if x.bad() || want == Any {
		return x
	}
	if x.t.is(kVoid) {
		return c.problem(pos, "the expression has no value; expected %s", want)
	}
	if want == String {
		return x // any value can be converted to text
	}
	if y, ok := c.implicit(x, want); ok {
		return y
	}
	if x.t.is(kAny) || x.t.nonNullable() == want {
		return x.unboxed(want)
	}
	return c.problem(pos, "cannot convert %s to %s", x.t, want)
}

// slot allocates storage for a local variable and returns its index in frame.locals.
func (c *compiler) slot() int {
	c.slots++
	return c.slots - 1
}

// declare adds a local variable to the current scope and returns its slot.
func (c *compiler) declare(pos int, name string, t Type) int {
	if _, ok := c.find(name); ok || name == "context" {
		c.problem(pos, "a local variable named %s is already defined in this scope", name)
	}
	c.locals = append(c.locals, local{name: name, t: t, slot: c.slot()})
	return c.slots - 1
}

// setLocalType sets the type of the local in a slot.
func (c *compiler) setLocalType(slot int, t Type) {
	for i, l := range c.locals {
		if l.slot == slot {
			c.locals[i].t = t
		}
	}
}

func (c *compiler) find(name string) (local, bool) {
	for _, l := range slices.Backward(c.locals) {
		if l.name == name && !l.done {
			return l, true
		}
	}
	return local{}, false
}

// closeScope ends the scope that began when there were n locals.
func (c *compiler) closeScope(n int) {
	for i := n; i < len(c.locals); i++ {
		c.locals[i].done = true
	}
}

// resolve returns the type of a type name.
func (c *compiler) resolve(ref typeRef) (Type, bool) {
	t, ok := ref.resolve()
	if !ok {
		c.unknownType(ref, "the type %s is not allowed; supported types are %s")
	}
	return t, ok
}

// unknownType reports an unsupported type and suggests alternatives.
func (c *compiler) unknownType(ref typeRef, format string) typed {
	if use := typeAlternative(lastName(ref.name)); use != "" {
		return c.problem(ref.at(), "%s is not supported: %s", ref, use)
	}
	return c.problem(ref.at(), format, ref, typeNames())
}

func (n *literalNode) compile(*compiler) typed { return constant(Type(n.v.k), n.v) }

func (n *nameNode) compile(c *compiler) typed {
	if l, ok := c.find(n.name); ok {
		if l.path != "" {
			c.paths[n] = l.path
		}
		return readLocal(l.t, l.slot)
	}
	if n.name == "context" {
		c.paths[n] = n.name
		return typed{t: Type(kContext), run: func(f *frame) Value { return object(kContext, f.x) }}
	}
	return c.typeOrNamespace(n, n.name, "the name %s does not exist here; you can use context and the types %s")
}

// readLocal returns an expression that reads a local variable.
func readLocal(t Type, slot int) typed {
	return typed{t: t, run: func(f *frame) Value { return f.locals[slot] }}
}

func (c *compiler) typeOrNamespace(n node, name, otherwise string) typed {
	ref := typeRef{position: position(n.at()), name: name}
	if t, ok := ref.resolve(); ok {
		return typed{t: t, static: true}
	}
	if isNamespace(name) {
		return typed{namespace: name}
	}
	return c.unknownType(ref, otherwise)
}

func (n *holeNode) compile(*compiler) typed { return readLocal(n.t, n.slot) }

func (n *guardNode) compile(c *compiler) typed {
	x := c.value(n.x)
	if x.bad() {
		return x
	}
	if x.t.isValueType() {
		return c.problem(n.at(), "operator ?. cannot be applied to %s, which is never null", x.t)
	}
	slot := c.slot()
	n.hole.t, n.hole.slot = x.t.nonNullable(), slot
	c.paths.extend(n.x, n.hole, "")
	rest := n.rest.compile(c)
	c.paths.extend(n.rest, n, "")
	if rest.bad() {
		return rest
	}
	return x.then(rest.t.orNull(), func(f *frame, v Value) Value {
		if v.k == kNull {
			return v
		}
		f.locals[slot] = v
		return rest.run(f)
	})
}

// lambda is a compiled lambda expression. Its parameters live in the enclosing frame, so it cannot
// outlive the call that it is passed to.
type lambda struct {
	slot  int
	index int // position of the optional index parameter in frame.locals, or -1
	t     Type
	body  code
}

// lambda compiles a lambda expression that is applied to the elements of a collection. Its first
// parameter is the element, and its optional second parameter is the element's index. The argument
// each is the element type.
func (c *compiler) lambda(n *lambdaNode, each Type) *lambda {
	if len(n.params) == 0 || len(n.params) > 2 {
		c.problem(n.at(), "expected a lambda expression with one parameter")
		return &lambda{t: Type(kBad)}
	}
	scope := len(c.locals)
	l := &lambda{slot: c.declare(n.at(), n.params[0], each), index: -1}
	if len(n.params) > 1 {
		l.index = c.declare(n.at(), n.params[1], Int)
	}
	var body typed
	if n.body != nil {
		body = c.value(n.body)
	} else {
		body = c.body(n.at(), n.block)
	}
	c.closeScope(scope)
	l.t, l.body = body.t, body.run
	return l
}

func (n *lambdaNode) compile(c *compiler) typed {
	return c.problem(n.at(), "a lambda expression can only be used as an argument")
}

// apply calls the lambda fn with an element and its index. If fn is null, it returns the element.
func (f *frame) apply(fn, it Value, i int) Value {
	l, ok := fn.o.(*lambda)
	if !ok {
		return it
	}
	f.step(1)
	f.locals[l.slot] = it
	if l.index >= 0 {
		f.locals[l.index] = integer(i)
	}
	return l.body(f)
}
