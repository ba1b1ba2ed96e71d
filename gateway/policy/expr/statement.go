package expr

import (
	"cmp"
	"slices"
)

// statement is a parsed statement.
type statement struct {
	exits flow // the ways in which control can leave it
	build func(c *compiler) action
}

type (
	varStmt struct {
		position
		typ  typeRef // "var" if the type is inferred
		name string
		x    node // initial value, or nil
	}
	loopStmt struct {
		init, step []statement
		cond       node // nil for an endless loop
		body       statement
		doWhile    bool // the condition is tested after the body
	}
	switchStmt struct {
		x     node
		cases []switchCase
	}
	// switchCase is a section of a switch with all its labels.
	switchCase struct {
		position
		labels    []node
		isDefault bool // one of the labels is default
		body      []statement
	}
	tryStmt struct {
		body, finally []statement
		catches       []catchClause
	}
	catchClause struct {
		position
		kind string // exception type, or "" to catch all
		name string // name of the variable
		body []statement
	}
)

// block parses { statements }.
func (p *parser) block() []statement {
	p.expect("{")
	out := p.statements()
	p.expect("}")
	return out
}

// statements parses up to a closing brace or the end.
func (p *parser) statements() []statement {
	out := []statement{}
	for !p.isOp("}") && p.peek().kind != tokEOF {
		if !p.accept(";") {
			out = append(out, p.statement())
		}
	}
	return out
}

func (p *parser) statement() statement {
	defer p.nest()()
	t := p.peek()
	if t.is("{") {
		return block(p.block()...)
	}
	if t.kind == tokName {
		if s := p.keyword(t); s.build != nil {
			return s
		}
	}
	if p.atFunction() {
		failAt(t.pos, "local functions are not supported in a policy expression; write the function's body where it is called")
	}
	s := p.simple()
	p.expect(";")
	return s
}

// atFunction reports whether the declaration of a local function follows.
func (p *parser) atFunction() bool {
	defer func(start int) { p.i = start }(p.i)
	for p.isWord("static") || p.isWord("async") {
		p.next()
	}
	if p.isWord("new") || p.isWord("await") {
		return false
	}
	if p.isWord("void") {
		p.next()
	} else if _, ok := p.tryType(); !ok {
		return false
	}
	name, after := p.peek(), p.peekAt(1)
	if name.kind != tokName || precedence(name) != 0 {
		return false
	}
	return after.is("(") || after.is("<")
}

// keyword parses a statement that starts with a keyword. It returns the zero value if none does.
func (p *parser) keyword(t token) statement {
	switch t.text {
	case "return":
		return returnStatement(t.pos, p.operand())
	case "throw":
		return throwStatement(t.pos, p.operand())
	case "break", "continue":
		p.next()
		p.expect(";")
		return jumpStatement(t)
	case "if":
		return p.ifStatement()
	case "while":
		return loopStmt{cond: p.condition(), body: p.statement()}.statement()
	case "do":
		return p.doWhile()
	case "for":
		return p.loop()
	case "foreach":
		return p.foreach()
	case "try":
		return p.try()
	case "switch":
		return p.switchStatement()
	case "using": // no supported type needs to be disposed
		p.next()
		p.expect("(")
		held := p.simple()
		p.expect(")")
		return block(held, p.statement())
	case "unchecked": // the default in C#
		p.next()
		return p.statement()
	case "lock", "goto", "yield", "fixed", "unsafe", "checked", "class", "struct", "enum":
		failAt(t.pos, "the statement %s is not supported in a policy expression; supported statements are var, assignment, if, switch, for, foreach, while, do, try, using, throw and return",
			t.text)
	}
	return statement{}
}

func (p *parser) doWhile() statement {
	p.next()
	s := loopStmt{doWhile: true, body: p.statement()}
	if !p.isWord("while") {
		p.expect("while")
	}
	s.cond = p.condition()
	p.expect(";")
	return s.statement()
}

// operand parses the optional value between return or throw and the semicolon.
func (p *parser) operand() node {
	p.next()
	if p.accept(";") {
		return nil
	}
	x := p.expression()
	p.expect(";")
	return x
}

