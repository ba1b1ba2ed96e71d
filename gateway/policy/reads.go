package policy

import (
	"slices"
	"strings"

	"meridian/gateway/policy/expr"
)

// noteAttributeReads records the header, query parameter or variable that an element's attributes name.
func (c *compiler) noteAttributeReads(element string, t terms) {
	note := func(collection string, name *term) {
		switch {
		case name == nil:
		case name.program != nil:
			c.reads.Add(collection)
		default:
			c.reads.Add(collection + "." + strings.TrimSpace(name.literal))
		}
	}
	note(expr.RequestHeaders, t["header-name"])
	note(expr.RequestQuery, t["query-parameter-name"])
	if element == "check-header" {
		note(expr.RequestHeaders, t["name"])
	}
	if element == "return-response" {
		note(expr.Variables, t["response-variable-name"])
	}
}

// successBody is in the reads of a step that may read the body of a response with status 200 or
// 206, as opposed to one that reads only error responses.
const successBody = "success.body"

// noteExpressionReads records what an expression of the current element reads.
func (c *compiler) noteExpressionReads(p *expr.Program) {
	c.reads = append(c.reads, p.Reads()...)
	needsMoreThanStatus := func(status int) bool {
		_, known := p.EvalForStatus(status)
		return !known
	}
	if p.Reads().Includes(expr.ResponseBody) && slices.ContainsFunc(successStatuses(), needsMoreThanStatus) {
		c.reads.Add(successBody)
	}
}

// resultVariable returns the variable in which an element stores what it has computed from its
// values, or "" if there is none or its name is computed.
func resultVariable(element string, t terms) string {
	switch element {
	case "set-variable":
		return t["name"].constant()
	case "send-request":
		return t["response-variable-name"].constant()
	case "set-header":
		return headerVariable + strings.TrimSpace(t["name"].constant())
	case "set-query-parameter":
		return queryVariable
	}
	return ""
}

// noteBodyRead records that the current element reads the body that it replaces.
func (c *compiler) noteBodyRead() {
	switch {
	case c.response: // a response from a variable, or a copy of the request
		c.reads = append(c.reads, expr.AnyResponseBody, expr.RequestBody)
	case c.toResponse():
		c.reads = append(c.reads, expr.AnyResponseBody, expr.ResponseBody, successBody)
	default:
		c.reads.Add(expr.RequestBody)
	}
}

// reachable lists the steps that a section can run, in order, starting at a level. It includes
// nested steps and those that <base /> inherits, but not the switches.
func (p *Program) reachable(s section, level int) (out []*step) {
	if level = p.definingLevel(s, level); level < 0 {
		return nil
	}
	out = appendSteps(nil, p.levels[level].parts[s].steps)
	if i := slices.IndexFunc(out, func(s *step) bool { return s.outer }); i >= 0 {
		out = slices.Insert(out, i+1, p.reachable(s, level-1)...)
	}
	return out
}

func appendSteps(out []*step, steps []step) []*step {
	for i := range steps {
		out = appendSteps(append(out, &steps[i]), steps[i].inner)
	}
	return out
}

// collectReads combines what the reachable steps read.
func (p *Program) collectReads() {
	for section := range section(sectionCount) {
		for _, s := range p.reachable(section, len(p.levels)-1) {
			p.reads = append(p.reads, s.reads...)
			if section != onError && !s.onlyObserves() {
				p.inputs = append(p.inputs, s.reads...)
			}
		}
	}
	slices.Sort(p.reads)
	slices.Sort(p.inputs)
	p.reads, p.inputs = slices.Clone(slices.Compact(p.reads)), slices.Clone(slices.Compact(p.inputs))
	p.bodies = p.findBodyUses()
}

// onlyObserves reports whether the step logs or counts what it reads, so that this cannot
// appear in a response.
func (s *step) onlyObserves() bool {
	return s.isLimit() || s.records() || strings.Contains(s.path, "send-one-way-request[")
}

// records reports whether the step only writes a trace, a log or a metric.
func (s *step) records() bool {
	return s.name == "trace" || s.name == "log-to-eventhub" || strings.HasSuffix(s.name, "-metric")
}
