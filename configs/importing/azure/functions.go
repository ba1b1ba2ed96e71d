package azure

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"meridian/configs/importing"
)

// call evaluates a function call. The result is unresolved if the function is unknown
// or only Azure can evaluate it.
func (s *scope) call(e *expression) any {
	name := strings.TrimPrefix(strings.ToLower(e.text), "sys.")
	switch {
	case name == "if" && len(e.args) == 3:
		switch strings.ToLower(importing.Text(s.run(e.args[0]))) {
		case "true":
			return s.run(e.args[1])
		case "false":
			return s.run(e.args[2])
		}
		return unresolved("the condition of if() cannot be evaluated")
	case name == "coalesce":
		for _, arg := range e.args {
			if v := s.run(arg); v != nil {
				return v
			}
		}
		return nil
	case slices.Contains([]string{"map", "filter", "sort", "toobject", "reduce"}, name):
		return s.charge(s.lambdas(name, e.args))
	}
	c := &call{scope: s, name: name}
	for _, arg := range e.args {
		c.args = append(c.args, s.run(arg))
	}
	if s.functions == nil {
		s.functions = functions()
	}
	if answer := s.functions[name]; answer != nil {
		if v := answer(c); v != (unknown{}) {
			return s.charge(v)
		}
	}
	return unresolved(fmt.Sprintf("%.60s() can only be evaluated by Azure", e.text))
}

// charge deducts the size of v from the budget. It returns v, or an unresolved value if
// the budget is exhausted.
func (s *scope) charge(v any) any {
	if !s.budget.take(sizeOf(v, s.budget.size)) {
		return unresolved("the expressions produce too much data")
	}
	return v
}

// sizeOf returns the approximate size of a value in bytes, counting shared parts each
// time they occur. It stops counting once the size exceeds most.
func sizeOf(v any, most int) int {
	size := 16
	switch v := v.(type) {
	case string:
		return size + len(v)
	case []any:
		for _, item := range v {
			if size > most {
				break
			}
			size += sizeOf(item, most-size)
		}
	case map[string]any:
		for key, item := range v {
			if size > most {
				break
			}
			size += len(key) + sizeOf(item, most-size)
		}
	}
	return size
}

// call is a function with its arguments, evaluated.
type call struct {
	*scope
	name string // in lower case
	args []any
}

// function evaluates a call.
type function func(c *call) any

// unknown is the result of a function that cannot be evaluated.
type unknown struct{}

// text returns an argument that is a single value; empty if there is none.
func (c *call) text(i int) string {
	if i < len(c.args) {
		return importing.Text(c.args[i])
	}
	return ""
}

// list returns the first argument if it is a list.
func (c *call) list() ([]any, bool) {
	if len(c.args) == 0 {
		return nil, false
	}
	list, ok := c.args[0].([]any)
	return list, ok
}

// unresolved returns an unresolved result whose reason starts with the function name.
func (c *call) unresolved(why string) any { return unresolved(c.name + "() " + why) }

