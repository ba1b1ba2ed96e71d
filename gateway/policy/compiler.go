package policy

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"meridian/gateway/policy/expr"
)

// compiler converts the elements of one document and its fragments to steps.
type compiler struct {
	findings

	isSwitch bool // the element comes from NewSwitch

	o        *Options
	report   *report
	kinds    []kind
	scope    Scope
	section  section
	path     []string
	response bool       // inside return-response: set-header and similar elements change the new response
	includes []string   // fragments that enclose the current element, outermost first
	asked    []string   // parts of context that enclosing elements compare with null
	missing  string     // a named value that the element needs and that is not set
	inner    []step     // steps compiled so far inside the current element
	reads    expr.Reads // the parts of context that the current element reads
	flow     flow       // set by the compile function of the current element, after it has compiled its children
}

// findings are what the compiler has learned about a whole document or fragment. A document
// inherits those of its fragments; see compiler.inherit.
type findings struct {
	summary
	included  int                 // bytes of included fragments
	once      map[string]*element // the elements that are allowed only once, by name
	fragments map[string]*element // the roots of the included fragments; nil for an unusable one
}

// summary is the part of the findings that a Tree keeps.
type summary struct {
	dependencies []Dependency
	references   []Reference
	secrets      []string
	bases        []BaseURL
	elements     int

	limitsRate    bool // some element uses the location's rate limit counters
	usesQuotas    bool // some element uses the quota counters
	usesHTTPCache bool
}

func newFindings() findings {
	return findings{once: map[string]*element{}, fragments: map[string]*element{}}
}

func newCompiler(o Options, s Scope, r *report) *compiler {
	return &compiler{findings: newFindings(), o: &o, report: r, kinds: catalogue(), scope: s}
}

func (c *compiler) where() string {
	if len(c.path) == 0 {
		return ""
	}
	return c.section.String() + "/" + strings.Join(c.path, "/")
}

func (c *compiler) refuse(src *source, at int, format string, args ...any) {
	c.report.refuse(src, at, c.where(), format, args...)
}

func (c *compiler) warn(src *source, at int, format string, args ...any) {
	c.report.warn(src, at, c.where(), format, args...)
}

// unsafe reports a warning that is an error in a new plan.
func (c *compiler) unsafe(src *source, at int, format string, args ...any) {
	c.report.add(src, at, Problem{Path: c.where(), Message: fmt.Sprintf(format, args...), Warning: true, Unsafe: true})
}

// steps compiles a list of elements.
func (c *compiler) steps(list []*element) []step {
	var out []step
	seen := map[string]int{}
	for _, e := range list {
		seen[e.name]++
		c.path = append(c.path, fmt.Sprintf("%s[%d]", e.name, seen[e.name]))
		if s, ok := c.step(e); ok {
			out = append(out, s)
		}
		c.path = c.path[:len(c.path)-1]
	}
	c.inner = append(c.inner, out...)
	return out
}

// step compiles one element.
func (c *compiler) step(e *element) (step, bool) {
	k := c.kind(e)
	if k == nil || !c.room(e) || !c.chargeStep(e) {
		return step{}, false
	}
	if !k.in.has(c.section) && !c.response {
		c.refuse(e.src, e.at, "<%s> is not allowed in <%s>; it can be used in %s", e.name, c.section, k.in)
		return step{}, false
	}
	if k.once {
		c.useOnce(e)
	}
	asked, missing, reads := c.asked, c.missing, c.reads
	defer func() { c.asked, c.missing, c.reads = asked, missing, reads }()
	c.missing, c.reads = "", nil
	t, ok := c.terms(e, k.attributes)
	c.noteAttributeReads(e.name, t)
	ok = c.holds(e, k.content) && ok
	s := step{name: e.name, scope: c.scope, path: strings.Join(c.path, "/"), file: e.src.name, at: e.src.position(e.at)}
	s.id, _ = e.attribute("id").literal()
	s.plain = k.name == "forward-request" && len(e.attributes) == 0
	s.outer = k.name == "base"
	if ok {
		outer, known := c.inner, len(c.dependencies)
		c.inner = nil
		s.run = k.compile(c, e, t)
		if s.inner, c.inner = c.inner, outer; len(s.inner) == 0 {
			s.needs = slices.Clone(c.dependencies[known:])
		}
	}
	s.flow, c.flow = c.flow, nil
	s.reads, s.variable = c.reads, resultVariable(e.name, t)
	s.access = c.accessOf(e)
	s.copies = e.name == "send-request" && t["mode"] != nil && t["mode"].constant() != "new"
	if c.missing != "" {
		s.run, s.flow = refuseWithout(c.missing), endFlow
		s.needs = []Dependency{{Kind: NeedsSecret, Name: c.missing}}
	}
	return s, s.run != nil
}

