package policy

import (
	"crypto/sha256"
	"math"
	"slices"
)

// Read parses and compiles the document of a scope: <policies>, a snippet
// without it, or a <fragment>. The Tree is nil if there is an error, but not if
// there are only warnings.
// Azure rejects a document without <policies>.
func Read(d Document, s Scope, o Options) (*Tree, Problems) {
	type key struct {
		name          string
		text          [sha256.Size]byte
		scope         Scope
		subscriptions bool
	}
	type compiled struct {
		tree     *Tree
		problems Problems
	}
	if o.Library == nil {
		o.Library = NewLibrary(math.MaxInt64)
	}
	if o.Library.Exceeded() {
		return nil, nil
	}
	out := compileOnce(&o, key{d.Name, sha256.Sum256(d.Text), s, o.Subscriptions}, func() (out compiled) {
		out.tree, out.problems = compileDocument(d, s, o)
		return out
	})
	if o.Library.Exceeded() {
		return nil, nil
	}
	return out.tree, out.problems
}

func compileDocument(d Document, s Scope, o Options) (*Tree, Problems) {
	r, library := &report{file: d.Name}, o.Library
	c := newCompiler(o, s, r)
	defer func() { *c.o = Options{} }() // a step that refers to c must not keep its whole plan in memory
	src, ok := newSource(d, &o)
	if !ok {
		r.refuse(src, 0, "", "the document exceeds %d bytes, including named values", MaxText)
		return nil, r.sorted()
	}
	library.chargeText(src)
	root, m := readMarkup(src, r)
	src.xml = !m.typed
	c.secrets = slices.Clone(src.secrets)
	t := &Tree{file: d.Name, scope: s}
	c.document(t, root)
	if library.Exceeded() {
		return nil, nil
	}
	if s == ScopeGlobal {
		c.referToCredentials(root)
	}
	t.summary, t.digest = c.summary, documentDigest(src, c.fragments)
	if c.missing != "" { // the sections themselves are not known
		t.parts[inbound] = block{steps: []step{{name: inbound.String(), scope: s, file: src.name, at: src.position(root.at), run: refuseWithout(c.missing)}}}
	}
	problems := r.sorted()
	if len(problems) > 0 && len(c.secrets) > 0 {
		_, masked := Read(d, s, o.masked())
		problems = problems.without(masked)
	}
	if r.fatal {
		return nil, problems
	}
	return t, problems
}

// document fills in a tree from the top-level elements.
func (c *compiler) document(t *Tree, root *element) {
	if !c.noText(root) {
		return
	}
	isSection := func(e *element) bool {
		_, is := parseSection(e.name)
		return is
	}
	t.inherit(inbound, backend, outbound, onError)
	switch {
	case len(root.children) == 0:
		c.refuse(root.src, 0, "the document has no elements; expected <policies>")
	case root.children[0].name == "policies":
		c.policies(t, root.children)
	case slices.ContainsFunc(root.children, isSection):
		c.sections(t, root)
	default:
		c.snippet(t, c.unwrapped(root))
	}
}

// inherit marks sections as taken from the outer scope.
func (t *Tree) inherit(list ...section) {
	for _, s := range list {
		t.parts[s].inherits = true
	}
}

// policies compiles a whole document. Missing sections are inherited from the outer scope.
func (c *compiler) policies(t *Tree, roots []*element) {
	for _, extra := range roots[1:] {
		c.refuse(extra.src, extra.at, "<%s> cannot follow </policies>; a document must have a single root element", extra.name)
	}
	if c.noText(roots[0]) {
		c.sections(t, roots[0])
	}
	for _, s := range []section{inbound, outbound, onError} {
		if t.parts[s].inherits {
			t.omitted |= in(s)
		}
	}
}

// sections compiles <inbound>, <backend>, <outbound> and <on-error>.
func (c *compiler) sections(t *Tree, around *element) {
	seen := map[section]bool{}
	for _, e := range around.children {
		s, is := parseSection(e.name)
		switch {
		case !is:
			c.refuse(e.src, e.at, "<%s> is not a section; the sections are inbound, backend, outbound and on-error", e.name)
		case seen[s]:
			c.refuse(e.src, e.at, "duplicate section <%s>", e.name)
		case c.known(e, nil) && c.noText(e):
			c.section = s
			t.parts[s] = block{steps: c.steps(e.children), file: e.src.name, at: e.src.position(e.at)}
			if c.missing != "" { // the section's elements are not known
				t.parts[s] = block{steps: []step{{name: e.name, scope: c.scope, file: e.src.name, at: e.src.position(e.at), run: refuseWithout(c.missing)}}}
				c.missing = ""
			}
		}
		seen[s] = seen[s] || is
	}
}

// unwrapped returns a fragment's elements.
func (c *compiler) unwrapped(root *element) *element {
	if len(root.children) == 1 && root.children[0].name == "fragment" && c.noText(root.children[0]) {
		return root.children[0]
	}
	return root
}

// snippet compiles elements outside of any section. They belong to the first
// section that allows all of them, and run after the steps of the outer scope;
// in the backend section they replace these.
func (c *compiler) snippet(t *Tree, root *element) {
	c.section = c.home(root)
	steps := c.steps(root.children)
	if c.section != backend {
		before := step{name: "base", scope: c.scope, file: root.src.name, at: root.src.position(root.at), outer: true, run: runOuter}
		steps = append([]step{before}, steps...)
	}
	t.parts[c.section] = block{steps: steps}
}

// home returns the first section that allows all elements below e.
func (c *compiler) home(e *element) section {
	set := c.shared(e, everywhere)
	for s := range section(sectionCount) {
		if set.has(s) {
			return s
		}
	}
	return inbound
}

// shared returns those of a set of sections that allow all elements below e.
func (c *compiler) shared(e *element, set sections) sections {
	for _, child := range e.children {
		if k := c.row(child.name); k != nil {
			set &= k.in
		}
		if !slices.Contains([]string{"return-response", "send-request", "send-one-way-request"}, child.name) {
			set = c.shared(child, set)
		}
	}
	return set
}
