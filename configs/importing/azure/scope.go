package azure

import (
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"meridian/configs/importing"
)

// Limits for evaluating the expressions of all files.
const (
	maxSteps    = 10_000_000 // calls, accesses and values
	maxBytes    = 64 << 20   // total size of the resulting strings
	maxCopies   = 800        // the limit of Resource Manager
	maxEvaluate = 60         // nesting of variables and parameters that refer to each other
)

// budget tracks how much of these limits remains.
type budget struct{ steps, size int }

// take deducts one step and size bytes, and reports whether the budget
// still has room.
func (b *budget) take(size int) bool {
	b.steps--
	b.size -= size
	return b.steps > 0 && b.size > 0
}

// scope holds the values that the expressions of one template can refer to.
type scope struct {
	parameters map[string]any // by name in lower case, evaluated; unresolved if they have no value
	variables  any            // not evaluated
	known      map[string]any // variables, evaluated, by name in lower case
	resources  node           // of the template, not evaluated
	outputs    map[string]any // of its nested deployments, by the argument of reference() in lower case
	copies     map[string]int // copyIndex by name of the loop; "" is the innermost
	lambda     map[string]any // variables of the lambdas around, by name in lower case
	functions  map[string]function
	budget     *budget
	depth      int
}

// evaluate returns a value of a template with its expressions replaced.
func (s *scope) evaluate(v any) any {
	defer func() { s.depth-- }()
	if s.depth++; s.depth > maxEvaluate+maxDepth {
		return unresolved("the expressions are nested too deeply or refer to each other")
	}
	if !s.budget.take(len(importing.Text(v))) {
		return unresolved("the template produces too much data")
	}
	switch v := v.(type) {
	case string:
		return s.text(v)
	case []any:
		out := make([]any, 0, len(v))
		for _, item := range v {
			out = append(out, s.evaluate(item))
		}
		return out
	case map[string]any:
		return s.members(v)
	}
	return v
}

// members evaluates the keys and values of an object. The entries under copy are loops,
// each of which produces a list.
func (s *scope) members(v map[string]any) map[string]any {
	out := make(map[string]any, len(v))
	for _, key := range (node{v: v}).keys() {
		if loops, ok := v[key].([]any); ok && key == "copy" {
			for _, loop := range loops {
				object, _ := loop.(map[string]any)
				out[node{v: loop}.get("name").text()] = s.expandLoop(object)
			}
			continue
		}
		name := key
		if text, ok := s.text(key).(string); ok && !hasUnresolved(text) {
			name = text
		}
		out[name] = s.evaluate(v[key])
	}
	return out
}

// text evaluates a string.
func (s *scope) text(text string) any {
	source, ok := expressionIn(text)
	if !ok {
		if strings.HasPrefix(text, "[[") {
			return text[1:]
		}
		return text
	}
	e, err := parseExpression(source)
	if err != nil {
		return unresolved(fmt.Sprintf("cannot parse expression %.80q: %v", text, err))
	}
	return s.run(e)
}

// expandLoop returns the list that a copy loop produces.
func (s *scope) expandLoop(loop map[string]any) any {
	n := node{v: loop}
	name := n.get("name").text()
	count, ok := intOf(s.evaluate(n.get("count").v))
	if !ok || count < 0 || count > maxCopies {
		return unresolved(fmt.Sprintf("the count of copy loop %.40q is unknown or out of range", name))
	}
	list := make([]any, 0, count)
	for i := range count {
		list = append(list, s.with(name, i).evaluate(n.get("input").v))
	}
	return list
}

// with returns the scope for iteration i of a copy loop.
func (s *scope) with(name string, i int) *scope {
	inner := *s
	inner.copies = map[string]int{}
	maps.Copy(inner.copies, s.copies)
	inner.copies[""], inner.copies[strings.ToLower(name)] = i, i
	return &inner
}

// run evaluates an expression.
func (s *scope) run(e *expression) any {
	if !s.budget.take(len(e.text)) {
		return unresolved("the expressions take too many steps to evaluate")
	}
	switch {
	case e.of != nil:
		return access(s.run(e.of), s.run(e.args[0]))
	case e.num:
		return json.Number(e.text)
	case !e.call:
		return e.text
	}
	return s.call(e)
}

// access returns a member or an entry of a value.
func access(of, which any) any {
	if isUnresolved(of) {
		return of
	}
	if list, ok := of.([]any); ok {
		if i, ok := intOf(which); ok && i >= 0 && i < len(list) {
			return list[i]
		}
		return unresolved(fmt.Sprintf("the list has no entry at index %.20s", importing.Text(which)))
	}
	name := importing.Text(which)
	if _, v := lookup(of, name); v != nil {
		return v
	}
	return unresolved(fmt.Sprintf("the object has no property %.40q", name))
}

// intOf converts a value to an integer.
func intOf(v any) (int, bool) {
	n, err := strconv.Atoi(importing.Text(v))
	return n, err == nil
}

// parameter returns the value of a parameter.
func (s *scope) parameter(name string) any {
	if v, known := s.parameters[strings.ToLower(name)]; known {
		return v
	}
	return unresolved(fmt.Sprintf("parameter %.60q is not declared", name))
}

// variable returns the value of a variable.
func (s *scope) variable(name string) any {
	key := strings.ToLower(name)
	if v, known := s.known[key]; known {
		return v
	}
	_, raw := lookup(s.variables, name)
	loop := s.looped(name)
	if raw == nil && loop == nil {
		return unresolved(fmt.Sprintf("variable %.60q is not declared", name))
	}
	s.known[key] = unresolved(fmt.Sprintf("variable %.60q refers to itself", name))
	if raw != nil {
		s.known[key] = s.evaluate(raw)
	} else {
		s.known[key] = s.expandLoop(loop)
	}
	return s.known[key]
}

// looped returns the loop that makes a variable; nil if there is none.
func (s *scope) looped(name string) map[string]any {
	_, loops := lookup(s.variables, "copy")
	for _, loop := range (node{v: loops}).items() {
		if strings.EqualFold(loop.get("name").text(), name) {
			object, _ := loop.v.(map[string]any)
			return object
		}
	}
	return nil
}
