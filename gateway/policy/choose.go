package policy

import (
	"context"
	"fmt"
)

// chooseKind is <choose> with <when condition="…"> and <otherwise>: it runs
// only the first branch whose condition is true.
func chooseKind() kind {
	return kind{name: "choose", in: everywhere, content: elements, compile: compileChoose}
}

// choose is a compiled <choose> with its branches in order.
type choose struct {
	branches  []branch
	otherwise []step
}

type branch struct {
	condition *term
	line      int // line number
	steps     []step
}

func compileChoose(c *compiler, e *element, _ terms) runner {
	if !c.only(e, "when", "otherwise") {
		return nil
	}
	out := &choose{}
	last, remaining := false, successStatuses()
	for i, child := range e.children {
		if !c.room(child) {
			return nil
		}
		if last {
			c.refuse(child.src, child.at, "<%s> cannot follow <otherwise>, which must come last", child.name)
		}
		if child.name == "otherwise" {
			last = true
			out.otherwise = c.branch(child, "otherwise", nil).steps
			c.markErrorsOnly(out.otherwise, nil, remaining)
			continue
		}
		when := []attr{{name: "condition", required: true, code: true, want: wantBool}}
		b := c.branch(child, fmt.Sprintf("when[%d]", i+1), when)
		out.branches = append(out.branches, b)
		remaining = c.markErrorsOnly(b.steps, b.condition, remaining)
	}
	if len(out.branches) == 0 {
		c.refuse(e.src, e.at, "<choose> must contain at least one <when>")
	}
	c.flow = out.flow
	return out.run
}

// branch compiles <when> or <otherwise>.
func (c *compiler) branch(e *element, name string, table []attr) branch {
	c.path = append(c.path, name)
	defer func() { c.path = c.path[:len(c.path)-1] }()
	t, _ := c.terms(e, table)
	c.noText(e)
	return branch{condition: t["condition"], line: e.src.position(e.at).Line, steps: c.steps(e.children)}
}

// markErrorsOnly marks the steps of the branch that was just compiled if responses with the given
// statuses cannot take it. It returns the statuses that can reach the next branch. condition is nil
// for <otherwise>.
func (c *compiler) markErrorsOnly(steps []step, condition *term, statuses []int) (remaining []int) {
	taken := false
	for _, status := range statuses {
		isTrue, known := condition.forStatus(status)
		taken = taken || isTrue || !known
		if !isTrue {
			remaining = append(remaining, status)
		}
	}
	for i := len(c.inner) - len(steps); i < len(c.inner); i++ {
		c.inner[i].errorsOnly = !taken
	}
	return remaining
}

// forStatus evaluates a condition that may depend only on the status of the response.
func (t *term) forStatus(status int) (isTrue, known bool) {
	if t == nil || t.program == nil || !t.program.Reads().Names("context.Response.StatusCode") {
		return false, false
	}
	v, known := t.program.EvalForStatus(status)
	return known && v.IsTrue(), known
}

func (o *choose) run(ctx context.Context, r *run) error {
	for i := range o.branches {
		if !o.branches[i].condition.isTrue(r, false) {
			continue
		}
		if r.x.Trace != nil {
			r.note(fmt.Sprintf("when %d of %d", i+1, len(o.branches)) + o.passed(i))
		}
		return r.steps(ctx, o.branches[i].steps)
	}
	if r.x.Trace != nil {
		r.note("otherwise" + o.passed(len(o.branches)))
	}
	return r.steps(ctx, o.otherwise)
}

// passed returns a text that lists the first n conditions as false. The note
// holds their values in the same order.
func (o *choose) passed(n int) string {
	if n == 0 {
		return ""
	}
	parts := make([]string, n)
	for i := range parts {
		parts[i] = fmt.Sprintf("%d (line %d)", i+1, o.branches[i].line)
	}
	if n == 1 {
		return ", because condition " + parts[0] + " was false"
	}
	return ", because conditions " + list(parts) + " were false"
}
