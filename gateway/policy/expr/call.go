package expr

import (
	"cmp"
	"slices"
	"strings"
)

func (n *callNode) compile(c *compiler) typed {
	m, ok := n.fn.(*memberNode)
	if !ok {
		if name, isName := n.fn.(*nameNode); isName {
			return c.problem(n.fn.at(), "unknown function %s", name.name)
		}
		return c.problem(n.fn.at(), "this expression cannot be called")
	}
	c.noteRegionCall(m, n.args)
	x := m.x.compile(c)
	switch {
	case x.bad():
		return x
	case x.namespace != "":
		return c.problem(m.at(), "the type or namespace %s.%s is not allowed", x.namespace, m.name)
	case x.t.is(kArray) && m.name != "Copy":
		return c.arrayCall(n, m)
	}
	each := x.t.iterElem()
	if x.t.is(kRegex) {
		each = Type(kMatch)
	}
	args, ok := c.arguments(n.args, each)
	if !ok {
		return bad()
	}
	return c.invoke(m, x, args)
}

// invoke compiles x.name(args).
func (c *compiler) invoke(m *memberNode, x typed, args []compiledArg) typed {
	var targ *Type
	if len(m.args) > 0 {
		t, ok := c.resolve(m.args[0])
		if !ok {
			return bad()
		}
		targ = &t
	}
	rows := membersNamed(membersOf(x.t, x.static), m.name, true)
	if !x.static && !x.t.iterElem().is(kBad) {
		rows = append(rows, membersNamed(sequenceMembers(), m.name, true)...)
	}
	if len(rows) == 0 {
		return c.noMember(m, x, args)
	}
	best, ok := c.resolveOverload(rows, args, x.t, targ)
	switch {
	case !ok:
		return c.mismatch(m, m.name, x.t, rows, args)
	case (m.name == "Sum" || m.name == "Average") && !best.results[0].numeric():
		return c.problem(m.at(), "%s requires numbers, not %s", m.name, best.results[0])
	}
	if slices.Contains([]string{"GetValueOrDefault", "ContainsKey", "TryGetValue"}, m.name) && len(best.args) > 0 {
		c.paths.lookup(m.x, m, x.t, best.args[0])
	}
	c.checkLiterals(m.at(), best)
	call := c.emit(best, x, 1)
	if m.name == "DeserializeObject" || call.t.json() {
		c.reads.Add(UncaughtJSON)
	}
	return call
}

// arrayCall compiles a static method of Array by rewriting it to the equivalent LINQ call. For
// example, Array.Exists(array, test) becomes array.Any(test).
func (c *compiler) arrayCall(n *callNode, m *memberNode) typed {
	as := map[string]string{"Exists": "Any", "Find": "FirstOrDefault", "TrueForAll": "All"}
	switch {
	case as[m.name] == "":
		return c.problem(m.at(), "Array has no member %s; supported members are Copy, Exists, Find, TrueForAll", m.name)
	case len(n.args) != 2:
		return c.problem(m.at(), "Array.%s takes an array and a lambda expression", m.name)
	}
	return (&callNode{n.position, &memberNode{position: m.position, x: n.args[0].x, name: as[m.name]}, n.args[1:]}).compile(c)
}

// checkLiterals warns about literal arguments that would always fail, such as invalid regular
// expressions and JSON paths. It also precompiles valid regular expressions.
func (c *compiler) checkLiterals(pos int, ch overload) {
	for i, p := range ch.params {
		x := ch.args[i]
		if !x.isConst || x.v.k != kString {
			continue
		}
		failed := catchError(func() {
			switch p.names[0] {
			case "pattern":
				ch.args[i] = c.literalPattern(x, ch)
			case "path":
				readPath(x.v.s)
			}
		})
		if failed != nil {
			c.warnings = append(c.warnings, Problem{pos, "requests that reach this expression fail with 500: " + failed.Message})
		}
	}
}

func (n *memberNode) compile(c *compiler) typed {
	x := n.x.compile(c)
	switch {
	case x.bad():
		return x
	case x.namespace != "":
		return c.typeOrNamespace(n, x.namespace+"."+n.name, "the type or namespace %s is not allowed; supported types are %s")
	case x.static:
		for _, v := range enumValues(x.t.kind()) {
			if v.name == n.name {
				return constant(x.t, Value{k: x.t.kind(), n: v.n})
			}
		}
	case x.t&nullable != 0 && n.name == "HasValue":
		return x.then(Bool, func(_ *frame, v Value) Value { return boolean(v.k != kNull) })
	case x.t&nullable != 0 && n.name == "Value":
		return x.then(x.t.nonNullable(), func(_ *frame, v Value) Value {
			if v.k == kNull {
				panic(fail(Invalid, "Nullable object must have a value."))
			}
			return v
		})
	default:
		c.noteDereference(n, x.t)
		c.noteMember(n, x.t)
		if dottedName(n.x) == "context.Response" {
			x = orEmptyResponse(x)
		}
	}
	rows := membersNamed(membersOf(x.t, x.static), n.name, false)
	if len(rows) == 0 {
		return c.noMember(n, x, nil)
	}
	return c.emit(overload{signature: rows[0].signature(), this: x.t.nonNullable()}, x, 0)
}