// useOnce records an element that a document may have only once.
func (c *compiler) useOnce(e *element) {
	if c.once[e.name] != nil {
		c.refuse(e.src, e.at, "<%s> can be used only once in a document", e.name)
	}
	c.once[e.name] = e
}

// row returns the catalogue entry for a name, or nil.
func (c *compiler) row(name string) *kind {
	i := slices.IndexFunc(c.kinds, func(k kind) bool { return k.name == name })
	if i < 0 {
		return nil
	}
	return &c.kinds[i]
}

// kind returns the catalogue entry of an element, and reports an element
// without one.
func (c *compiler) kind(e *element) *kind {
	if k := c.row(e.name); k != nil {
		return k
	}
	if use := substituteFor(e.name); use != "" {
		c.refuse(e.src, e.at, "<%s> is not supported: %s", e.name, use)
		return nil
	}
	c.refuse(e.src, e.at, "unknown element <%s>; the elements supported in <%s> are %s", e.name, c.section, list(c.allowed()))
	return nil
}

// allowed lists the elements that the section may contain.
func (c *compiler) allowed() []string {
	var out []string
	for _, k := range c.kinds {
		if k.in.has(c.section) {
			out = append(out, k.name)
		}
	}
	return out
}

// room counts elements against MaxElements, those of a fragment each time it is
// included.
func (c *compiler) room(e *element) bool {
	return c.count(e, 1) && c.charge(e.src, e.at, elementBytes)
}

// count counts n elements, and reports at e if they are the first ones beyond MaxElements.
func (c *compiler) count(e *element, n int) bool {
	c.elements += n
	if c.elements > MaxElements && c.elements-n <= MaxElements {
		c.refuse(e.src, e.at, "the document has more than %d elements, including its fragments", MaxElements)
	}
	return c.elements <= MaxElements
}

// holds checks the content of an element.
func (c *compiler) holds(e *element, what content) bool {
	ok := true
	if what == nothing {
		for _, child := range e.children {
			c.refuse(child.src, child.at, "<%s> is not allowed in <%s>, which must be empty", child.name, e.name)
			ok = false
		}
	}
	return ok && (what == anything || c.noText(e))
}

// noText reports text inside an element.
func (c *compiler) noText(e *element) bool {
	for _, p := range e.parts {
		if !p.blank() && !c.lacks(e.src, p) {
			lead := len(p.text.value) - len(strings.TrimLeft(p.text.value, " \t\r\n"))
			title := "<" + e.name + ">"
			if e.name == "" {
				title = "the document outside its elements"
			}
			c.refuse(e.src, p.at+p.text.origin(lead), "text is not allowed in %s", title)
			return false
		}
	}
	return true
}

// terms compiles the attributes of an element by its table.
func (c *compiler) terms(e *element, table []attr) (terms, bool) {
	out, ok := terms{}, true
	for _, row := range table {
		a := e.attribute(row.name)
		if a == nil {
			if row.required {
				c.refuse(e.src, e.at, "<%s> is missing the required attribute %s", e.name, row.name)
				ok = false
			}
			continue
		}
		t := c.term(e.src, row, a.at, a.parts)
		ok = ok && t != nil
		out[row.name] = t
		c.refer(t)
	}
	return out, c.known(e, table) && ok
}

