package main

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// flowYAML formats a value that was decoded from JSON as one line of YAML.
func flowYAML(v any) string {
	var parts []string
	switch v := v.(type) {
	case map[string]any:
		for _, key := range orderedKeys(v) {
			parts = append(parts, flowYAML(key)+": "+flowYAML(v[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case []any:
		for _, item := range v {
			parts = append(parts, flowYAML(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case string:
		text, _ := yamlScalar(v) // every string can be encoded
		return text
	}
	text, _ := json.Marshal(v)
	return string(text)
}

// orderedKeys sorts the keys of a mapping, with the name first.
func orderedKeys(m map[string]any) []string {
	keys := slices.Sorted(maps.Keys(m))
	if i := slices.Index(keys, "name"); i > 0 {
		return slices.Concat(keys[i:i+1], keys[:i], keys[i+1:])
	}
	return keys
}
