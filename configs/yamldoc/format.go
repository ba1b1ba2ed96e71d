package yamldoc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// FormatJSON converts a YAML document to JSON.
func FormatJSON(document []byte) ([]byte, error) {
	src := &Source{Data: document}
	r := NewReport(src)
	node := read(src, r)
	if node == nil {
		p := r.Problems[0]
		return nil, fmt.Errorf("line %d, column %d: %s", p.Line, p.Column, p.Message)
	}
	var out any
	if err := node.Decode(&out); err != nil {
		return nil, fmt.Errorf("reading YAML: %w", err)
	}
	return json.Marshal(stringKeys(out))
}

// stringKeys converts all mapping keys to strings, because YAML allows keys such as 200
// and JSON does not.
func stringKeys(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = stringKeys(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = stringKeys(v[key])
		}
	case map[any]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[fmt.Sprint(key)] = stringKeys(item)
		}
		return out
	}
	return v
}

// FormatYAML converts a JSON document to YAML, preserving the key order, and puts
// comment at the top.
func FormatYAML(document []byte, comment string) ([]byte, error) {
	var root yaml.Node
	if err := yaml.Unmarshal(document, &root); err != nil {
		return nil, fmt.Errorf("writing YAML: %w", err)
	}
	plainStyle(&root, 0)
	var b bytes.Buffer
	for line := range strings.Lines(strings.TrimSuffix(comment, "\n")) {
		b.WriteString("# " + strings.TrimSuffix(line, "\n") + "\n")
	}
	encoder := yaml.NewEncoder(&b)
	encoder.SetIndent(2)
	if err := errors.Join(encoder.Encode(&root), encoder.Close()); err != nil {
		return nil, fmt.Errorf("writing YAML: %w", err)
	}
	return b.Bytes(), nil
}

// plainStyle formats values as people write them: blocks, with small mappings
// on one line and quotes only where they are needed.
func plainStyle(n *yaml.Node, depth int) {
	n.Style = 0
	if n.Kind == yaml.MappingNode && depth > 2 && len(n.Content) <= 6 && flat(n) {
		n.Style = yaml.FlowStyle
	}
	for _, item := range n.Content {
		plainStyle(item, depth+1)
	}
}

// flat reports whether a mapping contains only short scalars.
func flat(n *yaml.Node) bool {
	const longest = 40
	return !slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode || len(item.Value) > longest })
}
