package azure

import (
	"cmp"
	"slices"
	"strings"

	"meridian/configs/importing"
)

// conversion converts an Azure property to its value in the service document. It
// returns nil to omit the key.
type conversion func(im *importer, n node) any

// field defines how an Azure property is converted.
type field struct {
	name string // property name in Azure
	key  string // key in the service document; empty if it equals name
	do   conversion
}

// fields converts the properties of an object in the order of all. Unknown properties
// are dropped with a note.
func (im *importer) fields(n node, all []field) table {
	for _, key := range n.keys() {
		if !slices.ContainsFunc(all, func(f field) bool { return strings.EqualFold(f.name, key) }) && n.get(key).exists() {
			im.ignore(n.get(key), "unknown property")
		}
	}
	var out table
	for _, f := range all {
		member := n.get(f.name)
		if !member.exists() {
			continue
		}
		out.Set(cmp.Or(f.key, f.name), f.do(im, member))
	}
	return out
}

// keep copies a value unchanged.
func keep(im *importer, n node) any {
	if im.refuseUnresolved(n) {
		return nil
	}
	return n.v
}

// members are fields with the same conversion; their names are separated by
// spaces.
func members(names string, do conversion) (out []field) {
	for name := range strings.FieldsSeq(names) {
		out = append(out, field{name: name, do: do})
	}
	return out
}

// refuseUnresolved refuses the current resource if any part of the value is unresolved,
// and reports whether it did.
func (im *importer) refuseUnresolved(n node) bool {
	why := firstUnresolved(n.v)
	if why != "" {
		im.fail(n, "cannot evaluate the value: %s", importing.Printable(why))
	}
	return why != ""
}

// keepText copies a text; a blank one is left out.
func keepText(im *importer, n node) any {
	if im.refuseUnresolved(n) || strings.TrimSpace(n.text()) == "" {
		return nil
	}
	return n.text()
}

// description copies descriptive text, and drops it if it is blank or unresolved.
func description(im *importer, n node) any {
	if firstUnresolved(n.v) != "" || strings.TrimSpace(n.text()) == "" {
		return nil
	}
	return n.text()
}

// dropped returns fields that are dropped without a note: read-only properties that
// Azure sets, and text for the portals.
func dropped(names string) []field {
	return members(names, func(*importer, node) any { return nil })
}

// leftOut drops a property. If it has a value, the reason is passed to report.
func leftOut(report func(*importer, node, string, ...any), why string) conversion {
	return func(im *importer, n node) any {
		if !empty(n.v) {
			report(im, n, "%s", why)
		}
		return nil
	}
}

// ignored leaves out a field that has no meaning here, with a note.
func ignored(why string) conversion { return leftOut((*importer).ignore, why) }

// unsupported refuses one property but imports the rest of the resource.
func unsupported(why string) conversion { return leftOut((*importer).refuse, why) }

// fatal refuses the current resource if the property is set.
func fatal(why string) conversion { return leftOut((*importer).fail, why) }

// empty reports whether a value has no content; members without a value are
// ignored.
func empty(v any) bool {
	if object, ok := v.(map[string]any); ok {
		for _, member := range object {
			if !empty(member) {
				return false
			}
		}
		return true
	}
	return v == nil || lengthOf(v) == 0
}

// unlessEmpty returns a list or a table, or nil to omit it if it has no entries.
func unlessEmpty[S ~[]E, E any](entries S) any {
	if len(entries) == 0 {
		return nil
	}
	return entries
}

// expectShape refuses the current resource if ok is false and the value is not empty.
// expected describes the required shape. It returns ok, or false if the value is
// unresolved.
func (im *importer) expectShape(n node, ok bool, expected string) bool {
	if im.refuseFullyUnresolved(n) {
		return false
	}
	if !ok && !empty(n.v) {
		im.fail(n, "%.80q: must be %s", importing.Printable(n.text()), expected)
	}
	return ok
}

// oneOf converts an enumerated value to the spelling of the service document.
func oneOf(words ...string) conversion {
	return func(im *importer, n node) any {
		if im.refuseUnresolved(n) || n.text() == "" {
			return nil
		}
		for _, word := range words {
			if strings.EqualFold(word, n.text()) {
				return word
			}
		}
		return n.v
	}
}

// object converts a nested object with the given fields. It omits the object if no
// property remains.
func object(all []field) conversion {
	return func(im *importer, n node) any {
		if !im.expectShape(n, n.isObject(), "an object") {
			return nil
		}
		return unlessEmpty(im.fields(n, all))
	}
}

// refuseFullyUnresolved refuses the current resource if the value as a whole is
// unresolved, and reports whether it did.
func (im *importer) refuseFullyUnresolved(n node) bool {
	return isUnresolved(n.v) && im.refuseUnresolved(n)
}

// each converts the entries of a list; an empty list is left out.
func each(do conversion) conversion {
	return func(im *importer, n node) any {
		if !im.expectShape(n, n.isList(), "a list") {
			return nil
		}
		var out []any
		for _, item := range n.items() {
			if v := do(im, item); v != nil {
				out = append(out, v)
			}
		}
		return unlessEmpty(out)
	}
}

// onlyTrue keeps the value true and omits any other value.
func onlyTrue(im *importer, n node) any {
	if im.refuseUnresolved(n) || !n.isTrue() {
		return nil
	}
	return true
}

// flag converts a boolean, also one written as a text.
func flag(im *importer, n node) any {
	if im.refuseUnresolved(n) {
		return nil
	}
	return n.isTrue()
}

// nonZero copies a number, and omits 0, which Azure uses for "not set".
func nonZero(im *importer, n node) any {
	if im.refuseUnresolved(n) || n.text() == "0" {
		return nil
	}
	return n.v
}
