package expr

import "slices"

// node is an expression in the syntax tree. at is its offset in the source.
type node interface {
	at() int
	compile(c *compiler) typed
}

// position is the byte offset of a node in the source.
type position int

func (p position) at() int { return int(p) }

type (
	literalNode struct {
		position
		v Value
	}
	nameNode struct {
		position
		name string
	}
	memberNode struct {
		position // offset of the member's name
		x        node
		name     string
		args     []typeRef
	}
	callNode struct {
		position
		fn   node
		args []argument
	}
	indexNode struct {
		position
		x    node
		args []argument
	}
	unaryNode struct {
		position
		op string
		x  node
	}
	binaryNode struct {
		position
		op   string
		x, y node
	}
	condNode struct {
		position
		cond, yes, no node
	}
	castNode struct {
		position
		typ typeRef
		x   node
	}
	isNode struct {
		position
		x    node
		typ  typeRef
		null bool   // "x is null"
		not  bool   // "x is not null"
		name string // variable declared by "x is T name"
	}
	asNode struct {
		position
		x   node
		typ typeRef
	}
	interpNode struct {
		position
		pieces []piece
	}
	// guardNode is a null-conditional access such as x?.Name.Length. rest is the expression to
	// evaluate if x is not null, in this example hole.Name.Length. hole is a placeholder for the
	// value of x.
	guardNode struct {
		position
		x, rest node
		hole    *holeNode
	}
	holeNode struct {
		position
		t    Type
		slot int
	}
	newNode struct {
		position
		typ    typeRef
		array  bool // new T[] {…} or new[] {…}
		record bool // new {…}
		size   node // new T[size]
		args   []argument
		values []initElement
	}
	defaultNode struct {
		position
		typ typeRef
	}
	lambdaNode struct {
		position
		params []string
		body   node
		block  []statement
	}
	assignNode struct {
		position
		op   string
		x, y node // y is nil for ++ and --
	}
)

// argument is an argument of a call. name is set only for named arguments.
type argument struct {
	position
	name string
	out  bool
	x    node
}

// piece is a segment of an interpolated string, with its parsed expression if it has one.
type piece struct {
	part
	x node
}

// initElement is an element of an initialiser: value, {key, value} or [key] = value.
type initElement struct {
	key, x node
	name   string // Name = value
}

// Limits on the length and nesting of an expression.
const (
	maxSource = 64 << 10
	maxDepth  = 100
)

// parser turns tokens into a tree: precedence climbing for expressions,
// recursive descent for the rest. It stops at the first error.
type parser struct {
	toks  []token
	i     int
	depth int
}

func newParser(toks []token, depth int) *parser { return &parser{toks: toks, depth: depth} }

// end fails unless all tokens have been used.
func (p *parser) end() {
	if t := p.peek(); t.kind != tokEOF {
		failAt(t.pos, "unexpected %s", t.describe())
	}
}

func (p *parser) peek() token { return p.toks[p.i] }

func (p *parser) peekAt(n int) token { return p.toks[min(p.i+n, len(p.toks)-1)] }

func (p *parser) next() token {
	t := p.toks[p.i]
	if t.kind != tokEOF {
		p.i++
	}
	return t
}

func (p *parser) isOp(op string) bool { return p.peek().is(op) }

func (p *parser) isWord(w string) bool {
	t := p.peek()
	return t.kind == tokName && t.text == w
}

// accept consumes the next token if it is the operator, bracket or word s.
func (p *parser) accept(s string) bool {
	if p.isOp(s) || p.isWord(s) {
		p.i++
		return true
	}
	return false
}

func (p *parser) expect(s string) {
	if t := p.peek(); !p.accept(s) {
		failAt(t.pos, `"%s" expected before %s`, s, t.describe())
	}
}

func (p *parser) ident() token {
	t := p.next()
	if t.kind != tokName {
		failAt(t.pos, "expected a name before %s", t.describe())
	}
	return t
}

// nest increases the nesting depth and returns the function that decreases it
// again.
func (p *parser) nest() func() {
	p.depth++
	if p.depth > maxDepth {
		failAt(p.peek().pos, "nested deeper than %d levels", maxDepth)
	}
	return func() { p.depth-- }
}