// condition parses a keyword and the (condition) after it.
func (p *parser) condition() node {
	p.next()
	p.expect("(")
	x := p.expression()
	p.expect(")")
	return x
}

// loop parses for (init; condition; step) body.
func (p *parser) loop() statement {
	p.next()
	p.expect("(")
	s := loopStmt{init: p.simpleList(";")}
	if !p.isOp(";") {
		s.cond = p.expression()
	}
	p.expect(";")
	s.step = p.simpleList(")")
	s.body = p.statement()
	return s.statement()
}

// simpleList parses statements separated by commas.
func (p *parser) simpleList(end string) []statement {
	var out []statement
	for !p.accept(end) {
		out = append(out, p.simple())
		if !p.isOp(end) {
			p.expect(",")
		}
	}
	return out
}

// simple parses a declaration or an expression, without its semicolon.
func (p *parser) simple() statement {
	t := p.peek()
	ref, ok := p.declares()
	if !ok {
		return expressionStatement(t.pos, p.expression())
	}
	all := []statement{p.variable(t, ref)}
	if p.isOp(",") && ref.name == "var" {
		failAt(p.peek().pos, "var can declare only one variable; use an explicit type or separate declarations")
	}
	for p.accept(",") {
		all = append(all, p.variable(p.peek(), ref))
	}
	return statement{flowNext, func(c *compiler) action { return c.sequence(all) }}
}

// variable parses the name and the value of a declaration. T[] x = {…} is short for
// new T[] {…}.
func (p *parser) variable(t token, ref typeRef) statement {
	s := &varStmt{position: position(t.pos), typ: ref, name: p.ident().text}
	switch {
	case !p.accept("="):
	case ref.rank > 0 && p.isOp("{"):
		s.x = &newNode{position: position(p.peek().pos), typ: ref, array: true, values: p.initialiser()}
	default:
		s.x = p.expression()
	}
	return statement{flowNext, s.build}
}

// declares parses a type if a declaration follows.
func (p *parser) declares() (typeRef, bool) {
	start := p.i
	p.accept("const")
	ref, ok := p.tryType()
	if name, after := p.peek(), p.peekAt(1); ok && name.kind == tokName && precedence(name) == 0 && (after.is("=") || after.is(";") || after.is(",")) {
		return ref, true
	}
	p.i = start
	return typeRef{}, false
}

func (p *parser) try() statement {
	t := p.next()
	s := &tryStmt{body: p.block()}
	for p.isWord("catch") {
		s.catches = append(s.catches, p.catch())
	}
	if p.accept("finally") {
		s.finally = p.block()
	}
	if len(s.catches) == 0 && s.finally == nil {
		failAt(t.pos, "try needs a catch or a finally")
	}
	return statement{s.exits(), s.build}
}

func (p *parser) catch() catchClause {
	c := catchClause{position: position(p.next().pos)}
	if p.accept("(") {
		c.kind = lastName(p.typ().name)
		if p.peek().kind == tokName {
			c.name = p.next().text
		}
		p.expect(")")
	}
	c.body = p.block()
	return c
}

func (p *parser) switchStatement() statement {
	s := &switchStmt{x: p.condition()}
	p.expect("{")
	for !p.accept("}") {
		s.cases = append(s.cases, p.switchCase())
	}
	return statement{s.exits(), s.build}
}

// switchCase parses labels and the statements after them.
func (p *parser) switchCase() switchCase {
	c := switchCase{position: position(p.peek().pos)}
	for p.isWord("case") || p.isWord("default") {
		if p.next().text == "case" {
			c.labels = append(c.labels, p.expression())
		} else {
			c.isDefault = true
		}
		p.expect(":")
	}
	if len(c.labels) == 0 && !c.isDefault {
		failAt(p.peek().pos, `"case" or "default" expected before %s`, p.peek().describe())
	}
	for !p.isWord("case") && !p.isWord("default") && !p.isOp("}") && p.peek().kind != tokEOF {
		c.body = append(c.body, p.statement())
	}
	return c
}

// flow is how a statement ended.
type flow uint8

const (
	flowNext flow = 1 << iota
	flowBreak
	flowContinue
	flowReturn
)

