package azure

import (
	"cmp"
	"slices"
	"strings"
)

// conversion returns the value of a field of the service document; nil if it is
// left out.
type conversion func(im *importer, n node) any

// field defines how a field of a foreign document is converted.
type field struct {
	name string // in the foreign document
	key  string // in the service document; empty: the same name
	do   conversion
}

// fields converts the members of an object in the order of the table. Unknown
// members are left out with a note.
func (im *importer) fields(n node, all []field) table {
	for _, key := range n.keys() {
		if !slices.ContainsFunc(all, func(f field) bool { return strings.EqualFold(f.name, key) }) && n.get(key).there() {
			im.ignore(n.get(key), "no field that is known here")
		}
	}
	var out table
	for _, f := range all {
		member := n.get(f.name)
		if !member.there() {
			continue
		}
		out.set(cmp.Or(f.key, f.name), f.do(im, member))
	}
	return out
}

// keep copies a value unchanged.
func keep(im *importer, n node) any {
	if im.hole(n) {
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

// hole refuses the present resource if a value is not completely known.
func (im *importer) hole(n node) bool {
	why := holeIn(n.v)
	if why != "" {
		im.refuse(n, "the value is not known: %s", printable(why))
		im.failed = true
	}
	return why != ""
}

// keepText copies a text; a blank one is left out.
func keepText(im *importer, n node) any {
	if im.hole(n) || strings.TrimSpace(n.text()) == "" {
		return nil
	}
	return n.text()
}

// note copies a text for people, unless it is unknown.
func note(im *importer, n node) any {
	if holeIn(n.v) != "" || strings.TrimSpace(n.text()) == "" {
		return nil
	}
	return n.text()
}

// unread are fields that are left out without a note: those that only Azure
// sets, and texts for portals.
func unread(names string) []field {
	return members(names, func(*importer, node) any { return nil })
}

// ignored leaves out a field that has no meaning here, with a note.
func ignored(why string) conversion {
	return func(im *importer, n node) any {
		if empty(n.v) {
			return nil
		}
		im.ignore(n, "%s", why)
		return nil
	}
}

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

// shaped refuses the present resource if a value is neither empty nor of the
// expected shape.
func (im *importer) shaped(n node, ok bool, want string) bool {
	if im.hole1(n) {
		return false
	}
	if !ok && !empty(n.v) {
		im.refuse(n, "%.80q: want %s", printable(n.text()), want)
		im.failed = true
	}
	return ok
}

// unsupported refuses a part; the rest is imported.
func unsupported(why string) conversion {
	return func(im *importer, n node) any {
		if !empty(n.v) {
			im.refuse(n, "%s", why)
		}
		return nil
	}
}

// fatal refuses the present resource.
func fatal(why string) conversion {
	return func(im *importer, n node) any {
		if !empty(n.v) {
			im.refuse(n, "%s", why)
			im.failed = true
		}
		return nil
	}
}

// oneOf converts an enumerated value to the spelling of the service document.
func oneOf(words ...string) conversion {
	return func(im *importer, n node) any {
		if im.hole(n) || n.text() == "" {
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

// inside converts an object by a table of its own; it is left out if no member
// remains.
func inside(all []field) conversion {
	return func(im *importer, n node) any {
		if !im.shaped(n, n.isObject(), "an object") {
			return nil
		}
		if out := im.fields(n, all); len(out) > 0 {
			return out
		}
		return nil
	}
}

// hole1 refuses the present resource if a value is completely unknown.
func (im *importer) hole1(n node) bool { return isHole(n.v) && im.hole(n) }

// each converts the entries of a list; an empty list is left out.
func each(do conversion) conversion {
	return func(im *importer, n node) any {
		if !im.shaped(n, n.isList(), "a list") {
			return nil
		}
		var out []any
		for _, item := range n.items() {
			if v := do(im, item); v != nil {
				out = append(out, v)
			}
		}
		if len(out) == 0 {
			return nil
		}
		return out
	}
}

// yes keeps a true; anything else is the default.
func yes(im *importer, n node) any {
	if im.hole(n) || !n.yes() {
		return nil
	}
	return true
}

// flag converts a boolean, also one written as a text.
func flag(im *importer, n node) any {
	if im.hole(n) {
		return nil
	}
	return n.yes()
}

// counted converts a number; 0 means that there is none.
func counted(im *importer, n node) any {
	if im.hole(n) || n.text() == "0" {
		return nil
	}
	return n.v
}