// functions are the functions evaluated here, by name in lower case.
func functions() map[string]function {
	return map[string]function{
		"parameters":             func(c *call) any { return c.parameter(c.text(0)) },
		"variables":              func(c *call) any { return c.variable(c.text(0)) },
		"lambdavariables":        lambdaVariable,
		"reference":              func(c *call) any { return c.deployed(c.text(0)) },
		"copyindex":              copyIndex,
		"resourceid":             resourceID,
		"subscriptionresourceid": resourceID,
		"tenantresourceid":       resourceID,
		"extensionresourceid":    resourceID,

		"true":  func(*call) any { return true },
		"false": func(*call) any { return false },
		"null":  func(*call) any { return nil },
		"and":   func(c *call) any { return junction(false, c.args) },
		"or":    func(c *call) any { return junction(true, c.args) },
		"not":   withResolvedArgs(1, func(c *call) any { return !strings.EqualFold(c.text(0), "true") }),
		"bool":  withResolvedArgs(1, func(c *call) any { return strings.EqualFold(c.text(0), "true") || c.text(0) == "1" }),
		"int":   withResolvedArgs(1, func(c *call) any { return json.Number(c.text(0)) }),
		"json":  withResolvedArgs(1, parsedJSON),
		"empty": withResolvedArgs(1, func(c *call) any { return lengthOf(c.args[0]) == 0 }),

		"equals":     withResolvedArgs(2, func(c *call) any { return reflect.DeepEqual(c.args[0], c.args[1]) }),
		"contains":   withResolvedArgs(2, func(c *call) any { return contains(c.args[0], c.args[1]) }),
		"startswith": withResolvedArgs(2, func(c *call) any { return strings.HasPrefix(strings.ToLower(c.text(0)), strings.ToLower(c.text(1))) }),
		"endswith":   withResolvedArgs(2, func(c *call) any { return strings.HasSuffix(strings.ToLower(c.text(0)), strings.ToLower(c.text(1))) }),

		"add":             ofNumbers(func(a, b int64) any { return a + b }),
		"sub":             ofNumbers(func(a, b int64) any { return a - b }),
		"mul":             ofNumbers(func(a, b int64) any { return a * b }),
		"div":             ofNumbers(func(a, b int64) any { return a / b }),
		"mod":             ofNumbers(func(a, b int64) any { return a % b }),
		"greater":         ofNumbers(func(a, b int64) any { return a > b }),
		"greaterorequals": ofNumbers(func(a, b int64) any { return a >= b }),
		"less":            ofNumbers(func(a, b int64) any { return a < b }),
		"lessorequals":    ofNumbers(func(a, b int64) any { return a <= b }),

		"concat":  concat,
		"format":  format,
		"tolower": eachText(strings.ToLower),
		"toupper": eachText(strings.ToUpper),
		"trim":    eachText(strings.TrimSpace),
		"string":  stringOf,
		"replace": replaced,
		"uri":     joinURI,
		"split":   split,
		"join":    joinedText,

		"substring": part,
		"take":      part,
		"skip":      part,
		"first":     func(c *call) any { return edge(c, func(n int) int { return 0 }) },
		"last":      func(c *call) any { return edge(c, func(n int) int { return n - 1 }) },

		"length":       withPartialArg(func(c *call) any { return number(lengthOf(c.args[0])) }),
		"tryget":       withPartialArg(func(c *call) any { _, v := lookup(c.args[0], c.text(1)); return v }),
		"createarray":  func(c *call) any { return append([]any{}, c.args...) },
		"array":        arrayOf,
		"range":        rangeOf,
		"items":        itemsOf,
		"createobject": objectOf,
		"union":        union,
		"shallowmerge": shallowMerge,
	}
}

// withResolvedArgs wraps a function that needs exactly n fully resolved arguments. If
// an argument is unresolved, so is the result.
func withResolvedArgs(n int, answer function) function {
	return func(c *call) any {
		if why := firstUnresolved(c.args); why != "" {
			return unresolved(why)
		}
		if len(c.args) != n {
			return unknown{}
		}
		return answer(c)
	}
}

// withPartialArg wraps a function whose first argument may contain unresolved parts.
func withPartialArg(answer function) function {
	return func(c *call) any {
		if len(c.args) == 0 || isUnresolved(c.args[0]) {
			return unknown{}
		}
		return answer(c)
	}
}

// ofNumbers evaluates functions of two whole numbers.
func ofNumbers(answer func(a, b int64) any) function {
	two := withResolvedArgs(2, func(c *call) any {
		a, errA := strconv.ParseInt(c.text(0), 10, 64)
		b, errB := strconv.ParseInt(c.text(1), 10, 64)
		switch {
		case errA != nil || errB != nil:
			return c.unresolved("requires integer arguments")
		case b == 0 && (c.name == "div" || c.name == "mod"):
			return c.unresolved("divides by zero")
		}
		if n, ok := answer(a, b).(int64); ok {
			return json.Number(strconv.FormatInt(n, 10))
		}
		return answer(a, b)
	})
	return func(c *call) any {
		if len(c.args) != 2 {
			return c.unresolved("requires two numbers")
		}
		return two(c)
	}
}

// number returns a whole number in the form that documents use.
func number(n int) any { return json.Number(strconv.Itoa(n)) }

func lambdaVariable(c *call) any {
	if v, known := c.lambda[strings.ToLower(c.text(0))]; known {
		return v
	}
	return unresolved(fmt.Sprintf("lambda variable %.60q is not defined", c.text(0)))
}

// copyIndex returns the current iteration of a copy loop, plus an optional offset.
func copyIndex(c *call) any {
	loop, offset := "", 0
	for _, arg := range c.args {
		if n, ok := intOf(arg); ok {
			offset = n
		} else {
			loop = strings.ToLower(importing.Text(arg))
		}
	}
	at, known := c.copies[loop]
	if !known {
		return unresolved("copyIndex() is used outside a loop")
	}
	return number(at + offset)
}

