package policy

import (
	"cmp"
	"slices"
	"strings"

	"meridian/gateway/policy/expr"
)

// Guard is one condition that a request must meet to be served. Comparing the guards of two programs shows
// whether the second admits a request that the first refuses. The zero Guard refuses every request.
//
// Only Name may be shown, because the other fields can contain secrets.
type Guard struct {
	Name    string
	When    string  // the conditions of the enclosing branches, outermost first
	Test    string  // what it examines, and how
	Allowed []Range // the values that pass the test; nil if it has no list of them
}

// Range is the strings from From up to, but not including, To.
type Range struct{ From, To string }

// redirects is the Test of a redirect. It counts as a guard because its requests reach no backend.
const redirects = "redirect"

// afterAll sorts after every address and every text.
const afterAll = "\xff"

// Only returns the Range with one value.
func Only(value string) Range { return Range{value, value + "\x00"} }

// AtLeast returns the Range of a value and all that sort after it.
func AtLeast(value string) Range { return Range{value, afterAll} }

// implies reports whether g refuses every request that other refuses.
func (g *Guard) implies(other *Guard) bool {
	switch {
	case !strings.HasPrefix(other.When, g.When):
		return false
	case g.Test == "":
		return true
	case g.Test != other.Test:
		return false
	case other.Allowed == nil, slices.Equal(g.Allowed, other.Allowed):
		return true
	}
	isNew := func(r Range) bool {
		return !slices.ContainsFunc(other.Allowed, func(o Range) bool { return o.From <= r.From && r.To <= o.To })
	}
	return g.Allowed != nil && !slices.ContainsFunc(g.Allowed, isNew)
}

// LostGuards names the guards in before that no guard in after implies.
func LostGuards(before, after []Guard) (names []string) {
	next := 0 // long lists usually keep their order, so each search begins where the last one has ended
	for i := range before {
		kept := false
		for n := 0; n < len(after) && !kept; n++ {
			kept = after[next].implies(&before[i])
			next = (next + 1) % len(after)
		}
		if !kept && !slices.Contains(names, before[i].Name) {
			names = append(names, before[i].Name)
		}
	}
	return names
}

// Identity holds the properties of a route on which the guards of a program depend. It is comparable.
type Identity [11]write

// IdentityOf returns what a program, which may be nil, reads of a route.
func (p *Program) IdentityOf(a *expr.API, op *expr.Operation, product *expr.Product) (out Identity) {
	if p == nil {
		return out
	}
	op, product = cmp.Or(op, &expr.Operation{}), cmp.Or(product, &expr.Product{})
	for i, w := range (Identity{
		{"api.id", a.ID},
		{"api.name", a.Name},
		{"api.path", a.Path},
		{"api.version", a.Version},
		{"api.revision", a.Revision},
		{"operation.id", op.ID},
		{"operation.name", op.Name},
		{"operation.method", op.Method},
		{"operation.urltemplate", op.URLTemplate},
		{"product.id", product.ID},
		{"product.name", product.Name},
	}) {
		if p.reads.Includes("context." + w.target) {
			out[i] = write{w.target, w.text + "\x00"}
		}
	}
	return out
}

// Guards returns the guards of a program, which may be nil, on a route.
func (p *Program) Guards(route Identity) []Guard {
	if p == nil {
		return nil
	}
	w := guardWalk{program: p, writes: route[:]}
	w.steps(p.switches, inbound, 0, "")
	w.section(inbound, len(p.levels)-1, "")
	w.section(backend, len(p.levels)-1, "")
	return w.guards
}

// inboundGuards returns the guards of the inbound section at a level, including those that it inherits.
func (p *Program) inboundGuards(level int) []Guard {
	w := guardWalk{program: p, allowsRedirect: true}
	w.section(inbound, level, "")
	return w.guards
}

// guardWalk collects guards in the order in which a request meets them.
type guardWalk struct {
	program *Program
	guards  []Guard
	writes  []write // of the steps so far

	allowsRedirect bool // a redirect of all requests makes up for every guard
	sent           bool // the request may have reached the backend
}

func (w *guardWalk) section(s section, level int, when string) (refuses bool) {
	for level >= 0 && w.program.levels[level].parts[s].inherits {
		level--
	}
	return level >= 0 && w.steps(w.program.levels[level].parts[s].steps, s, level, when)
}

// isOutermost reports whether <base /> in the backend section of a level stands for the default forward-request.
func (w *guardWalk) isOutermost(level int) bool {
	return !slices.ContainsFunc(w.program.levels[:level], func(t *Tree) bool { return !t.parts[backend].inherits })
}

// steps adds the guards of a list of steps, and reports whether it refuses every request.
func (w *guardWalk) steps(list []step, s section, level int, when string) (refuses bool) {
	for i := 0; i < len(list) && !refuses; i++ {
		switch st := &list[i]; {
		case st.name == "forward-request", st.outer && s == backend && w.isOutermost(level):
			w.sent = true
		case st.outer:
			refuses = w.section(s, level-1, when)
		case st.access == nil:
			refuses = w.steps(st.inner, s, level, when)
		case st.name == "choose":
			w.branches(st, s, level, when)
		default:
			refuses = w.add(st, when)
		}
	}
	return refuses
}

func (w *guardWalk) branches(choose *step, s section, level int, when string) {
	rest := choose.inner
	for _, b := range choose.access.branches {
		n := 0
		for n < len(rest) && strings.HasPrefix(rest[n].path, choose.path+"/"+b.name+"/") {
			n++
		}
		condition := ""
		if b.condition != "" {
			condition = b.condition + w.inputsOf(b.condition) + "\x00"
		}
		// A branch that refuses takes no request away from the guards of later ones.
		if !w.steps(rest[:n], s, level, when+condition) {
			when += "not " + condition
		}
		rest = rest[n:]
	}
}

func (w *guardWalk) add(s *step, when string) (refuses bool) {
	for _, g := range s.access.guards {
		if g.Test == redirects && w.allowsRedirect && when == "" {
			g.Test = ""
		} else if s.access.inBranch && when == "" {
			break
		}
		if g.Name, g.When = s.describe(), when; w.sent {
			g.When += "too late for the backend"
		}
		if refuses = g.Test == "" || g.Test == redirects; !refuses {
			g.Test += w.inputsOf(g.Test)
		}
		w.guards = append(w.guards, g)
	}
	if out := s.access.write; out.text != "" {
		w.writes = append(w.writes, write{out.target, digest(when + out.text + w.inputsOf(out.text))})
	}
	return refuses
}

// inputsOf identifies the earlier steps that set something which text mentions. A check is only as
// strict as the variables and headers that it reads.
func (w *guardWalk) inputsOf(text string) string {
	var inputs strings.Builder
	text = strings.ReplaceAll(strings.ToLower(text), "?.", ".")
	for _, earlier := range w.writes {
		if strings.Contains(text, earlier.target) {
			inputs.WriteString(earlier.text)
		}
	}
	if inputs.Len() == 0 {
		return ""
	}
	return digest(inputs.String())
}
