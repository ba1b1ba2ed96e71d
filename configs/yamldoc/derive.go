package yamldoc

import (
	"maps"
	"regexp"
	"slices"
)

// sourced is a value that stands for what the user has written at a path.
type sourced struct {
	at    *Path
	value any
}

// From marks a part of the argument of Derive as coming from another path.
func From(at *Path, value any) any { return sourced{at, value} }

// Derive builds a tree from strings, []any and map[string]any. Its problems are reported at the given path.
func (r *Report) Derive(at *Path, value any) *Value {
	v := &Value{Pos: r.Place(at)}
	switch value := value.(type) {
	case sourced:
		return r.Derive(value.at, value.value)
	case string:
		v.Tag, v.Text = "!!str", value
	case []any:
		v.Shape = List
		for _, item := range value {
			v.Items = append(v.Items, r.Derive(at, item))
		}
	case map[string]any:
		v.Shape = table
		for _, name := range slices.Sorted(maps.Keys(value)) {
			v.Set(name, r.Derive(at, value[name]))
		}
	}
	if r.origins == nil {
		r.origins = map[*Value]*Path{}
	}
	r.origins[v] = at
	return v
}

// Fill adds the keys of from that a mapping lacks, and does the same for the mappings that both have.
func (v *Value) Fill(from *Value) {
	for i, k := range from.keys {
		if own := v.Lookup(k.name); own != nil {
			own.Fill(from.Items[i])
		} else if v.Shape == table {
			v.Set(k.name, from.Items[i])
		}
	}
}

// underived replaces the paths of derived values in a text with those that the user has written.
func (r *Report) underived(text string) string {
	return regexp.MustCompile(`[\w.]+\[\d+\](\.\w+|\[\d+\])*`).ReplaceAllStringFunc(text, func(path string) string {
		if v, _ := r.Root.Find(ParsePath(path)); r.origins[v] != nil {
			return r.origins[v].String()
		}
		return path
	})
}
