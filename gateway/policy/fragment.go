package policy

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// includeKind is <include-fragment fragment-id="…" />: it is replaced by the
// steps of a fragment, compiled for the enclosing section.
// That section must therefore allow all elements of the fragment.
func includeKind() kind {
	return kind{
		name: "include-fragment", in: everywhere,
		attributes: []attr{{name: "fragment-id", required: true, want: wantName, refers: RefFragment}},
		compile:    compileInclude,
	}
}

func compileInclude(c *compiler, e *element, t terms) runner {
	id := t["fragment-id"].constant()
	d, known := c.o.fragment(id)
	switch {
	case !known:
		c.refuse(e.src, t["fragment-id"].at, "fragment %q does not exist", id)
		return nil
	case slices.Contains(c.includes, id):
		c.refuse(e.src, t["fragment-id"].at, "fragment %q includes itself through %s", id, list(c.includes))
		return nil
	case len(c.includes) >= MaxIncludes:
		c.refuse(e.src, t["fragment-id"].at, "fragments are nested more than %d levels deep", MaxIncludes)
		return nil
	}
	if !c.countIncluded(t["fragment-id"], len(d.Text)) {
		return nil
	}
	root := c.fragment(id)
	if root == nil {
		return nil
	}
	f := c.compileFragment(id, root)
	c.report.merge(&f.report)
	if !c.count(e, f.elements) || !c.countIncluded(t["fragment-id"], f.included) || !c.inherit(root.src, &f.findings) {
		return nil
	}
	steps := f.steps
	c.inner, c.flow = steps, nestedFlow(steps)
	note := "fragment " + id
	return func(ctx context.Context, r *run) error {
		_ = r.did(note)
		return r.steps(ctx, steps)
	}
}

// maxIncluded limits the bytes of fragments in one document, each counted as
// often as it is included.
const maxIncluded = 8 * MaxText

// countIncluded counts the bytes of a fragment against maxIncluded.
func (c *compiler) countIncluded(id *term, bytes int) bool {
	c.included += bytes
	if c.included > maxIncluded {
		c.refuse(id.src, id.at, "the included fragments exceed %d bytes", maxIncluded)
	}
	return c.included <= maxIncluded
}

// inclusion is everything that the steps of a fragment depend on. Documents that include a fragment
// at the same position share its steps. Steps hold no counters or cached data, and derive the keys of
// those from the request.
type inclusion struct {
	id            string
	scope         Scope
	section       section
	path          string
	asked         string
	subscriptions bool
}

// compiledFragment is the result of compiling a fragment.
type compiledFragment struct {
	findings
	steps  []step
	report report
}

// compileFragment compiles a fragment for the current position, unless another document has done so.
func (c *compiler) compileFragment(id string, root *element) *compiledFragment {
	key := inclusion{
		id: id, scope: c.scope, section: c.section, subscriptions: c.o.Subscriptions,
		path: strings.Join(c.path, "/"), asked: strings.Join(c.asked, " "),
	}
	return compileOnce(c.o, key, func() *compiledFragment { return c.compileSteps(id, root) })
}

func (c *compiler) compileSteps(id string, root *element) *compiledFragment {
	c.parseFragment(id) // records that the result depends on the text
	f, inner := &compiledFragment{}, *c
	inner.findings, inner.report, inner.inner = newFindings(), &f.report, nil
	inner.path, inner.includes = slices.Clone(c.path), append(slices.Clip(c.includes), id)
	f.steps = inner.steps(root.children)
	f.findings = inner.findings
	seen := map[Reference]bool{}
	f.references = slices.DeleteFunc(f.references, func(r Reference) bool {
		repeated := seen[r]
		seen[r] = true
		return repeated
	})
	return f
}

// inherit adds the findings of an included fragment, except for its counts.
func (c *compiler) inherit(fragment *source, f *findings) bool {
	copied := len(f.dependencies) + len(f.references) + len(f.bases) + len(f.secrets) + len(f.fragments)
	if !c.o.Library.charge(contributor{file: fragment.name}, findingBytes*copied) {
		return false
	}
	c.dependencies = append(c.dependencies, f.dependencies...)
	c.references = append(c.references, f.references...)
	c.bases = append(c.bases, f.bases...)
	c.secrets = append(c.secrets, f.secrets...)
	for _, name := range slices.Sorted(maps.Keys(f.once)) {
		c.useOnce(f.once[name])
	}
	maps.Copy(c.fragments, f.fragments)
	c.limitsRate = c.limitsRate || f.limitsRate
	c.usesQuotas = c.usesQuotas || f.usesQuotas
	c.usesHTTPCache = c.usesHTTPCache || f.usesHTTPCache
	return true
}

// parsedFragment is the result of parsing a fragment.
type parsedFragment struct {
	root   *element // nil if the fragment cannot be used
	report report
}

// parseFragment parses a fragment, unless another document has done so.
func (c *compiler) parseFragment(id string) *parsedFragment {
	type fragmentID string
	return compileOnce(c.o, fragmentID(id), func() *parsedFragment {
		d, _ := c.o.fragment(id)
		return c.readFragment(d)
	})
}

func (c *compiler) readFragment(d Document) *parsedFragment {
	f, library := &parsedFragment{}, c.o.Library
	src, ok := newSource(d, c.o)
	if !ok {
		f.report.refuse(src, 0, "", "the fragment exceeds %d bytes, including named values", MaxText)
		return f
	}
	root, m := readMarkup(src, &f.report)
	src.xml = !m.typed
	library.chargeText(src)
	library.charge(contributor{file: src.name}, parsedBytes*m.elements)
	f.root = root
	return f
}

// fragment returns the root of a fragment, or nil if it cannot be used.
func (c *compiler) fragment(id string) *element {
	if root, done := c.fragments[id]; done {
		if root != nil {
			c.noText(root) // a missing named value must be found at each include
		}
		return root
	}
	c.fragments[id] = nil
	parsed := c.parseFragment(id)
	c.report.merge(&parsed.report)
	if parsed.root == nil {
		return nil
	}
	root, src := parsed.root, parsed.root.src
	c.secrets = append(c.secrets, src.secrets...)
	if len(root.children) > 0 && root.children[0].name == "policies" {
		c.report.refuse(src, root.children[0].at, "", "the root element of a fragment must be <fragment>, not <policies>")
		return nil
	}
	if root = c.unwrapped(root); !c.noText(root) {
		return nil
	}
	c.fragments[id] = root
	return root
}

// outerKind is <base />: the same section of the next outer scope.
func outerKind() kind {
	return kind{name: "base", in: everywhere, compile: func(c *compiler, _ *element, _ terms) runner {
		c.flow = outerFlow
		return runOuter
	}}
}

func runOuter(ctx context.Context, r *run) error {
	_ = r.did("the outer scope")
	if state := r.cacheLookup; state != nil {
		state.bases = append(state.bases, r.stepAddress(r.step))
		defer func() { state.bases = state.bases[:len(state.bases)-1] }()
	}
	return r.part(ctx, r.level-1)
}