// exits returns the set of ways in which control can leave a list of statements.
func exits(list ...statement) (set flow) {
	for _, s := range list {
		if set |= s.exits &^ flowNext; s.exits&flowNext == 0 {
			return set
		}
	}
	return set | flowNext
}

func (s *tryStmt) exits() flow {
	set := exits(s.body...)
	for _, c := range s.catches {
		set |= exits(c.body...)
	}
	if last := exits(s.finally...); last&flowNext == 0 {
		return last
	}
	return set
}

func (s *switchStmt) exits() (set flow) {
	for _, c := range s.cases {
		set |= exits(c.body...)
	}
	alwaysMatches := slices.ContainsFunc(s.cases, func(c switchCase) bool { return c.isDefault })
	if set&flowBreak != 0 || !alwaysMatches {
		set |= flowNext
	}
	return set &^ flowBreak
}

// action is a compiled statement.
type action func(f *frame) flow

func noop(*frame) flow { return flowNext }

// returnType collects the types of the return statements of a block.
type returnType struct {
	t   Type
	any bool
}

// body compiles a block that returns a value.
func (c *compiler) body(pos int, list []statement) typed {
	outer, loops, switches := c.returns, c.loops, c.switches
	c.returns, c.loops, c.switches = &returnType{t: Type(kNull)}, 0, 0
	n, reported := len(c.locals), len(c.problems)
	run := c.sequence(list)
	c.closeScope(n)
	r := c.returns
	c.returns, c.loops, c.switches = outer, loops, switches
	switch {
	case len(c.problems) > reported:
		return bad()
	case exits(list...)&flowNext != 0:
		return c.problem(pos, "not all paths through the block return a value")
	}
	return typed{t: r.t, run: func(f *frame) Value {
		if run(f) != flowReturn {
			return null()
		}
		return f.ret
	}}
}

func (c *compiler) sequence(list []statement) action {
	actions := make([]action, 0, len(list))
	for _, s := range list {
		actions = append(actions, s.build(c))
	}
	return func(f *frame) flow {
		for _, a := range actions {
			if how := a(f); how != flowNext {
				return how
			}
		}
		return flowNext
	}
}

// scoped compiles statements in a scope of their own.
func (c *compiler) scoped(list ...statement) action {
	n := len(c.locals)
	a := c.sequence(list)
	c.closeScope(n)
	return a
}

func block(list ...statement) statement {
	return statement{exits(list...), func(c *compiler) action { return c.scoped(list...) }}
}

func expressionStatement(at int, n node) statement {
	return statement{flowNext, func(c *compiler) action {
		switch n.(type) {
		case *callNode, *assignNode, *guardNode, *newNode:
		default:
			c.problem(at, "only a call, an assignment, ++ or -- can be used as a statement")
			return noop
		}
		x := n.compile(c)
		return func(f *frame) flow {
			x.run(f)
			return flowNext
		}
	}}
}

func (s *varStmt) build(c *compiler) action {
	x := s.value(c)
	slot := c.declare(s.at(), s.name, x.t)
	c.locals[len(c.locals)-1].path = c.paths.remove(s.x, x.t)
	return func(f *frame) flow {
		f.locals[slot] = x.run(f)
		return flowNext
	}
}

// value compiles the value of a declaration and converts it to its type.
func (s *varStmt) value(c *compiler) typed {
	if s.typ.name == "var" {
		if s.x == nil {
			return c.problem(s.at(), "a variable that is declared with var needs a value")
		}
		x := c.value(s.x)
		if x.t.is(kNull) || x.t.is(kVoid) {
			return c.problem(s.at(), "the value of %s has no type: cast it", s.name)
		}
		return x
	}
	t, ok := c.resolve(s.typ)
	if !ok {
		return bad()
	}
	if s.x == nil {
		return constant(t, zero(t))
	}
	x := c.value(s.x)
	y, fits := c.implicit(x, t)
	if !fits && !x.bad() {
		return c.problem(s.at(), "cannot convert %s to %s", x.t, t)
	}
	return y
}