// known reports attributes that are not in the table. Every element may have an
// id.
func (c *compiler) known(e *element, table []attr) bool {
	ok := true
	for _, a := range e.attributes {
		if a.name == "id" || slices.ContainsFunc(table, func(row attr) bool { return row.name == a.name }) {
			continue
		}
		allowed := "it has no attributes"
		if len(table) > 0 {
			names := make([]string, len(table))
			for i, row := range table {
				names[i] = row.name
			}
			allowed = "valid attributes are " + list(names)
		}
		c.refuse(e.src, a.at, "<%s> does not support the attribute %s; %s", e.name, a.name, allowed)
		ok = false
	}
	return ok
}

// term compiles a value.
func (c *compiler) term(src *source, row attr, at int, parts []part) *term {
	if !c.charge(src, at, termBytes) {
		return nil
	}
	t := &term{attr: row, src: src, at: at}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return p.blank() && len(parts) > 1 })
	if slices.ContainsFunc(parts, func(p part) bool { return p.open }) {
		return nil
	}
	if slices.ContainsFunc(parts, func(p part) bool { return c.lacks(src, p) }) {
		return nil
	}
	i := slices.IndexFunc(parts, func(p part) bool { return p.code != nil })
	switch {
	case i >= 0 && len(parts) > 1:
		c.refuse(src, parts[i].at, "%s mixes text and an expression; the whole value must be one expression, such as @($\"…{…}…\")", row.name)
		return nil
	case i >= 0:
		return c.compile(t, parts[i])
	}
	for _, p := range parts {
		if name := mentioned(src.unknown, p); name != "" && strings.TrimSpace(name) == name {
			return nil // already reported
		}
		t.literal += p.text.value
	}
	if len(parts) > 0 {
		t.at = parts[0].at
	}
	if why := row.check(t.literal); why != "" {
		c.refuse(src, t.at, "%s %s", row.name, why)
		return nil
	}
	return t
}

// compile compiles an expression.
func (c *compiler) compile(t *term, p part) *term {
	if !t.attr.code {
		c.refuse(t.src, p.at, "%s cannot be an expression", t.attr.name)
		return nil
	}
	t.at = p.at
	text := p.code.source(t.src.xml)
	want := expr.Any
	if t.attr.want == wantBool {
		want = expr.Bool
	}
	charge := func(bytes int) bool { return c.charge(t.src, p.at, bytes) }
	if !charge(codeFactor * len(text.value)) {
		return nil
	}
	once := func(key any, compile func() any) any { return compileOnce(c.o, key, compile) }
	program, problems := expr.Shared{Once: once, Charge: charge}.Compile(text.value, p.code.block, want)
	for _, problem := range problems {
		c.refuse(t.src, p.code.at+text.origin(problem.At), "%s", problem.Message)
	}
	if len(problems) > 0 || program == nil {
		return nil
	}
	t.program, t.code = program, text.value
	t.hidden = slices.ContainsFunc(t.src.secrets, func(s string) bool { return strings.Contains(text.value, s) })
	for _, w := range program.Warnings() {
		c.warn(t.src, p.code.at+text.origin(w.At), "%s", w.Message)
	}
	c.noteExpressionReads(program)
	c.regions(t, p.code, text)
	c.absent(t, p.code, text)
	return t
}

// regions warns if the region is compared with a name that no location has.
func (c *compiler) regions(t *term, p *code, text text) {
	for _, literal := range t.program.Regions() {
		if c.o.hasRegion(literal.Text, literal.IgnoreCase) {
			continue
		}
		spelled := " (the comparison is case-sensitive)"
		if literal.IgnoreCase {
			spelled = ""
		}
		c.warn(t.src, p.at+text.origin(literal.At), "context.Deployment.Region is never %q because no location has that display name%s", literal.Text, spelled)
	}
}

