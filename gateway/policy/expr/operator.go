package expr

import (
	"cmp"
	"math"
	"strings"
)

func (n *binaryNode) compile(c *compiler) typed {
	x, y := c.value(n.x), c.value(n.y)
	if x.bad() || y.bad() {
		return bad()
	}
	var out typed
	var ok bool
	switch n.op {
	case "&&", "||":
		out, ok = logical(n.op == "||", x, y)
	case "??":
		if x.t.isValueType() {
			return c.problem(n.at(), "operator ?? cannot be applied to %s, which is never null", x.t)
		}
		out, ok = c.coalesced(x, y)
	case "==", "!=":
		c.noteRegion(n.x, n.y, false)
		c.noteNullCheck(x.t, y.t)
		c.noteNullCheck(y.t, x.t)
		c.paths.remove(n.x, x.t)
		c.paths.remove(n.y, y.t)
		out, ok = equality(n.op == "==", x, y)
	case "<", ">", "<=", ">=":
		out, ok = comparison(n.op, x, y)
	default:
		out, ok = arithmetic(n.op, x, y)
	}
	if !ok {
		return c.problem(n.at(), "operator %s cannot be applied to %s and %s", n.op, x.t, y.t)
	}
	return out
}

// binaryExpr returns code of type t that applies do to the values of x and y.
func binaryExpr(t Type, x, y typed, do func(a, b Value) Value) typed {
	left, right := x.run, y.run
	return typed{t: t, run: func(f *frame) Value {
		a := left(f)
		return do(a, right(f))
	}}
}

// logical compiles x || y or x && y. stop is the value of x that short-circuits the operator, which
// is true for || and false for &&.
func logical(stop bool, x, y typed) (typed, bool) {
	left, right := x.run, y.run
	return typed{t: Bool, run: func(f *frame) Value {
		switch {
		case f.x.static != nil:
			return f.staticLogical(stop, left, right)
		case left(f).bool() == stop: // null is treated as false
			return boolean(stop)
		}
		return right(f)
	}}, x.t.nonNullable() == Bool && y.t.nonNullable() == Bool
}

// coalesced compiles x ?? y.
func (c *compiler) coalesced(x, y typed) (typed, bool) {
	t := x.t.nonNullable()
	right, ok := c.implicit(y, t)
	if !ok || y.t.is(kNull) || x.t.is(kNull) {
		t = x.t
		right, ok = c.implicit(y, t)
	}
	if !ok || x.t.is(kNull) {
		t, right = y.t, y
		x, ok = c.implicit(x, t)
	}
	return x.then(t, func(f *frame, v Value) Value {
		if v.k != kNull {
			return v
		}
		return right.run(f)
	}), ok
}

// concatenated compiles a string concatenation. Chains such as a + b + c are flattened to avoid
// intermediate strings.
func concatenated(x, y typed) typed {
	var parts []code
	for _, one := range []typed{x, y} {
		if len(one.joins) > 0 {
			parts = append(parts, one.joins...)
		} else {
			parts = append(parts, one.run)
		}
	}
	return joined(parts)
}

func joined(parts []code) typed {
	return typed{t: String, joins: parts, run: func(f *frame) Value {
		var space [8]string
		texts := space[:0]
		for _, part := range parts {
			s := part(f).String()
			f.chargeBytes(len(s))
			texts = append(texts, s)
		}
		return Text(strings.Join(texts, ""))
	}}
}

func (n *condNode) compile(c *compiler) typed {
	cond, yes, no := c.value(n.cond), c.value(n.yes), c.value(n.no)
	if cond.bad() || yes.bad() || no.bad() {
		return bad()
	}
	if cond.t.nonNullable() != Bool {
		return c.problem(n.at(), "the condition before ? must be a bool, not %s", cond.t)
	}
	a, b, ok := c.unify(yes, no)
	if !ok {
		return c.problem(n.at(), "the branches of ?: have the incompatible types %s and %s", yes.t, no.t)
	}
	return cond.then(a.t, func(f *frame, v Value) Value {
		if v.bool() {
			return a.run(f)
		}
		return b.run(f)
	})
}

// unify converts x and y to a common type.
func (c *compiler) unify(x, y typed) (a, b typed, ok bool) {
	if b, ok = c.implicit(y, x.t); ok {
		return x, b, true
	}
	if a, ok = c.implicit(x, y.t); ok {
		return a, y, true
	}
	// If one operand is null and the other has the value type T, the result is Nullable<T>.
	t := max(x.t, y.t) | nullable
	return x.as(t), y.as(t), x.t.is(kNull) && y.t.isValueType() || y.t.is(kNull) && x.t.isValueType()
}

// operation computes one operator on two values of a known kind.
type operation func(a, b Value) Value