func (p *parser) expression() node {
	defer p.nest()()
	if l, ok := p.lambda(); ok {
		return l
	}
	x := p.binary(0)
	t := p.peek()
	if t.kind != tokPunct {
		return x
	}
	switch t.text {
	case "?":
		p.next()
		yes := p.expression()
		p.expect(":")
		return &condNode{position(t.pos), x, yes, p.expression()}
	case "=", "+=", "-=", "*=", "/=", "%=", "|=", "&=", "^=", "??=":
		p.next()
		return &assignNode{position(t.pos), t.text, x, p.expression()}
	}
	return x
}

// precedence returns the precedence of the binary operator t, 0 for none.
func precedence(t token) int {
	if t.kind != tokPunct && t.kind != tokName {
		return 0
	}
	for i, operators := range [...][]string{
		{"??"}, {"||"}, {"&&"}, {"|"}, {"^"}, {"&"}, {"==", "!="}, {"<", ">", "<=", ">=", "is", "as"}, {"<<", ">>"}, {"+", "-"}, {"*", "/", "%"},
	} {
		if slices.Contains(operators, t.text) {
			return i + 1
		}
	}
	return 0
}

// operator peeks at the next operator, and combines two adjacent > tokens into >>. The lexer keeps
// them separate because of types such as List<List<int>>.
func (p *parser) operator() token {
	t := p.peek()
	if second := p.peekAt(1); t.is(">") && second.is(">") && !second.space {
		t.text = ">>"
	}
	return t
}

// binary parses operators whose precedence is above floor.
func (p *parser) binary(floor int) node {
	x := p.unary()
	for {
		t := p.operator()
		n := precedence(t)
		if n == 0 || n <= floor {
			return x
		}
		p.next()
		switch t.text {
		case "??": // right-associative
			up := p.nest()
			x = &binaryNode{position(t.pos), t.text, x, p.binary(n - 1)}
			up()
		case "is":
			x = p.is(t, x)
		case "as":
			x = &asNode{position(t.pos), x, p.typ()}
		case ">>":
			p.next()
			fallthrough
		default:
			x = &binaryNode{position(t.pos), t.text, x, p.binary(n)}
		}
	}
}

func (p *parser) is(t token, x node) node {
	n := &isNode{position: position(t.pos), x: x, not: p.accept("not")}
	if n.null = p.accept("null"); n.null {
		return n
	}
	n.typ = p.typ()
	if next := p.peek(); next.kind == tokName && precedence(next) == 0 && !n.not {
		n.name = p.next().text
	}
	return n
}

// unary parses prefix operators and casts.
func (p *parser) unary() node {
	t := p.peek()
	if t.kind == tokPunct {
		switch t.text {
		case "!", "-", "+", "~":
			p.next()
			return &unaryNode{position(t.pos), t.text, p.nested()}
		case "++", "--":
			p.next()
			return &assignNode{position(t.pos), t.text, p.nested(), nil}
		case "(":
			if x, ok := p.cast(); ok {
				return x
			}
		}
	}
	return p.postfix(p.primary())
}

// nested parses an operand of a prefix operator.
func (p *parser) nested() node {
	defer p.nest()()
	return p.unary()
}

// cast tries to parse a cast, (T)x. If the next tokens are not a parenthesized type followed by an
// operand, it consumes nothing and returns false.
func (p *parser) cast() (node, bool) {
	start := p.i
	t := p.next()
	ref, ok := p.tryType()
	if !ok || !p.accept(")") || !p.castable(ref) {
		p.i = start
		return nil, false
	}
	return &castNode{position(t.pos), ref, p.nested()}, true
}

// castable uses the next token to decide whether (ref) is a cast or a parenthesized expression.
func (p *parser) castable(ref typeRef) bool {
	t := p.peek()
	switch t.text {
	case "-", "+":
		return slices.Contains([]string{"bool", "byte", "char", "decimal", "double", "float", "int", "long", "object", "string", "uint"}, ref.name)
	case "(":
		_, known := ref.resolve()
		return known
	case "!", "~":
		return true
	}
	return t.kind != tokEOF && t.kind != tokPunct && precedence(t) == 0
}

