package configs

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"meridian/configs/importing"
)

// importedName is the file name of an imported document while it is checked.
const importedName = "service.yaml"

// JudgeImport returns the check for importers. It compiles an
// imported service document and returns its errors. It assumes that all secrets exist.
func JudgeImport(o Options) importing.Check {
	o.Secret = func(string) (string, bool) { return placeholder, true }
	return func(document []byte, files []importing.File) []importing.Problem {
		b, err := ImportedBundle(document, files)
		if err == nil {
			_, err = b.Compile(o)
		}
		return importProblems(err)
	}
}

// ImportedBundle is NewBundle for the result of an importer.
func ImportedBundle(document []byte, files []importing.File) (*Bundle, error) {
	return NewBundle(importedName, document, func(name string) ([]byte, error) {
		i := slices.IndexFunc(files, func(f importing.File) bool { return f.Name == name })
		if i < 0 {
			return nil, fileNotFound(name)
		}
		return files[i].Data, nil
	})
}

// importProblems converts a compile error to importing.Problems, dropping the warnings.
func importProblems(err error) []importing.Problem {
	problems, ok := errors.AsType[Problems](err)
	if !ok {
		if err != nil {
			return []importing.Problem{{Message: err.Error()}}
		}
		return nil
	}
	var out []importing.Problem
	for _, p := range problems {
		switch {
		case p.Warning:
		case p.File == importedName:
			out = append(out, importing.Problem{Path: p.Path, Message: p.Message})
		default:
			out = append(out, importing.Problem{File: p.File, Message: strings.TrimPrefix(p.String(), p.File+":")})
		}
	}
	return out
}

// FormatJSON converts a YAML document to JSON.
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

// flat reports whether a mapping contains only short scalars.
func flat(n *yaml.Node) bool {
	const longest = 40
	return !slices.ContainsFunc(n.Content, func(item *yaml.Node) bool { return item.Kind != yaml.ScalarNode || len(item.Value) > longest })
}