func arithmetic(op string, x, y typed) (typed, bool) {
	if op == "+" && (x.t == String || y.t == String) {
		return concatenated(x, y), !x.t.is(kVoid) && !y.t.is(kVoid)
	}
	t, do := operationOf(op, x.t.nonNullable(), y.t.nonNullable())
	if t.enumeration() && x.isConst && y.isConst {
		return constant(t, do(x.v, y.v)), true
	}
	return binaryExpr(t|(x.t|y.t)&nullable, x, y, func(a, b Value) Value {
		if a.k == kNull || b.k == kNull {
			return null()
		}
		return do(a, b)
	}), do != nil
}

// operationOf returns the result type and implementation of "a op b". The operation is nil if C#
// does not define it.
func operationOf(op string, a, b Type) (Type, operation) {
	switch {
	case a == Bool && b == Bool:
		return Bool, boolOperation(op)
	case a.temporal():
		return timeOperation(op, a, b)
	case a.numeric() && b.numeric():
		return numberOperation(op, a, b)
	case op == "|" && a == b && a.enumeration():
		return a, func(x, y Value) Value { return Value{k: x.k, n: x.n | y.n} }
	}
	return Any, nil
}

func boolOperation(op string) operation {
	return map[string]operation{
		"&": func(a, b Value) Value { return boolean(a.n&b.n != 0) },
		"|": func(a, b Value) Value { return boolean(a.n|b.n != 0) },
		"^": func(a, b Value) Value { return boolean(a.n != b.n) },
	}[op]
}

// numberOperation promotes the operands to the wider of their types, and at least to int.
func numberOperation(op string, a, b Type) (Type, operation) {
	switch {
	case op == "<<" || op == ">>":
		return shift(op, a, b)
	case a.is(kDouble) || b.is(kDouble):
		return Double, doubleOperation(op)
	case a.is(kLong) || b.is(kLong):
		return Long, integerOperation(op, kLong)
	}
	return Int, integerOperation(op, kInt)
}

func doubleOperation(op string) operation {
	do := map[string]func(a, b float64) float64{
		"+": func(a, b float64) float64 { return a + b },
		"-": func(a, b float64) float64 { return a - b },
		"*": func(a, b float64) float64 { return a * b },
		"/": func(a, b float64) float64 { return a / b },
		"%": math.Mod,
	}[op]
	if do == nil {
		return nil
	}
	return func(a, b Value) Value { return double(do(a.double(), b.double())) }
}

func integerOperation(op string, k kind) operation {
	do := map[string]func(a, b int64) int64{
		"+": func(a, b int64) int64 { return a + b },
		"-": func(a, b int64) int64 { return a - b },
		"*": func(a, b int64) int64 { return a * b },
		"&": func(a, b int64) int64 { return a & b },
		"|": func(a, b int64) int64 { return a | b },
		"^": func(a, b int64) int64 { return a ^ b },
		"/": func(a, b int64) int64 { return a / checkDivisor(a, b, k) },
		"%": func(a, b int64) int64 { return a % checkDivisor(a, b, k) },
	}[op]
	if do == nil {
		return nil
	}
	return func(a, b Value) Value { return wrapped(k, do(a.n, b.n)) }
}

// checkDivisor returns b, and throws if a/b would divide by zero or overflow.
func checkDivisor(a, b int64, k kind) int64 {
	if b == 0 {
		panic(fail(DivideByZero, "Attempted to divide by zero."))
	}
	if b == -1 && (a == math.MinInt64 || k == kInt && a == math.MinInt32) {
		panic(arithmeticOverflow())
	}
	return b
}

// wrapped wraps n around to the range of kind k, without an overflow check.
func wrapped(k kind, n int64) Value {
	if k == kInt {
		n = int64(int32(n))
	}
	return Value{k: k, n: n}
}

// shift compiles << and >>. As in C#, the shift count is masked to the width of the operand.
func shift(op string, a, b Type) (Type, operation) {
	if a.is(kDouble) || b.is(kDouble) || b.is(kLong) {
		return Any, nil
	}
	t, mask := Int, int64(31)
	if a.is(kLong) {
		t, mask = Long, 63
	}
	if op == "<<" {
		return t, func(a, b Value) Value { return wrapped(t.kind(), a.n<<(b.n&mask)) }
	}
	return t, func(a, b Value) Value { return Value{k: t.kind(), n: a.n >> (b.n & mask)} }
}

// timeOperation implements + and - for dates and TimeSpans.
func timeOperation(op string, a, b Type) (Type, operation) {
	direction := map[string]int64{"+": 1, "-": -1}[op]
	switch {
	case direction == 0:
	case b.is(kTimeSpan) && a == b:
		return a, func(a, b Value) Value { return spanOf(a.n + direction*b.n) }
	case b.is(kTimeSpan) && !a.is(kTimeSpan):
		return a, func(a, b Value) Value { return addTicks(a, direction*b.n) }
	case a == b && op == "-":
		return Type(kTimeSpan), func(a, b Value) Value { return spanOf(ticks(a) - ticks(b)) }
	}
	return Any, nil
}

