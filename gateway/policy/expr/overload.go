package expr

import (
	"slices"
	"strings"
)

type compiledArg struct {
	argument
	typed
	fn *lambda // set if the argument is a lambda expression
}

// String returns the argument's type for error messages.
func (a compiledArg) String() string {
	switch {
	case a.out && a.t.is(kBad):
		return "out"
	case a.out:
		return "out " + a.t.String()
	case a.fn != nil:
		return "Func<" + a.fn.t.String() + ">"
	}
	return a.t.String()
}

// arguments compiles the arguments of a call. The parameter named each is the element type of the
// receiver. It becomes the parameter type of any lambda expression among the arguments.
func (c *compiler) arguments(list []argument, each Type) ([]compiledArg, bool) {
	all, ok := make([]compiledArg, 0, len(list)), true
	for _, a := range list {
		x := compiledArg{argument: a}
		if n, is := a.x.(*lambdaNode); is && !each.is(kBad) {
			x.fn = c.lambda(n, each)
			ok = ok && !x.fn.t.is(kBad)
		} else if a.out {
			x.typed = c.outArgument(a)
		} else {
			x.typed = c.value(a.x)
			ok = ok && !x.bad()
		}
		all = append(all, x)
	}
	return all, ok
}

// outArgument compiles a C# out argument. The result holds the variable's index in frame.locals. If
// the argument declares a new variable, its type is filled in once the overload is known.
func (c *compiler) outArgument(a argument) typed {
	name := a.x.(*nameNode).name
	l, ok := c.find(name)
	if !ok {
		l = local{t: Type(kBad), slot: c.declare(a.at(), name, Type(kBad))}
	}
	return constant(l.t, Value{n: int64(l.slot)})
}

// overload is a signature matched with the arguments of a call.
type overload struct {
	signature
	binding
	args []typed // converted arguments in parameter order; params arguments form one array
	cost int
}

// resolveOverload finds the overload that fits the arguments best. targ is the type
// argument, nil if there is none.
func (c *compiler) resolveOverload(rows []member, args []compiledArg, this Type, targ *Type) (overload, bool) {
	best, found := overload{}, false
	for _, row := range rows {
		sig := row.signature()
		inferred := slices.ContainsFunc(sig.params, func(p param) bool { return p.typ == "T" })
		if sig.generic == (targ == nil) && !(sig.generic && inferred) {
			continue
		}
		fit, ok := c.fit(sig, args, this.nonNullable(), targ)
		if ok && (!found || fit.cost < best.cost) {
			best, found = fit, true
		}
	}
	return best, found
}

// fit converts the arguments to the parameters of sig.
func (c *compiler) fit(sig signature, args []compiledArg, this Type, targ *Type) (overload, bool) {
	out := overload{signature: sig, binding: bindTypes(sig, args, this, targ)}
	used := 0
	for i, p := range sig.params {
		if p.variadic {
			rest, ok := c.packVariadic(out.typ(p.typ).elem(), args[min(i, len(args)):])
			out.args, out.cost = append(out.args, rest), out.cost+30
			return out, ok
		}
		a, given := findArgument(args, i, p)
		x, cost, ok := constant(Any, null()), 1, p.optional
		if given {
			used++
			x, cost, ok = c.convertArgument(a, p, out.binding)
		} else if p.lambdaResult() == "" {
			t := out.typ(p.typ)
			x = constant(t, p.defaultValue(t))
		}
		if !ok {
			return out, false
		}
		out.args, out.cost = append(out.args, x), out.cost+cost
	}
	return out, used == len(args)
}

// bindTypes infers the types of a signature's placeholders from the call.
func bindTypes(sig signature, args []compiledArg, this Type, targ *Type) binding {
	b := binding{this: this, arg: Any, results: [2]Type{this.iterElem(), this.iterElem()}}
	lambdas := 0
	for i, p := range sig.params {
		a, ok := findArgument(args, i, p)
		switch {
		case ok && a.fn != nil && lambdas < len(b.results):
			b.results[lambdas] = a.fn.t
			if strings.HasSuffix(p.typ, "IEnumerable<R>>") {
				b.results[lambdas] = a.fn.t.iterElem()
			}
			lambdas++
		case ok && p.typ == "T" && !a.t.is(kNull):
			b.arg = a.t
		}
	}
	if targ != nil {
		b.arg = *targ
	}
	return b
}

// findArgument finds the argument for the i-th parameter, by position or by name.
func findArgument(args []compiledArg, i int, p param) (compiledArg, bool) {
	if i < len(args) && args[i].name == "" {
		return args[i], true
	}
	at := slices.IndexFunc(args, func(a compiledArg) bool { return a.name != "" && slices.Contains(p.names, a.name) })
	if at < 0 {
		return compiledArg{}, false
	}
	return args[at], true
}

