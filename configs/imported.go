package configs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/configs/azure"
)

// importedName is the file name of an imported document while it is checked.
const importedName = "service.yaml"

// JudgeImport implements azure.Options.Check: it returns why a service document
// and its files cannot be used. All secrets are assumed to exist.
func JudgeImport(o Options) func(document []byte, files []azure.File) []azure.Problem {
	o.Secret = func(string) (string, bool) { return placeholder, true }
	return func(document []byte, files []azure.File) []azure.Problem {
		b, err := NewBundle(importedName, document, func(name string) ([]byte, error) {
			i := slices.IndexFunc(files, func(f azure.File) bool { return f.Name == name })
			if i < 0 {
				return nil, notThere(name)
			}
			return files[i].Data, nil
		})
		if err == nil {
			_, err = b.Compile(o)
		}
		return judged(err)
	}
}

// judged returns the problems that keep a document from being used.
func judged(err error) []azure.Problem {
	problems, ok := errors.AsType[Problems](err)
	if !ok {
		if err != nil {
			return []azure.Problem{{Message: err.Error()}}
		}
		return nil
	}
	var out []azure.Problem
	for _, p := range problems {
		switch {
		case p.Warning:
		case p.File == importedName:
			out = append(out, azure.Problem{Path: p.Path, Message: p.Message})
		default:
			out = append(out, azure.Problem{File: p.File, Message: strings.TrimPrefix(p.String(), p.File+":")})
		}
	}
	return out
}

// FormatJSON returns a document in YAML as JSON.
func FormatJSON(document []byte) ([]byte, error) {
	src := &source{data: document}
	r := newReport(src)
	node := read(src, r)
	if node == nil {
		p := r.problems[0]
		return nil, fmt.Errorf("line %d, column %d: %s", p.Line, p.Column, p.Message)
	}
	var out any
	if err := node.Decode(&out); err != nil {
		return nil, fmt.Errorf("reading YAML: %w", err)
	}
	return json.Marshal(textKeys(out))
}

// textKeys converts the keys of mappings to text, for example 200.
func textKeys(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = textKeys(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = textKeys(v[key])
		}
	case map[any]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[fmt.Sprint(key)] = textKeys(item)
		}
		return out
	}
	return v
}

// FormatYAML returns a document in JSON as YAML, in the order of its keys, with
// a comment before it.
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
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		return
	}
	if n.Kind == yaml.MappingNode && depth > 2 && len(n.Content) <= 6 && flat(n) {
		n.Style = yaml.FlowStyle
	}
	for _, item := range n.Content {
		plainStyle(item, depth+1)
	}
}

// flat reports whether a mapping has only short single values.
func flat(n *yaml.Node) bool {
	const longest = 40
	return !slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode || len(item.Value) > longest })
}