// resourceID returns the id of a resource as far as it is known: only Azure
// knows the part before the type.
func resourceID(c *call) any {
	for i, arg := range c.args {
		kind := importing.Text(arg)
		namespace, types, found := strings.Cut(kind, "/")
		if hasUnresolved(kind) || !found || !strings.Contains(namespace, ".") || strings.HasPrefix(kind, "/") {
			continue
		}
		id := "/providers/" + namespace
		for j, one := range strings.Split(strings.TrimRight(types, "/"), "/") {
			name := unresolved("resourceId() is missing a resource name")
			if i+1+j < len(c.args) {
				name = c.text(i + 1 + j)
			}
			id += "/" + one + "/" + name
		}
		return id
	}
	return unresolved("resourceId() is missing the resource type")
}

// joinURI is uri(): the relative part is appended to a URL that ends in a
// slash; else it replaces everything after the last slash (RFC 3986 §5.2).
func joinURI(c *call) any {
	if len(c.args) != 2 {
		return unknown{}
	}
	from, relative := c.text(0), c.text(1)
	if hasUnresolved(from + relative) {
		return unresolved(unresolvedReason(from + relative))
	}
	if strings.HasSuffix(from, "/") && !strings.HasPrefix(relative, "//") {
		relative = strings.TrimPrefix(relative, "/")
	}
	start, err := url.Parse(from)
	to, err2 := url.Parse(relative)
	if err != nil || err2 != nil {
		return c.unresolved("has an argument that is not a URI")
	}
	return start.ResolveReference(to).String()
}

// replaced is replace(text, old, new).
func replaced(c *call) any {
	text, old, now := c.text(0), c.text(1), c.text(2)
	if len(c.args) != 3 || hasUnresolved(old) || old == "" {
		return c.unresolved("has an invalid or unknown argument")
	}
	if !c.budget.take(strings.Count(text, old) * len(now)) {
		return unresolved("the expressions produce too much text")
	}
	return strings.ReplaceAll(text, old, now)
}

// eachText applies f to the resolved parts of a string.
func eachText(f func(string) string) function {
	return func(c *call) any {
		if len(c.args) != 1 {
			return unresolved("a function is called with the wrong number of arguments")
		}
		parts := strings.Split(c.text(0), "\x00")
		for i := 0; i < len(parts); i += 2 {
			parts[i] = f(parts[i])
		}
		return strings.Join(parts, "\x00")
	}
}

// concat joins texts, or lists.
func concat(c *call) any {
	if _, lists := c.list(); lists {
		var out []any
		for _, arg := range c.args {
			list, ok := arg.([]any)
			if !ok {
				return unresolved("an argument of concat() is not a known list")
			}
			if out = append(out, list...); len(out) > maxResources {
				return unresolved("the result of concat() has too many entries")
			}
		}
		return out
	}
	var out strings.Builder
	for _, arg := range c.args {
		if out.WriteString(importing.Text(arg)); out.Len() > maxSource {
			return unresolved("the result of concat() is too long")
		}
	}
	return out.String()
}

// format replaces {0}, {1} … by arguments.
func format(c *call) any {
	if len(c.args) == 0 {
		return c.unresolved("requires at least one argument")
	}
	size := 0
	pairs := []string{"{{", "{", "}}", "}"}
	for i, arg := range c.args[1:] {
		mark := fmt.Sprintf("{%d}", i)
		if size += strings.Count(c.text(0), mark) * len(importing.Text(arg)); size > maxSource {
			return c.unresolved("produces too much text")
		}
		pairs = append(pairs, mark, importing.Text(arg))
	}
	return strings.NewReplacer(pairs...).Replace(c.text(0))
}

// stringOf returns a value as text: lists and objects as JSON.
func stringOf(c *call) any {
	if len(c.args) != 1 {
		return c.unresolved("requires one argument")
	}
	switch v := c.args[0].(type) {
	case []any, map[string]any:
		if why := firstUnresolved(v); why != "" {
			return unresolved(why)
		}
		data, err := json.Marshal(v)
		if err != nil {
			return unresolved(err.Error())
		}
		return string(data)
	}
	return c.text(0)
}

func parsedJSON(c *call) any {
	out, err := parse([]byte(c.text(0)))
	if err != nil {
		return c.unresolved("has an argument that is not valid JSON")
	}
	return out
}

