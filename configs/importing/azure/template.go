package azure

import (
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// maxNested is the maximum nesting depth of deployments.
const maxNested = 8

// template reads a deployment template; s has the values for its expressions.
func (im *importer) template(n node, s *scope) {
	if im.nested >= maxNested {
		im.refuse(n, "deployments are nested more than %d levels deep", maxNested)
		return
	}
	im.nested++
	im.resources(n.get("resources"), nil, s)
	im.nested--
}

// scopeOf returns the scope of a template. given has the values of its
// parameters by name in lower case.
func scopeOf(n node, given map[string]any, b *budget) *scope {
	s := &scope{
		parameters: map[string]any{}, variables: n.get("variables").v, resources: n.get("resources"),
		known: map[string]any{}, outputs: map[string]any{}, copies: map[string]int{}, budget: b,
	}
	declared := n.get("parameters")
	for _, name := range declared.keys() {
		why := "parameter '" + name + "' has no value; give it a defaultValue or add a parameters file"
		s.parameters[strings.ToLower(name)] = unresolved(why)
	}
	for _, name := range declared.keys() {
		key := strings.ToLower(name)
		v, there := given[key]
		_, fallback := lookup(declared.get(name).v, "defaultValue")
		switch {
		case v == nil && fallback != nil: // null takes the default, too
			s.parameters[key] = s.evaluate(fallback)
		case there || declared.get(name).get("nullable").isTrue():
			s.parameters[key] = v
		}
	}
	return s
}

// declared lists the resources of a template or inside a resource by their
// symbolic names, which are empty in a list.
func declared(resources node) iter.Seq2[string, node] {
	return func(yield func(string, node) bool) {
		for _, item := range resources.items() {
			if !yield("", item) {
				return
			}
		}
		for _, key := range resources.keys() {
			if !yield(key, resources.get(key)) {
				return
			}
		}
	}
}

// resources reads the resources of a template or inside a resource.
func (im *importer) resources(n node, above *resource, s *scope) {
	for _, entry := range declared(n) {
		switch loop := entry.get("copy"); {
		case entry.get("existing").isTrue():
		case loop.isObject():
			im.expandLoop(entry, loop, above, s)
		default:
			im.single(entry, above, s)
		}
	}
}

// expandLoop reads a resource once for each iteration of its copy loop.
func (im *importer) expandLoop(n, loop node, above *resource, s *scope) {
	count, ok := intOf(s.evaluate(loop.get("count").v))
	if !ok || count < 0 || count > maxCopies {
		if kind := strings.ToLower(n.get("type").text()); above == nil && im.reader(kind) == nil && kind != deployments {
			im.ignore(n, "resources of type %s are not imported", importing.Printable(kind))
			return
		}
		im.refuse(loop.get("count"), "the count of the copy loop is unknown or out of range: %s", importing.Printable(loop.get("count").text()))
		return
	}
	name := importing.Text(s.evaluate(loop.get("name").v))
	for i := range count {
		im.single(n, above, s.with(name, i))
	}
}

// single reads one resource of a template. If it is a nested deployment, which is what
// Bicep generates for a module, it reads the resources inside.
func (im *importer) single(raw node, above *resource, s *scope) {
	if !im.wanted(raw.get("condition"), s) {
		return
	}
	if strings.EqualFold(raw.get("type").text(), deployments) {
		if inner := raw.get("properties").get("template"); inner.isObject() {
			im.template(inner, s.inside(raw))
		} else {
			im.refuse(raw.get("properties"), "linked templates are not supported; add the template to the import as a separate file")
		}
		return
	}
	whole := map[string]any{}
	for _, key := range raw.keys() {
		if key != "resources" && key != "copy" && key != "condition" && key != "dependsOn" {
			whole[key] = s.evaluate(raw.get(key).v)
		}
	}
	r := resourceOf(node{whole, raw.file, raw.path}, above)
	im.resource(r)
	im.resources(raw.get("resources"), r, s)
}

// wanted evaluates the condition of a resource.
func (im *importer) wanted(n node, s *scope) bool {
	if !n.exists() {
		return true
	}
	switch v := s.evaluate(n.v); {
	case strings.EqualFold(importing.Text(v), "false"):
		im.ignore(n, "the condition is false: %s", importing.Printable(n.text()))
		return false
	case firstUnresolved(v) != "":
		im.change(n, "cannot evaluate the condition (%s); assuming true", firstUnresolved(v))
	}
	return true
}

// parametersOf reads a file of parameters. Of several files the later takes
// precedence.
func (im *importer) parametersOf(n node) {
	for _, name := range n.get("parameters").keys() {
		at, key := n.get("parameters").get(name), strings.ToLower(name)
		v := at.get("value").v
		if at.get("reference").exists() {
			v = unresolved("parameter '" + name + "' is stored in a key vault")
		}
		if v == nil {
			continue
		}
		if before, twice := im.givenAt[key]; twice && !reflect.DeepEqual(im.given[key], v) {
			im.change(at, "this value of parameter %q overrides the one in %s", importing.Printable(name), before.file)
		}
		im.given[key], im.givenAt[key] = v, at
	}
}

// parameterized reads a template with the parameters of other files.
func (im *importer) parameterized(n node) {
	for _, name := range n.get("parameters").keys() {
		im.declaredParameters[strings.ToLower(name)] = true
	}
	im.template(n, scopeOf(n, im.given, &im.budget))
}

// unusedParameters adds notes about values that no template declares.
func (im *importer) unusedParameters() {
	for _, key := range slices.Sorted(maps.Keys(im.givenAt)) {
		if !im.declaredParameters[key] {
			im.ignore(im.givenAt[key], "no template declares this parameter")
		}
	}
}

// deployments is the type of a deployment inside a template.
const deployments = "microsoft.resources/deployments"

// inside returns the scope of a nested deployment.
func (s *scope) inside(raw node) *scope {
	p := raw.get("properties")
	inner := p.get("template")
	if len(inner.get("parameters").keys()) == 0 && !strings.EqualFold(p.get("expressionEvaluationOptions").get("scope").text(), "inner") {
		return s
	}
	given := map[string]any{}
	for _, name := range p.get("parameters").keys() {
		if v := p.get("parameters").get(name).get("value"); v.exists() {
			given[strings.ToLower(name)] = s.evaluate(v.v)
		}
	}
	return scopeOf(inner, given, s.budget)
}

// deployed evaluates reference() for a nested deployment, whose outputs can be
// computed. The result is unknown for any other resource.
func (s *scope) deployed(reference string) any {
	key := strings.ToLower(reference)
	if answer, done := s.outputs[key]; done {
		return answer
	}
	s.outputs[key] = unresolved("a deployment refers to itself")
	found, among := s.deploymentCalled(key)
	if !found.exists() {
		delete(s.outputs, key)
		return unknown{}
	}
	outputs, inner := map[string]any{}, among.inside(found)
	declared := found.get("properties").get("template").get("outputs")
	for _, name := range declared.keys() {
		outputs[name] = map[string]any{"value": inner.evaluate(declared.get(name).get("value").v)}
	}
	s.outputs[key] = map[string]any{"outputs": outputs}
	return s.outputs[key]
}

// deploymentCalled looks up a nested deployment by its lowercase ID, name or symbolic
// name, and returns it with its scope. It finds nothing if the name is ambiguous.
func (s *scope) deploymentCalled(key string) (found node, in *scope) {
	matches := 0
	match := func(n node, symbol string, among *scope) {
		name := strings.ToLower(importing.Text(among.evaluate(n.get("name").v)))
		if strings.EqualFold(symbol, key) || name == key || strings.HasSuffix(key, deployments+"/"+name) {
			found, in = n, among
			matches++
		}
	}
	for symbol, n := range declared(s.resources) {
		switch loop := n.get("copy"); {
		case !strings.EqualFold(n.get("type").text(), deployments):
		case !loop.isObject():
			match(n, symbol, s)
		default:
			count, _ := intOf(s.evaluate(loop.get("count").v))
			for i := range min(count, maxCopies) {
				match(n, fmt.Sprintf("%s[%d]", symbol, i), s.with(importing.Text(s.evaluate(loop.get("name").v)), i))
			}
		}
	}
	if matches != 1 {
		return node{}, nil
	}
	return found, in
}
