package main

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// appendYAML adds an entry to the list at a path such as backends[2].pool.services, and creates
// a top-level list if necessary. It only inserts text, so comments and layout stay as they are.
// The caller must check the result.
func appendYAML(data []byte, path string, entry object) ([]byte, error) {
	if !utf8.Valid(data) {
		return nil, errors.New("only UTF-8 files can be edited")
	}
	text := strings.TrimPrefix(string(data), "\ufeff")
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return nil, err
	}
	at, added, err := yamlInsertion(text, yamlAt(&doc, "0"), path, entry)
	if strings.Contains(text, "\r\n") {
		added = strings.ReplaceAll(added, "\n", "\r\n")
	}
	at += len(data) - len(text)
	return slices.Concat(data[:at], []byte(added), data[at:]), err
}

func yamlInsertion(text string, root *yaml.Node, path string, entry object) (at int, added string, err error) {
	flow := flowYAML(entry)
	if json.Valid([]byte(text)) {
		data, _ := json.Marshal(entry) // it was decoded from JSON
		flow = string(data)
	}
	switch list := yamlAt(root, path); {
	case list != nil && list.Kind != yaml.SequenceNode, list == nil && strings.Contains(path, "."):
		return 0, "", errors.New("the list is missing or is a YAML alias; edit the file by hand")
	case list != nil && list.Style&yaml.FlowStyle != 0:
		return appendFlow(text, list, flow)
	case list != nil:
		at, indent := blockListEnd(text, list)
		return at, "\n" + blockEntry(entry, strings.Repeat(" ", indent)), nil
	case root != nil && root.Style&yaml.FlowStyle != 0:
		return appendFlow(text, root, strconv.Quote(path)+": ["+flow+"]")
	case text != "":
		path = "\n" + path
	}
	return len(text), path + ":\n" + blockEntry(entry, "  ") + "\n", nil
}

// yamlAt returns the node at a path, or nil.
func yamlAt(n *yaml.Node, path string) *yaml.Node {
	for step := range strings.FieldsFuncSeq(path, func(r rune) bool { return strings.ContainsRune(".[]", r) }) {
		parent := n
		n = nil
		for i := 0; parent != nil && i < len(parent.Content); i++ {
			if strconv.Itoa(i) == step || parent.Kind == yaml.MappingNode && i%2 == 1 && parent.Content[i-1].Value == step {
				n = parent.Content[i]
			}
		}
	}
	return n
}

// blockListEnd returns the end of the last line of a list, and the indentation of its dashes.
func blockListEnd(text string, list *yaml.Node) (end, indent int) {
	indent = -1
	offset := yamlOffset(text, list.Line, 1)
	for line := range strings.Lines(text[offset:]) {
		content, depth := strings.TrimSpace(line), len(line)-len(strings.TrimLeft(line, " "))
		dash := content == "-" || strings.HasPrefix(content, "- ")
		if indent < 0 && dash {
			indent = depth
		}
		switch {
		case content == "":
		case depth > indent, depth == indent && dash, strings.ContainsAny(content[:1], "]}"):
			end = offset + len(strings.TrimRight(line, "\r\n"))
		case content[0] != '#':
			return end, indent
		}
		offset += len(line)
	}
	return end, max(indent, 0)
}

// appendFlow returns the insertion that adds an item to a list or mapping in brackets.
func appendFlow(text string, n *yaml.Node, item string) (at int, added string, err error) {
	tokens := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|#.*|[\[\]{},:]|[^\s\[\]{},]+`)
	start, depth := yamlOffset(text, n.Line, n.Column), 0
	for _, span := range tokens.FindAllStringIndex(text[start:], -1) {
		separator := ", "
		switch text[start+span[0]] {
		case '#':
			continue
		case '[', '{':
			depth, separator = depth+1, ""
		case ',':
			separator = " "
		case ']', '}':
			if depth--; depth == 0 {
				return at, added, nil
			}
		}
		at, added = start+span[1], separator+item
	}
	return 0, "", errors.New("the end of the list was not found; edit the file by hand")
}

func yamlOffset(text string, line, column int) int {
	rest := text
	for range line - 1 {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	for range column - 1 {
		_, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
	}
	return len(text) - len(rest)
}

// blockEntry formats an entry of a block list, on one line if it is short.
func blockEntry(entry any, indent string) string {
	return indent + "- " + strings.TrimSpace(blockYAML(entry, indent+"  "))
}

// blockYAML formats a value as it follows a colon.
func blockYAML(v any, indent string) (out string) {
	const longest = 72
	flow := flowYAML(v)
	if m, ok := v.(object); ok && len(flow) > longest {
		for _, key := range orderedKeys(m) {
			out += "\n" + indent + flowYAML(key) + ":" + blockYAML(m[key], indent+"  ")
		}
		return out
	}
	if list, ok := v.([]any); ok && len(flow) > longest {
		for _, item := range list {
			out += "\n" + blockEntry(item, indent)
		}
		return out
	}
	return " " + flow
}