// primary parses literals, names, brackets and new.
func (p *parser) primary() node {
	t := p.next()
	switch {
	case t.kind == tokLiteral:
		return &literalNode{position(t.pos), t.v}
	case t.kind == tokInterp:
		n := &interpNode{position: position(t.pos)}
		for _, part := range t.parts {
			one := piece{part: part}
			if len(part.hole) > 0 {
				sub := newParser(part.hole, p.depth+1)
				one.x = sub.expression()
				sub.end()
			}
			n.pieces = append(n.pieces, one)
		}
		return n
	case t.kind == tokName:
		return p.identifierExpr(t)
	case t.is("("):
		x := p.expression()
		p.expect(")")
		return x
	}
	failAt(t.pos, "expected an expression before %s", t.describe())
	return nil
}

// identifierExpr parses an expression that starts with an identifier or keyword.
func (p *parser) identifierExpr(t token) node {
	switch t.text {
	case "true", "false":
		return &literalNode{position(t.pos), boolean(t.text == "true")}
	case "null":
		return &literalNode{position(t.pos), null()}
	case "new":
		return p.newExpr(t)
	case "default":
		if !p.accept("(") {
			return &literalNode{position(t.pos), null()}
		}
		n := &defaultNode{position(t.pos), p.typ()}
		p.expect(")")
		return n
	case "typeof", "nameof", "sizeof", "checked", "unchecked", "await", "async", "delegate", "stackalloc", "switch", "throw", "from":
		if !p.isOp(".") && !p.isOp(")") && !p.isOp(",") {
			failAt(t.pos, "%s is not supported in a policy expression", t.text)
		}
	}
	return &nameNode{position(t.pos), t.text}
}

// postfix parses the member accesses, calls and indexers after x.
func (p *parser) postfix(x node) node {
	for {
		t := p.peek()
		if t.kind != tokPunct {
			return x
		}
		switch t.text {
		case ".":
			p.next()
			x = p.member(x)
		case "(":
			p.next()
			x = &callNode{position(x.at()), x, p.arguments(")")}
		case "[":
			p.next()
			x = &indexNode{position(t.pos), x, p.arguments("]")}
		case "?.", "?[":
			x = p.guard(x)
		case "++", "--":
			p.next()
			x = &assignNode{position(t.pos), t.text + postfixMark, x, nil}
		case "!":
			p.next() // the null-forgiving operator changes nothing at run time
		default:
			return x
		}
	}
}

// member parses the name after a dot, with type arguments if a call follows.
func (p *parser) member(x node) node {
	t := p.ident()
	m := &memberNode{position: position(t.pos), x: x, name: t.text}
	start := p.i
	if p.accept("<") {
		args, ok := p.typeArgs()
		if ok && p.isOp("(") {
			m.args = args
		} else {
			p.i = start
		}
	}
	return m
}

// guard parses x?.rest; if x is null the whole rest of the chain is skipped.
func (p *parser) guard(x node) node {
	defer p.nest()()
	t := p.next()
	hole := &holeNode{position: position(x.at())}
	var rest node
	if t.text == "?." {
		rest = p.member(hole)
	} else {
		rest = &indexNode{position(t.pos), hole, p.arguments("]")}
	}
	return &guardNode{position(t.pos), x, p.postfix(rest), hole}
}

// arguments parses arguments up to the closing bracket.
func (p *parser) arguments(end string) []argument {
	var out []argument
	for !p.accept(end) {
		if len(out) > 0 {
			p.expect(",")
		}
		out = append(out, p.argument())
	}
	return out
}

func (p *parser) argument() argument {
	t := p.peek()
	a := argument{position: position(t.pos)}
	if t.kind == tokName && p.peekAt(1).is(":") {
		a.name = t.text
		p.i += 2
	}
	if !p.isWord("out") || p.peekAt(1).kind != tokName {
		a.x = p.expression()
		return a
	}
	p.next()
	a.out = true
	if after := p.peekAt(1); !after.is(",") && !after.is(")") { // out var name, out T name
		p.typ()
	}
	name := p.ident()
	a.x = &nameNode{position(name.pos), name.text}
	return a
}