// part implements substring(text, from, length), take(value, length) and skip(value,
// from). It never splits a UTF-8 character.
func part(c *call) any {
	if len(c.args) < 2 {
		return unknown{}
	}
	if why := firstUnresolved(c.args); why != "" {
		return unresolved(why)
	}
	length := lengthOf(c.args[0])
	n, err := strconv.Atoi(c.text(1))
	from, to := max(0, min(n, length)), length
	if c.name == "take" {
		from, to = 0, from
	} else if c.name == "substring" && len(c.args) > 2 && err == nil {
		n, err = strconv.Atoi(c.text(2))
		to = from + max(0, min(n, length-from))
	}
	if list, ok := c.list(); ok && err == nil && c.name != "substring" {
		return list[from:to]
	}
	if text, ok := c.args[0].(string); ok && err == nil && utf8.ValidString(text[from:to]) {
		return text[from:to]
	}
	return c.unresolved("has an invalid or unknown argument")
}

// lambdas evaluates the functions that apply a lambda to the entries of a list.
func (s *scope) lambdas(name string, args []*expression) any {
	if len(args) < 2 || name == "reduce" && len(args) < 3 {
		return unresolved(name + "() requires a list and a lambda")
	}
	first := s.run(args[0])
	list, ok := first.([]any)
	if isUnresolved(first) {
		return first
	}
	if !ok {
		return unresolved(name + "() requires a list as its first argument")
	}
	switch name {
	case "reduce":
		out := s.run(args[1])
		for i, item := range list {
			out = s.apply(args[2], out, item, number(i))
		}
		return out
	case "sort":
		return s.sorted(list, args[1])
	case "toobject":
		return s.toObject(list, args[1:])
	}
	out := make([]any, 0, len(list))
	for i, item := range list {
		v := s.apply(args[1], item, number(i))
		switch why := firstUnresolved(v); {
		case name == "map":
			out = append(out, v)
		case why != "":
			return unresolved(why)
		case importing.Text(v) == "true":
			out = append(out, item)
		}
	}
	return out
}

// apply evaluates lambda('a', 'b', …, expression) with values for its variables.
func (s *scope) apply(lambda *expression, values ...any) any {
	last := len(lambda.args) - 1
	if !lambda.call || !strings.EqualFold(lambda.text, "lambda") || last < 0 {
		return unresolved("expected a lambda as the argument")
	}
	inner := *s
	inner.lambda = map[string]any{}
	maps.Copy(inner.lambda, s.lambda)
	for i, name := range lambda.args[:min(last, len(values))] {
		inner.lambda[strings.ToLower(name.text)] = values[i]
	}
	return inner.run(lambda.args[last])
}

// sorted sorts a list by a lambda that reports whether one entry comes before
// another.
func (s *scope) sorted(list []any, lambda *expression) any {
	unknown := ""
	before := func(a, b any) bool {
		v := s.apply(lambda, a, b)
		if why := firstUnresolved(v); why != "" {
			unknown = why
		}
		return importing.Text(v) == "true"
	}
	out := slices.Clone(list)
	slices.SortStableFunc(out, func(a, b any) int {
		switch {
		case before(a, b):
			return -1
		case before(b, a):
			return 1
		}
		return 0
	})
	if unknown != "" {
		return unresolved(unknown)
	}
	return out
}

// toObject makes an object with keys, and perhaps values, by lambdas.
func (s *scope) toObject(list []any, lambdas []*expression) any {
	out := map[string]any{}
	for _, item := range list {
		key := importing.Text(s.apply(lambdas[0], item))
		if hasUnresolved(key) {
			return unresolved(unresolvedReason(key))
		}
		out[key] = item
		if len(lambdas) > 1 {
			out[key] = s.apply(lambdas[1], item)
		}
	}
	return out
}

// union merges objects, including the objects inside of them, or joins lists
// without duplicates. Of lists inside of objects the later one is used.
func union(c *call) any {
	merged := map[string]any{}
	for _, arg := range c.args {
		switch v := arg.(type) {
		case map[string]any:
			merged = merge(merged, v)
		case []any:
			return joined(c)
		default:
			return unresolved("an argument of union() is not a known object or list")
		}
	}
	return merged
}

// merge returns a with the members of b; neither is changed.
func merge(a, b map[string]any) map[string]any {
	out := maps.Clone(a)
	for key, v := range b {
		name, there := lookup(a, key)
		inner, both := there.(map[string]any)
		if object, ok := v.(map[string]any); ok && both {
			v = merge(inner, object)
		}
		out[name] = v
	}
	return out
}

