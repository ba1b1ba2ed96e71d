package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// referToCredentials records the secrets and credentials of a document and its fragments that
// other documents or a backend may see. That is assumed unless their use is known to be private.
// Two uses are private if they contain no expression: a <key> that validates tokens, and a child of a
// <send-one-way-request> that does not copy the request.
func (c *compiler) referToCredentials(root *element) {
	exposed := exposedCredentials(root)
	for _, id := range slices.Sorted(maps.Keys(c.fragments)) {
		if e := c.fragments[id]; e != nil {
			exposed = append(exposed, exposedCredentials(e)...)
		}
	}
	for _, description := range exposed {
		c.references = append(c.references, Reference{Kind: RefExposed, Name: description, Scope: c.scope})
	}
}

func exposedCredentials(root *element) (out []string) {
	private := slices.Clone(root.src.comments)
	var visit func(e *element, inOneWay bool)
	visit = func(e *element, inOneWay bool) {
		if (inOneWay || e.name == "key") && e.isConstant() {
			private = append(private, [2]int{e.at, e.inner[1]})
			return
		}
		if e.name == "set-body" { // its children are text
			return
		}
		if e.addsCredential() {
			out = append(out, fmt.Sprintf("the credential of <%s>", e.name))
		}
		isOneWay := e.isNewOneWayRequest()
		for _, child := range e.children {
			visit(child, isOneWay)
		}
	}
	visit(root, false)
	for _, m := range root.src.secretNames {
		if !slices.ContainsFunc(private, func(span [2]int) bool { return span[0] < m.at && m.at < span[1] }) {
			out = append(out, fmt.Sprintf("the secret of named value %q", m.name))
		}
	}
	return out
}

// isNewOneWayRequest reports whether e sends a request that has its own destination, and whose
// response is discarded.
func (e *element) isNewOneWayRequest() bool {
	mode, _ := e.attribute("mode").literal()
	return e.name == "send-one-way-request" && (mode == "new" || e.attribute("mode") == nil)
}

// isConstant reports whether e and its children set no variable and have no expression or
// template, whose errors could quote a secret.
func (e *element) isConstant() bool {
	isCode := func(p part) bool { return p.code != nil }
	return e.attribute("template") == nil && e.attribute("output-token-variable-name") == nil &&
		!slices.ContainsFunc(e.parts, isCode) &&
		!slices.ContainsFunc(e.attributes, func(a attribute) bool { return slices.ContainsFunc(a.parts, isCode) }) &&
		!slices.ContainsFunc(e.children, func(child *element) bool { return !child.isConstant() })
}

// addsCredential reports whether e authenticates a request, even without a secret named value.
func (e *element) addsCredential() bool {
	if e.name == "set-header" {
		name, _ := e.attribute("name").literal()
		return credential(name) && !strings.EqualFold(name, "Set-Cookie") && len(e.children) > 0
	}
	return strings.HasPrefix(e.name, "authentication-") || e.attribute("password") != nil
}
