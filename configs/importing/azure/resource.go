package azure

import (
	"net/url"
	"strings"
)

// resource is one Azure resource in the input.
type resource struct {
	node                // the whole resource, with expressions evaluated
	kind       string   // lowercase type, such as microsoft.apimanagement/service/backends
	names      []string // one name for each segment of kind after the namespace; "" if unknown
	properties node
}

// name returns the last name.
func (r *resource) name() string {
	if len(r.names) == 0 {
		return ""
	}
	return r.names[len(r.names)-1]
}

// parent returns the name of the resource it belongs to; empty if unknown.
func (r *resource) parent() string {
	at := len(r.names) - 2
	if at < 0 || hasUnresolved(r.names[at]) {
		return ""
	}
	return r.names[at]
}

// resourceOf parses a resource. A child resource inherits the type prefix and names of
// its parent, above.
func resourceOf(n node, above *resource) *resource {
	r := &resource{node: n, properties: propertiesOf(n)}
	kind, names := "", []string(nil)
	if n.get("id").text() != "" && above == nil {
		kind, names = identityOf(n.get("id").text())
		if name := n.get("name").text(); strings.Contains(name, "/") && strings.HasSuffix(n.get("id").text(), "/"+name) && n.get("type").text() != "" {
			kind = "" // the id has the slashes of the name, so only the type says where the name begins
		}
	}
	if kind == "" {
		kind = strings.Trim(strings.ToLower(n.get("type").text()), "/")
		kind, _, _ = strings.Cut(kind, "@") // what follows is written by Bicep
		names = strings.Split(n.get("name").text(), "/")
		if above != nil && kind != "" && !strings.HasPrefix(kind, above.kind+"/") && !strings.Contains(strings.SplitN(kind, "/", 2)[0], ".") {
			kind = above.kind + "/" + kind
		}
		names = inherit(names, kind, above)
	}
	r.kind, r.names = kind, names
	return r
}

// propertiesOf returns the properties of a resource. The az command puts them at the
// top level instead of under properties.
func propertiesOf(n node) node {
	if p := n.get("properties"); p.isObject() || isUnresolved(p.v) {
		return p
	}
	return n
}

// inherit returns one name for each segment of kind after the namespace. Missing
// leading names are taken from the parent resource, or left empty.
func inherit(names []string, kind string, above *resource) []string {
	want := strings.Count(kind, "/")
	if want == 1 { // it has no parent, so a slash is part of its name
		return []string{strings.Join(names, "/")}
	}
	if len(names) >= want {
		return names[len(names)-want:]
	}
	out := make([]string, want)
	if above != nil {
		copy(out, above.names)
	}
	copy(out[want-len(names):], names)
	return out
}

// identityOf splits a resource id into its parts; kind is empty if it is not
// valid.
func identityOf(id string) (kind string, names []string) {
	const mark = "/providers/"
	at := len(id) - len(mark) // not an index in the lower-case id, whose length may differ
	for at >= 0 && !strings.EqualFold(id[at:at+len(mark)], mark) {
		at--
	}
	if at < 0 {
		return "", nil
	}
	parts := strings.Split(strings.Trim(id[at+len(mark):], "/"), "/")
	if len(parts) < 3 || len(parts)%2 == 0 {
		return "", nil
	}
	kind = strings.ToLower(parts[0])
	for i := 1; i < len(parts); i += 2 {
		kind += "/" + strings.ToLower(parts[i])
		names = append(names, unescaped(parts[i+1]))
	}
	return kind, names
}

// lastName returns the last name of a resource id, or the text itself.
func lastName(id string) string {
	return unescaped(id[strings.LastIndexByte(id, '/')+1:])
}

// unescaped decodes percent encoding, if there is any.
func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
