package yamledit

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/configs/yamldoc"
)

// Flow formats a value that was decoded from JSON as one line of YAML.
func Flow(v any) string {
	var parts []string
	switch v := v.(type) {
	case map[string]any:
		for _, key := range Keys(v) {
			parts = append(parts, Flow(key)+": "+Flow(v[key]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case []any:
		for _, item := range v {
			parts = append(parts, Flow(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case string:
		if !needsQuotes(v) {
			return v
		}
	}
	text, _ := json.Marshal(v) // JSON is a subset of YAML
	return string(text)
}

// Keys sorts the keys of a mapping, with the name first.
func Keys(m map[string]any) []string {
	keys := slices.Sorted(maps.Keys(m))
	if i := slices.Index(keys, "name"); i > 0 {
		return slices.Concat(keys[i:i+1], keys[:i], keys[i+1:])
	}
	return keys
}

// flow formats a value on one line, as JSON if the document is.
func (e *editor) flow(value any) string {
	if !e.isJSON {
		return Flow(value)
	}
	data, _ := json.Marshal(value) // it was decoded from JSON
	return string(data)
}

// format returns the text of a new member of a collection that has an indentation.
func (e *editor) format(m member, indent string, inBlock bool) string {
	lines, _ := m.value.(string)
	list, _ := m.value.([]any)
	switch {
	case !inBlock && m.isKey:
		return e.flow(m.id) + ": " + e.flow(m.value)
	case !inBlock:
		return e.flow(m.value)
	case !m.isKey:
		return strings.TrimSpace(blockEntries([]any{m.value}, indent))
	case indent == "" && len(list) > 0:
		return m.id + ":" + blockEntries(list, "  ")
	case indent == "" && strings.Contains(lines, "\n"):
		data, _ := json.Marshal(object{m.id: lines}) // every string can be encoded
		literal, _ := yamldoc.FormatYAML(data, "")   // Update checks the result
		return strings.TrimSuffix(string(literal), "\n")
	}
	return Flow(m.id) + ":" + blockYAML(m.value, indent+"  ")
}

// blockEntries formats the entries of a block list. Each begins a line, and has only that line if it is short.
func blockEntries(entries []any, indent string) string {
	var out strings.Builder
	for _, entry := range entries {
		out.WriteString("\n" + indent + "- " + strings.TrimSpace(blockYAML(entry, indent+"  ")))
	}
	return out.String()
}

// blockYAML formats a value as it follows a colon.
func blockYAML(v any, indent string) (out string) {
	const longest = 72
	flow := Flow(v)
	if m, ok := v.(object); ok && len(flow) > longest {
		for _, key := range Keys(m) {
			out += "\n" + indent + Flow(key) + ":" + blockYAML(m[key], indent+"  ")
		}
		return out
	}
	if list, ok := v.([]any); ok && len(flow) > longest {
		return blockEntries(list, indent)
	}
	return " " + flow
}

// Decode returns the plain JSON values of a text, or nil if it is invalid.
func Decode(text []byte) (value any) {
	if data, err := yamldoc.FormatJSON(text); err != nil || json.Unmarshal(data, &value) != nil {
		return nil
	}
	return value
}

func needsQuotes(text string) bool {
	var parsed any
	hasSyntax := strings.ContainsAny(text, `#:,[]{}"'&*!|>%@?`+"`\\\n")
	return hasSyntax || yaml.Unmarshal([]byte(text), &parsed) != nil || parsed != text
}
