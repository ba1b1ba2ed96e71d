package policy

import (
	"context"
	"slices"
)

// includeKind is <include-fragment fragment-id="…" />: it is replaced by the
// steps of a fragment, compiled for the enclosing section.
func includeKind() kind {
	return kind{
		name: "include-fragment", in: everywhere,
		attributes: []attr{{name: "fragment-id", required: true, want: wantName, refers: RefFragment}},
		compile:    compileInclude,
	}
}

func compileInclude(c *compiler, e *element, t terms) runner {
	id := t["fragment-id"].constant()
	d, known := c.o.Fragments[id]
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
	c.included += len(d.Text)
	if c.included > maxIncluded {
		c.refuse(e.src, t["fragment-id"].at, "the included fragments exceed %d bytes", maxIncluded)
		return nil
	}
	root := c.fragment(id, d)
	if root == nil {
		return nil
	}
	c.includes = append(c.includes, id)
	steps := c.steps(root.children)
	c.includes = c.includes[:len(c.includes)-1]
	c.flow = nestedFlow(steps)
	note := "fragment " + id
	return func(ctx context.Context, r *run) error {
		_ = r.did(note)
		return r.steps(ctx, steps)
	}
}

// maxIncluded limits the bytes of fragments in one document, each counted as
// often as it is included.
const maxIncluded = 8 * MaxText

// fragment reads a fragment, once; nil if it cannot be used.
func (c *compiler) fragment(id string, d Document) *element {
	if root, done := c.fragments[id]; done {
		if root != nil {
			c.noText(root) // a missing named value must be found at each include
		}
		return root
	}
	c.fragments[id] = nil
	src, ok := newSource(d, c.o)
	if !ok {
		c.report.refuse(src, 0, "", "the fragment exceeds %d bytes, including named values", MaxText)
		return nil
	}
	root, m := readMarkup(src, c.report, MaxElements)
	src.xml = !m.typed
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