// joined returns the entries of lists, each once.
func joined(c *call) any {
	all, ok := concat(c).([]any)
	if !ok {
		return unresolved("an argument of union() is not a known list")
	}
	out, seen := make([]any, 0, len(all)), map[string]bool{}
	for _, item := range all {
		key, err := json.Marshal(item)
		if err == nil && !seen[string(key)] {
			seen[string(key)] = true
			out = append(out, item)
		}
	}
	return out
}

// shallowMerge merges the objects of one list; of members with the same name
// the later is used.
func shallowMerge(c *call) any {
	list, ok := c.list()
	if !ok || len(c.args) != 1 {
		return unresolved("the argument of shallowMerge() is not a known list")
	}
	merged := map[string]any{}
	for _, item := range list {
		object, ok := item.(map[string]any)
		if !ok {
			return unresolved("an entry passed to shallowMerge() is not a known object")
		}
		maps.Copy(merged, object)
	}
	return merged
}

// junction implements and() and or(). One operand can decide the result even if others
// are unresolved.
func junction(decides bool, args []any) any {
	unknown := ""
	for _, arg := range args {
		switch text := importing.Text(arg); {
		case strings.EqualFold(text, fmt.Sprint(decides)):
			return decides
		case hasUnresolved(text):
			unknown = unresolvedReason(text)
		}
	}
	if unknown != "" {
		return unresolved(unknown)
	}
	return !decides
}

// lengthOf returns the number of entries in a list, properties in an object, or bytes
// in a string.
func lengthOf(v any) int {
	switch v := v.(type) {
	case []any:
		return len(v)
	case map[string]any:
		return len(v)
	}
	return len(importing.Text(v))
}

// contains reports whether a list has an entry, an object a member, or a text a
// part.
func contains(in, what any) bool {
	switch v := in.(type) {
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return reflect.DeepEqual(item, what) })
	case map[string]any:
		_, member := lookup(v, importing.Text(what))
		return member != nil
	}
	return strings.Contains(importing.Text(in), importing.Text(what))
}

// objectOf returns an object of keys and values in turn.
func objectOf(c *call) any {
	out := map[string]any{}
	for i := 0; i+1 < len(c.args); i += 2 {
		out[c.text(i)] = c.args[i+1]
	}
	return out
}

// arrayOf returns a value as a list.
func arrayOf(c *call) any {
	if len(c.args) == 1 {
		if _, list := c.list(); list || isUnresolved(c.args[0]) {
			return c.args[0]
		}
	}
	return c.args
}

// rangeOf returns consecutive whole numbers: the first argument is the first of
// them, the second their number.
func rangeOf(c *call) any {
	start, err := strconv.Atoi(c.text(0))
	count, err2 := strconv.Atoi(c.text(1))
	if err != nil || err2 != nil || count < 0 || count > 10_000 {
		return c.unresolved("has an invalid or unknown argument")
	}
	out := make([]any, count)
	for i := range out {
		out[i] = number(start + i)
	}
	return out
}

// itemsOf returns the members of an object as a list of key and value.
func itemsOf(c *call) any {
	if len(c.args) == 1 {
		if object, ok := c.args[0].(map[string]any); ok {
			out := make([]any, 0, len(object))
			for _, key := range (node{v: object}).keys() {
				out = append(out, map[string]any{"key": key, "value": object[key]})
			}
			return out
		}
	}
	return c.unresolved("requires a known object")
}

// joinedText returns the texts of a list with another one between them.
func joinedText(c *call) any {
	list, ok := c.list()
	if !ok || len(c.args) != 2 {
		return c.unresolved("requires a known list and a delimiter")
	}
	texts := make([]string, len(list))
	for i, item := range list {
		texts[i] = importing.Text(item)
	}
	return strings.Join(texts, c.text(1))
}

// edge implements first() and last() for lists and strings. which maps a length to the
// index to return.
func edge(c *call, which func(n int) int) any {
	if len(c.args) != 1 {
		return unknown{}
	}
	if list, ok := c.list(); ok && len(list) > 0 {
		return list[which(len(list))]
	}
	if text := []rune(c.text(0)); len(text) > 0 && !hasUnresolved(c.text(0)) {
		return string(text[which(len(text))])
	}
	return unresolved("the argument of first() or last() is empty or unknown")
}

func split(c *call) any {
	if len(c.args) != 2 || hasUnresolved(c.text(0)) || c.text(1) == "" {
		return unresolved("split() has an invalid or unknown argument")
	}
	var out []any
	for part := range strings.SplitSeq(c.text(0), c.text(1)) {
		out = append(out, part)
	}
	return out
}
