package azure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// node is a JSON value together with its file and path, which notes refer to.
type node struct {
	v    any // map[string]any, []any, string, json.Number, bool or nil
	file string
	path string
}

// lookup returns a member of an object; names are compared as in Resource
// Manager, first exactly, then without regard to case.
func lookup(v any, key string) (name string, member any) {
	object, _ := v.(map[string]any)
	if member, there := object[key]; there {
		return key, member
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if strings.EqualFold(name, key) {
			return name, object[name]
		}
	}
	return key, nil
}

// get returns a member of an object; its value is nil where there is none.
func (n node) get(key string) node {
	name, member := lookup(n.v, key)
	return node{member, n.file, join(n.path, name)}
}

// join appends a name to a path.
func join(path, name string) string {
	switch {
	case strings.ContainsAny(name, ".[]' ") || name == "":
		return path + "['" + name + "']"
	case path == "":
		return name
	}
	return path + "." + name
}

// keys lists the names of an object's members.
func (n node) keys() []string {
	object, _ := n.v.(map[string]any)
	return slices.Sorted(maps.Keys(object))
}

// items lists the entries of a list.
func (n node) items() []node {
	list, _ := n.v.([]any)
	out := make([]node, 0, len(list))
	for i, item := range list {
		out = append(out, node{item, n.file, fmt.Sprintf("%s[%d]", n.path, i)})
	}
	return out
}

// first returns the first entry of a list; one without a value if there is none.
func (n node) first() node {
	if items := n.items(); len(items) > 0 {
		return items[0]
	}
	return node{nil, n.file, n.path}
}

// isObject reports whether n is an object.
func (n node) isObject() bool { _, ok := n.v.(map[string]any); return ok }

// isList reports whether n is a list.
func (n node) isList() bool { _, ok := n.v.([]any); return ok }

// exists reports whether n has a value other than null.
func (n node) exists() bool { return n.v != nil }

// text returns a single value as text; empty for anything else.
func (n node) text() string { return importing.Text(n.v) }

// isTrue reports whether n is the boolean true or the string "true".
func (n node) isTrue() bool { return strings.EqualFold(n.text(), "true") }