// instead returns why a part of context is null here, and what to use instead.
func (c *compiler) instead(part string) (why, use string) {
	switch {
	case part == "LastError" && c.section != onError:
		return "it is only set in <on-error>", "move the expression to <on-error>"
	case part != "LastError" && !c.o.Subscriptions:
		return "the API does not check subscription keys", "set subscriptionRequired on the API"
	}
	return "", ""
}

// absent warns of an expression that fails because a part of context is null.
// If the value distinguishes clients, their address is used instead.
func (c *compiler) absent(t *term, p *code, text text) {
	reported := map[string]bool{}
	for _, a := range t.program.Absent() {
		if reported[a.Part] || slices.Contains(c.asked, a.Part) {
			continue
		}
		reported[a.Part] = true
		substituted := t.attr.client && a.Part != "LastError"
		t.lacks = t.lacks || substituted
		why, use := c.instead(a.Part)
		if why == "" {
			continue
		}
		at := p.at + text.origin(a.At)
		if substituted {
			each := "client address"
			if a.Part == "Product" {
				each = "API"
			}
			c.warn(t.src, at, "context.%s is null because %s, so %s counts per %s; %s", a.Part, why, t.attr.name, each, use)
			continue
		}
		c.warn(t.src, at, "context.%s is null because %s, so requests that reach this expression fail with 500; %s", a.Part, why, use)
	}
	c.asked = append(slices.Clip(c.asked), t.program.Asked()...)
}

// value compiles the content of an element: text without surrounding white
// space, or one expression.
func (c *compiler) value(e *element, row attr) *term {
	for _, child := range e.children {
		c.refuse(child.src, child.at, "<%s> is not allowed in <%s>, which can only contain text or an expression", child.name, e.name)
		return nil
	}
	t := c.term(e.src, row, e.at, e.parts)
	if t != nil && t.program == nil {
		t.literal = strings.TrimSpace(t.literal)
		if why := row.check(t.literal); why != "" {
			c.refuse(t.src, t.at, "%s %s", row.name, why)
			return nil
		}
	}
	c.refer(t)
	return t
}

// raw compiles content that may itself be markup: an expression, or everything
// between the tags.
func (c *compiler) raw(e *element, row attr) *term {
	if len(e.children) == 0 {
		return c.term(e.src, row, e.at, e.parts)
	}
	for _, p := range e.parts {
		if p.code != nil {
			c.refuse(e.src, p.at, "%s mixes text and an expression; the whole value must be one expression", row.name)
			return nil
		}
	}
	return &term{attr: row, src: e.src, at: e.inner[0], literal: strings.TrimSpace(e.src.text[e.inner[0]:e.inner[1]])}
}

// only reports children with other names than the allowed ones.
func (c *compiler) only(e *element, allowed ...string) bool {
	ok := c.noText(e)
	for _, child := range e.children {
		if !slices.Contains(allowed, child.name) {
			c.refuse(child.src, child.at, "<%s> is not allowed in <%s>, which can only contain %s", child.name, e.name, list(allowed))
			ok = false
		}
	}
	return ok
}

// lacks reports whether a part needs a named value that is not set yet. If so, it marks
// the enclosing element, which cannot be compiled.
func (c *compiler) lacks(src *source, p part) bool {
	name := mentioned(src.missing, p)
	if name != "" {
		c.missing = name
		c.references = append(c.references, Reference{Kind: RefUnset, Name: name, Scope: c.scope})
	}
	return name != ""
}

// refuseWithout returns the runner of an element that needs a missing named
// value: requests that reach it get a 503, all others are served.
func refuseWithout(name string) runner {
	failure := &Failure{
		Reason: ReasonMissing, Message: fmt.Sprintf("The named value %s has not been set.", name), Status: http.StatusServiceUnavailable,
	}
	return func(context.Context, *run) error { return failure }
}