func returnStatement(at int, result node) statement {
	return statement{flowReturn, func(c *compiler) action {
		if result == nil {
			c.problem(at, "return needs a value")
			return noop
		}
		x := c.value(result)
		if !x.bad() {
			c.returns.join(c, at, x.t)
		}
		return func(f *frame) flow {
			f.ret = x.run(f)
			return flowReturn
		}
	}}
}

// join widens the block's result type to include t. Return statements may have different types,
// because a policy expression can return any object.
func (r *returnType) join(c *compiler, pos int, t Type) {
	switch {
	case t.is(kVoid):
		c.problem(pos, "return needs a value")
	case !r.any && !t.is(kNull):
		r.t, r.any = t, true
	case t.is(kNull):
		r.t = r.t.orNull()
	case r.t.nonNullable() != t.nonNullable():
		r.t = Any
	default:
		r.t |= t & nullable
	}
}

func (c *compiler) condition(n node) code {
	x := c.value(n)
	if !x.bad() && x.t.nonNullable() != Bool {
		c.problem(n.at(), "the condition must be a bool, not %s", x.t)
	}
	return x.run
}

func (p *parser) ifStatement() statement {
	test, then, otherwise := p.condition(), p.statement(), []statement(nil)
	if p.accept("else") {
		otherwise = append(otherwise, p.statement())
	}
	return statement{then.exits | exits(otherwise...), func(c *compiler) action {
		n := len(c.locals)
		cond, yes, no := c.condition(test), c.scoped(then), c.scoped(otherwise...)
		c.closeScope(n)
		return func(f *frame) flow {
			if cond(f).bool() {
				return yes(f)
			}
			return no(f)
		}
	}}
}

func jumpStatement(word token) statement {
	how := map[string]flow{"break": flowBreak, "continue": flowContinue}[word.text]
	return statement{how, func(c *compiler) action {
		if c.loops == 0 && (c.switches == 0 || how == flowContinue) {
			c.problem(word.pos, "%s can only be used inside a loop", word.text)
		}
		return func(*frame) flow { return how }
	}}
}

func (s loopStmt) statement() statement {
	if l, ok := s.cond.(*literalNode); s.cond == nil || ok && l.v.bool() {
		return statement{flowReturn, s.build}
	}
	return statement{flowNext, s.build}
}

func (s loopStmt) build(c *compiler) action {
	n := len(c.locals)
	c.loops++
	init := c.sequence(s.init)
	cond := constant(Bool, boolean(true)).run
	if s.cond != nil {
		cond = c.condition(s.cond)
	}
	step, body := c.sequence(s.step), c.scoped(s.body)
	c.loops--
	c.closeScope(n)
	return func(f *frame) flow {
		init(f)
		for first := s.doWhile; ; first = false {
			f.step(1)
			if !first && !cond(f).bool() {
				return flowNext
			}
			switch body(f) {
			case flowReturn:
				return flowReturn
			case flowBreak:
				return flowNext
			}
			step(f)
		}
	}
}

func (p *parser) foreach() statement {
	at := p.next().pos
	p.expect("(")
	declared, name := p.typ(), p.ident().text
	p.expect("in")
	collection := p.expression()
	p.expect(")")
	each := p.statement()
	return statement{flowNext, func(c *compiler) action {
		x := c.value(collection)
		t, n := x.t.iterElem(), len(c.locals)
		if t.is(kBad) && !x.bad() {
			c.problem(collection.at(), "foreach requires a collection, not %s", x.t)
		}
		if declared.name != "var" {
			t, _ = c.resolve(declared)
		}
		slot := c.declare(at, name, t)
		c.loops++
		body := c.scoped(each)
		c.loops--
		c.closeScope(n)
		return func(f *frame) flow {
			for _, it := range items(f, x.run(f)) {
				f.step(1)
				f.locals[slot] = unbox(it, t)
				switch body(f) {
				case flowReturn:
					return flowReturn
				case flowBreak:
					return flowNext
				}
			}
			return flowNext
		}
	}}
}