// lambda parses x => … or (x, y) => … if one follows.
func (p *parser) lambda() (node, bool) {
	start, t := p.i, p.peek()
	params, ok := p.lambdaParams()
	if !ok || !p.accept("=>") {
		p.i = start
		return nil, false
	}
	n := &lambdaNode{position: position(t.pos), params: params}
	if p.isOp("{") {
		n.block = p.block()
	} else {
		n.body = p.expression()
	}
	return n, true
}

func (p *parser) lambdaParams() ([]string, bool) {
	if p.peek().kind == tokName {
		return []string{p.next().text}, true
	}
	if !p.accept("(") {
		return nil, false
	}
	var params []string
	for p.peek().kind == tokName {
		params = append(params, p.next().text)
		if !p.accept(",") {
			break
		}
	}
	return params, p.accept(")")
}

// newExpr parses an object or array creation after the keyword new.
func (p *parser) newExpr(t token) node {
	n := &newNode{position: position(t.pos)}
	switch {
	case p.isOp("{"):
		n.record = true
	case p.accept("["):
		p.expect("]")
		n.array = true
	default:
		n.typ = p.typ()
		n.array = n.typ.rank > 0
	}
	switch {
	case n.record || n.array || p.isOp("{"):
		n.values = p.initialiser()
		return n
	case p.accept("["):
		n.size = p.expression()
		p.expect("]")
		n.typ.rank++
		n.array = true
	default:
		p.expect("(")
		n.args = p.arguments(")")
	}
	if p.isOp("{") {
		n.values = p.initialiser()
	}
	return n
}

// initialiser parses { … }.
func (p *parser) initialiser() []initElement {
	defer p.nest()()
	p.expect("{")
	out := []initElement{}
	for !p.accept("}") {
		out = append(out, p.initElement())
		if !p.isOp("}") {
			p.expect(",")
		}
	}
	return out
}

func (p *parser) initElement() initElement {
	var in initElement
	switch {
	case p.accept("{"):
		in.key = p.expression()
		p.expect(",")
		in.x = p.expression()
		p.expect("}")
		return in
	case p.accept("["):
		in.key = p.expression()
		p.expect("]")
		p.expect("=")
	case p.peek().kind == tokName && p.peekAt(1).is("="):
		in.name = p.next().text
		p.next()
	}
	in.x = p.expression()
	return in
}

// typ parses a type.
func (p *parser) typ() typeRef {
	t := p.peek()
	ref, ok := p.tryType()
	if !ok {
		failAt(t.pos, "expected a type before %s", t.describe())
	}
	return ref
}

// tryType parses a type if one follows. Otherwise the parser stays at its
// position.
func (p *parser) tryType() (typeRef, bool) {
	start, t := p.i, p.peek()
	if t.kind != tokName {
		return typeRef{}, false
	}
	defer p.nest()()
	ref := typeRef{position: position(t.pos), name: p.next().text}
	for p.isOp(".") && p.peekAt(1).kind == tokName {
		p.next()
		ref.name += "." + p.next().text
	}
	if p.accept("<") {
		var ok bool
		if ref.args, ok = p.typeArgs(); !ok {
			p.i = start
			return typeRef{}, false
		}
	}
	ref.null = p.isOp("?") && p.nullableHere() && p.accept("?")
	for p.isOp("[") && p.peekAt(1).is("]") {
		p.i += 2
		ref.rank++
	}
	return ref, true
}

// nullableHere reports whether the ? that follows belongs to a type and is not
// the conditional operator.
func (p *parser) nullableHere() bool {
	after, behind := p.peekAt(1), p.peekAt(2)
	if after.kind == tokName {
		return behind.is("=") || behind.is(";")
	}
	switch after.text {
	case "", ")", ">", ",", ";", "]", "}", "??", "==", "!=", "&&", "||":
		return after.kind != tokLiteral
	}
	return false
}

// typeArgs parses a type argument list whose opening < has been consumed.
func (p *parser) typeArgs() ([]typeRef, bool) {
	var args []typeRef
	for {
		arg, ok := p.tryType()
		if !ok {
			return nil, false
		}
		args = append(args, arg)
		if p.accept(">") {
			return args, true
		}
		if !p.accept(",") {
			return nil, false
		}
	}
}