// noMember reports an unknown member and lists the valid ones.
func (c *compiler) noMember(n *memberNode, x typed, args []compiledArg) typed {
	names, t := memberNames(x.t, x.static), x.t
	switch {
	case len(membersNamed(membersOf(t, x.static), n.name, true)) > 0:
		return c.problem(n.at(), "%s.%s is a method; add parentheses to call it", t, n.name)
	case len(membersNamed(membersOf(t, x.static), n.name, false)) > 0:
		return c.problem(n.at(), "%s.%s is not a method; remove the parentheses", t, n.name)
	case t.is(kRecord):
		return c.problem(n.at(), "an anonymous object (new {…}) can only be written as JSON; to read %s, store it in a separate variable", n.name)
	case slices.ContainsFunc(args, func(a compiledArg) bool { return a.fn != nil }):
		names = nil
		for _, m := range sequenceMembers() {
			if strings.Contains(m.sig, "(Func<") {
				names = append(names, m.name())
			}
		}
		slices.Sort(names)
		return c.problem(n.at(), "%s has no method %s that takes a lambda expression; the methods that do are %s",
			t, n.name, strings.Join(slices.Compact(names), ", "))
	case len(names) == 0:
		return c.problem(n.at(), "%s has no member %s", t, n.name)
	case t == Any && !x.static:
		return c.problem(n.at(), "object has no member %s: cast it first, as in ((string)x).%s", n.name, n.name)
	}
	return c.problem(n.at(), "%s has no member %s; supported members are %s", t, n.name, strings.Join(names, ", "))
}

func (n *newNode) compile(c *compiler) typed {
	switch {
	case n.record:
		return c.newRecord(n)
	case n.array:
		return c.newArray(n)
	}
	t, known := c.resolve(n.typ)
	args, ok := c.arguments(n.args, Type(kBad))
	if !ok || !known {
		return bad()
	}
	rows := membersNamed(membersOf(t, true), "new", true)
	if len(rows) == 0 {
		return c.problem(n.at(), "new %s is not allowed", t)
	}
	best, ok := c.resolveOverload(rows, args, t, nil)
	if !ok {
		return c.mismatch(n, "new", t, rows, args)
	}
	c.checkLiterals(n.at(), best)
	x := c.emit(best, typed{static: true}, 1)
	if n.values == nil {
		return x
	}
	return c.initialised(n, x)
}

// newRecord compiles an anonymous object, such as new {a = 1, x.b}. Its members are stored in a
// dict, so that the object can be converted to JSON or to text.
func (c *compiler) newRecord(n *newNode) typed {
	names, parts := make([]Value, 0, len(n.values)), make([]code, 0, len(n.values))
	for _, in := range n.values {
		name := in.name
		switch x := in.x.(type) {
		case *memberNode:
			name = cmp.Or(name, x.name)
		case *nameNode:
			name = cmp.Or(name, x.name)
		}
		if name == "" || in.key != nil {
			return c.problem(in.x.at(), "a member of new {…} needs a name: write name = value")
		}
		x := c.value(in.x)
		if x.bad() {
			return x
		}
		names, parts = append(names, Text(name)), append(parts, x.run)
	}
	return typed{t: Type(kRecord), run: func(f *frame) Value {
		f.step(len(parts))
		d := &dict{}
		for i, part := range parts {
			d.set(names[i], part(f))
		}
		return object(kRecord, d)
	}}
}

// newArray compiles new T[] {…}, new[] {…} and new T[n]. An omitted type is inferred from the first
// non-null element.
func (c *compiler) newArray(n *newNode) typed {
	elem, known := Type(kNull), n.typ.name != ""
	if known {
		ref := n.typ
		ref.rank--
		if elem, known = c.resolve(ref); !known {
			return bad()
		}
	}
	if n.size != nil {
		return c.emptyArray(n, elem)
	}
	var list []typed
	for _, in := range n.values {
		x := c.value(in.x)
		if x.bad() {
			return bad()
		}
		if elem.is(kNull) {
			elem = x.t
		}
		list = append(list, x)
	}
	if elem.is(kNull) {
		elem = Any
	}
	parts := make([]code, 0, len(list))
	for i, x := range list {
		y, ok := c.implicit(x, elem)
		if !ok {
			return c.problem(n.values[i].x.at(), "cannot convert %s to %s", x.t, elem)
		}
		parts = append(parts, y.run)
	}
	return typed{t: arrayType(elem), run: arrayLiteral(elem, parts)}
}

func (c *compiler) emptyArray(n *newNode, elem Type) typed {
	size := c.value(n.size)
	if size.t != Int {
		return c.problem(n.size.at(), "the size of an array must be an int, not %s", size.t)
	}
	return size.then(arrayType(elem), func(f *frame, v Value) Value {
		if v.n < 0 {
			panic(arithmeticOverflow())
		}
		f.step(v.int())
		return arrayOf(elem, slices.Repeat([]Value{zero(elem)}, v.int()))
	})
}

// initialised compiles a constructor call with a collection initializer, new T(…) {…}. x creates
// the collection. Each element in the braces becomes a call to Add or an assignment of the form
// x[key] = value.
func (c *compiler) initialised(n *newNode, x typed) typed {
	hole := &holeNode{position: n.position, t: x.t, slot: c.slot()}
	var steps []code
	for _, in := range n.values {
		at := position(in.x.at())
		if in.name != "" {
			return c.problem(in.x.at(), "%s has no property %s that can be set here", x.t, in.name)
		}
		add := &callNode{at, &memberNode{position: at, x: hole, name: "Add"}, []argument{{position: at, x: in.x}}}
		step := node(add)
		if in.key != nil {
			key := argument{position: position(in.key.at()), x: in.key}
			add.args = slices.Insert(add.args, 0, key)
			if x.t.is(kDict) || x.t.is(kJObject) {
				step = &assignNode{at, "=", &indexNode{at, hole, []argument{key}}, in.x}
			}
		}
		y := step.compile(c)
		if y.bad() {
			return bad()
		}
		steps = append(steps, y.run)
	}
	return x.then(x.t, func(f *frame, v Value) Value {
		for _, step := range steps {
			f.locals[hole.slot] = v
			step(f)
		}
		return v
	})
}