// build compiles a switch: the first case with a label equal to the value runs,
// otherwise the default.
func (s *switchStmt) build(c *compiler) action {
	x := c.value(s.x)
	hole := &holeNode{position: position(s.x.at()), t: x.t, slot: c.slot()}
	tests, bodies, other := make([][]code, len(s.cases)), make([]action, len(s.cases)), -1
	c.switches++
	for i, one := range s.cases {
		for _, label := range one.labels {
			tests[i] = append(tests[i], c.label(hole, label))
		}
		if one.isDefault {
			other = i
		}
		if exits(one.body...)&flowNext != 0 {
			c.problem(one.at(), "a case cannot fall through; end it with break or return")
		}
		bodies[i] = c.scoped(one.body...)
	}
	c.switches--
	return func(f *frame) flow {
		f.step(1)
		f.locals[hole.slot] = x.run(f)
		at := slices.IndexFunc(tests, func(list []code) bool {
			return slices.ContainsFunc(list, func(test code) bool { return test(f).bool() })
		})
		if at < 0 {
			at = other
		}
		if at < 0 {
			return flowNext
		}
		if how := bodies[at](f); how != flowBreak {
			return how
		}
		return flowNext
	}
}

// label compiles the comparison of a case label with the switch value, for which hole is the
// placeholder. If the switch value has the static type object, the two are compared according to
// their run-time types.
func (c *compiler) label(hole *holeNode, label node) code {
	if hole.t != Any {
		return c.value(&binaryNode{position(label.at()), "==", hole, label}).run
	}
	return c.value(label).then(Bool, func(f *frame, v Value) Value { return boolean(v.same(f.locals[hole.slot])) }).run
}

func throwStatement(at int, thrown node) statement {
	return statement{flowReturn, func(c *compiler) action {
		if thrown == nil {
			return func(f *frame) flow { panic(cmp.Or(f.caught, fail(Thrown, "rethrown"))) }
		}
		x := c.value(thrown)
		if !x.bad() && !x.t.is(kException) {
			c.problem(at, "throw needs an Exception, not %s", x.t)
		}
		return func(f *frame) flow { panic(fail(Thrown, x.run(f).String())) }
	}}
}

// handler is a compiled catch.
type handler struct {
	kind string
	slot int // index of the exception variable in frame.locals
	run  action
}

func (s *tryStmt) build(c *compiler) action {
	parsedJSON := c.reads.Includes(UncaughtJSON)
	body := c.scoped(s.body...)
	if !parsedJSON && slices.ContainsFunc(s.catches, func(clause catchClause) bool { return BadJSON.is(clause.kind) }) {
		c.reads = slices.DeleteFunc(c.reads, func(path string) bool { return path == UncaughtJSON })
	}
	handlers := make([]handler, 0, len(s.catches))
	for _, clause := range s.catches {
		n := len(c.locals)
		h := handler{kind: clause.kind}
		if clause.name != "" {
			h.slot = c.declare(clause.at(), clause.name, Type(kException))
		} else {
			h.slot = c.slot()
		}
		h.run = c.scoped(clause.body...)
		c.closeScope(n)
		handlers = append(handlers, h)
	}
	finally := c.scoped(s.finally...)
	return func(f *frame) (how flow) {
		failed := f.try(func() { how = body(f) })
		if failed != nil {
			if i := slices.IndexFunc(handlers, func(h handler) bool { return failed.Kind.is(h.kind) }); i >= 0 {
				e := failed
				failed = f.try(func() { how = handlers[i].handle(f, e) })
			}
		}
		ret := f.ret
		finally(f)
		f.ret = ret
		if failed != nil {
			panic(failed)
		}
		return how
	}
}

// handle runs a catch block. It records e so that a bare throw can rethrow it.
func (h handler) handle(f *frame, e *Error) flow {
	f.locals[h.slot] = object(kException, &exception{e.Message})
	around := f.caught
	f.caught = e
	defer func() { f.caught = around }()
	return h.run(f)
}

// exception is a System.Exception value.
type exception struct{ message string }

// String returns the message.
func (e *exception) String() string { return e.message }

func exceptionMembers() []member {
	return []member{
		{`new(string message = "")`, func(_ *frame, a []Value) Value { return object(kException, &exception{a[0].s}) }},
		{"Message string", func(_ *frame, a []Value) Value { return Text(a[0].o.(*exception).message) }},
	}
}