func equality(want bool, x, y typed) (typed, bool) {
	same := equalityFunc(x.t, y.t)
	left, right := x.run, y.run
	return typed{t: Bool, run: func(f *frame) Value {
		a := left(f)
		b := right(f)
		f.chargeScan(a)
		return boolean(same(a, b) == want)
	}}, same != nil
}

// equalityFunc returns the implementation of == for two types, or nil if they cannot be compared.
func equalityFunc(x, y Type) func(a, b Value) bool {
	a, b := x.nonNullable(), y.nonNullable()
	text := a.is(kDayOfWeek) && b == String || a == String && b.is(kDayOfWeek) || a.is(kURI) && b.is(kURI)
	object := (a == Any || b == Any) && !x.isValueType() && !y.isValueType()
	switch {
	case text:
		return func(a, b Value) bool { return a.String() == b.String() }
	case a.numeric() && b.numeric():
		return sameNumber
	case x.is(kNull), y.is(kNull), object, a == b, a.json(), b.json(), !comparesByValue(a) && !comparesByValue(b):
		return Value.same
	}
	return nil
}

// comparesByValue reports whether == compares values of type t by content instead of identity.
func comparesByValue(t Type) bool { return t.isValueType() || t == String }

func sameNumber(a, b Value) bool {
	if a.k == kNull || b.k == kNull {
		return a.k == b.k
	}
	if a.k == kDouble || b.k == kDouble {
		return a.double() == b.double()
	}
	return a.n == b.n
}

// comparison compiles <, >, <= and >=.
func comparison(op string, x, y typed) (typed, bool) {
	a, b := x.t.nonNullable(), y.t.nonNullable()
	test := ordinal(op)
	return binaryExpr(Bool, x, y, func(a, b Value) Value {
		return boolean(a.k != kNull && b.k != kNull && test(order(a, b)))
	}), a.numeric() && b.numeric() || a == b && (a.temporal() || a.enumeration())
}

// unordered is the result of order for NaN.
const unordered = 2

// order compares two numbers, times or values of an enumeration: -1, 0, 1 or
// unordered.
func order(a, b Value) int {
	if a.k != kDouble && b.k != kDouble {
		return cmp.Compare(ticks(a), ticks(b))
	}
	x, y := a.double(), b.double()
	if math.IsNaN(x) || math.IsNaN(y) {
		return unordered
	}
	return cmp.Compare(x, y)
}

func ordinal(op string) func(int) bool {
	return map[string]func(int) bool{
		"<":  func(n int) bool { return n < 0 },
		"<=": func(n int) bool { return n <= 0 },
		">":  func(n int) bool { return n == 1 },
		">=": func(n int) bool { return n == 0 || n == 1 },
	}[op]
}

func (n *unaryNode) compile(c *compiler) typed {
	x := c.value(n.x)
	if x.bad() {
		return x
	}
	if n.op == "-" && x.isConst && x.v.same(long(-math.MinInt32)) {
		return constant(Int, integer(math.MinInt32))
	}
	t := x.t
	if t.is(kByte) || t.is(kChar) {
		t = Int
	}
	do := unaryOperation(n.op, t.nonNullable())
	if do == nil {
		return c.problem(n.at(), "operator %s cannot be applied to %s", n.op, x.t)
	}
	return x.then(t, func(_ *frame, v Value) Value {
		if v.k == kNull {
			return v
		}
		return do(v)
	})
}

// unaryOperation returns the implementation of op for type t, or nil if C# does not define it.
func unaryOperation(op string, t Type) func(v Value) Value {
	switch {
	case op == "!" && t == Bool:
		return func(v Value) Value { return boolean(v.n == 0) }
	case !t.numeric() && !(t.is(kTimeSpan) && op == "-"):
	case op == "+":
		return func(v Value) Value { return Value{k: t.kind(), n: v.n} }
	case op == "-" && t == Double:
		return func(v Value) Value { return double(-v.double()) }
	case op == "-":
		return func(v Value) Value { return wrapped(t.kind(), -v.n) }
	case op == "~" && t != Double:
		return func(v Value) Value { return wrapped(t.kind(), ^v.n) }
	}
	return nil
}

func (n *interpNode) compile(c *compiler) typed {
	var parts []code
	ok := true
	for _, p := range n.pieces {
		x := constant(String, Text(p.text))
		if p.x != nil {
			x = c.value(p.x)
			if x.t.is(kVoid) {
				x = c.problem(p.x.at(), "an expression in an interpolated string must have a value")
			}
			if p.align != 0 || p.format != "" {
				x = x.then(String, func(_ *frame, v Value) Value { return Text(pad(format(v, p.format), p.align)) })
			}
		}
		ok = ok && !x.bad()
		parts = append(parts, x.run)
	}
	if !ok {
		return bad()
	}
	return joined(parts)
}