// convertArgument converts an argument to its parameter's type. It also returns a cost for ranking
// overloads, which is lower for closer types.
func (c *compiler) convertArgument(a compiledArg, p param, b binding) (typed, int, bool) {
	if a.fn != nil || p.lambdaResult() != "" {
		return a.fn.asArgument(p, b)
	}
	t := b.typ(p.typ)
	if a.out || p.out {
		return constant(t, Value{k: t.kind(), n: a.v.n}), 0, a.out == p.out && (a.t == t || a.t.is(kBad))
	}
	x, ok := c.implicit(a.typed, t)
	switch {
	case a.t == t:
		return x, 0, ok
	case t.is(kAny):
		return x, 20, ok
	case a.t.is(kChar) && t.numeric():
		return x, 40, ok
	case t.numeric() && a.t.numeric():
		return x, 1 + int(t.kind()), ok // prefer int to long, and long to double
	}
	return x, 1, ok
}

// asArgument checks the lambda against parameter p and returns it as a value.
func (l *lambda) asArgument(p param, b binding) (typed, int, bool) {
	if l == nil || p.lambdaResult() == "" || l.index >= 0 && !strings.Contains(p.typ, ",int,") {
		return bad(), 0, false
	}
	result := b.typ(p.lambdaResult())
	fits := l.t.nonNullable() == result.nonNullable() || result.is(kSeq) && !l.t.iterElem().is(kBad)
	return constant(Type(kLambda), object(kLambda, l)), 0, fits
}

// packVariadic collects the trailing arguments of a variadic method into an array. A single
// argument that is already such an array is passed unchanged.
func (c *compiler) packVariadic(elem Type, args []compiledArg) (typed, bool) {
	if len(args) == 1 && args[0].t.elem() == elem && args[0].t != String && !args[0].t.json() {
		return args[0].typed, true
	}
	var parts []code
	for _, a := range args {
		x, ok := c.implicit(a.typed, elem)
		if !ok || a.name != "" || a.out || a.fn != nil {
			return bad(), false
		}
		parts = append(parts, x.run)
	}
	return typed{t: Type(kObjects), run: arrayLiteral(elem, parts)}, true
}

// arrayLiteral returns code that evaluates parts into a new array.
func arrayLiteral(elem Type, parts []code) code {
	return func(f *frame) Value {
		items := make([]Value, len(parts))
		for i, part := range parts {
			items[i] = part(f)
		}
		return arrayOf(elem, items)
	}
}

// mismatch reports why no overload fits.
func (c *compiler) mismatch(n node, name string, t Type, rows []member, args []compiledArg) typed {
	params := rows[0].signature().params
	if last := params[max(0, len(params)-1):]; len(last) > 0 && last[0].out {
		at := slices.IndexFunc(args, func(a compiledArg) bool { return a.out })
		gives := binding{this: t.nonNullable()}.typ(last[0].typ)
		switch {
		case at < 0:
			return c.problem(n.at(), "%s takes an out variable", name)
		case args[at].t != gives && !args[at].t.is(kBad):
			return c.problem(args[at].at(), "%s outputs %s, but %s is of type %s", name, gives, dottedName(args[at].x), args[at].t)
		}
	}
	var got, want []string
	params = rows[len(rows)-1].signature().params
	for i, a := range args {
		if a.fn != nil && i < len(params) && (params[i].lambdaResult() == "bool" || params[i].lambdaResult() == "string") {
			return c.problem(a.at(), "the lambda expression is of type %s; expected %s", a.fn.t, params[i].lambdaResult())
		}
		got = append(got, a.String())
	}
	for _, row := range rows {
		want = append(want, strings.ReplaceAll(strings.TrimPrefix(row.sig, "static "), "!", ""))
	}
	return c.problem(n.at(), "no overload of %s.%s takes (%s); supported overloads are %s", t, name, strings.Join(got, ", "), strings.Join(want, "; "))
}

// emit compiles a method call or property access on x. Each execution counts the given number of
// steps toward maxSteps. Arguments are passed on the frame's stack to avoid allocations.
func (c *compiler) emit(ch overload, x typed, steps int) typed {
	var parts []code
	if !x.static {
		parts = append(parts, x.run)
	}
	if ch.generic {
		parts = append(parts, constant(Type(kType), Value{k: kType, n: int64(ch.arg)}).run)
	}
	for i, x := range ch.args {
		if ch.params[i].out {
			c.setLocalType(x.v.int(), x.t)
		}
		parts = append(parts, x.run)
	}
	result, instance, first := ch.typ(ch.result), !x.static, len(parts)-len(ch.params)
	var strict []int // parameters that must not be null
	for i, p := range ch.params {
		if p.notNull {
			strict = append(strict, i)
		}
	}
	return typed{t: result, run: func(f *frame) Value {
		if steps > 0 {
			f.step(steps)
		}
		start := len(f.stack)
		for _, part := range parts {
			v := part(f)
			f.stack = append(f.stack, v)
		}
		a := f.stack[start:len(f.stack):len(f.stack)]
		if instance && a[0].k == kNull {
			panic(nullError())
		}
		for _, i := range strict {
			if a[first+i].k == kNull {
				panic(nullArgument(ch.params[i].names[0]))
			}
		}
		f.chargeScan(a...)
		v := ch.run(f, a)
		f.stack = f.stack[:start]
		if v.k == kNull && result.isValueType() {
			return zero(result)
		}
		return v
	}}
}
