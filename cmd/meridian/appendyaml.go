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

// splice replaces the bytes from start to end of a text.
type splice struct {
	start, end int
	text       string
}

// spliceYAML applies the splice that find returns, with the file's line endings. Comments and layout stay as they are.
func spliceYAML(data []byte, find func(text string, root *yaml.Node) (splice, error)) ([]byte, error) {
	if !utf8.Valid(data) {
		return nil, errors.New("only UTF-8 files can be edited")
	}
	text := strings.TrimPrefix(string(data), "\ufeff")
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return nil, err
	}
	s, err := find(text, yamlAt(&doc, "0"))
	if strings.Contains(text, "\r\n") {
		s.text = strings.ReplaceAll(s.text, "\n", "\r\n")
	}
	mark := len(data) - len(text)
	return slices.Concat(data[:mark+s.start], []byte(s.text), data[mark+s.end:]), err
}

// appendYAML adds entries to the list at a path such as backends[2].pool.services, and creates
// a top-level list if necessary. The caller must check the result.
func appendYAML(data []byte, path string, entries ...any) ([]byte, error) {
	return spliceYAML(data, func(text string, root *yaml.Node) (splice, error) {
		switch list := yamlAt(root, path); {
		case list != nil && list.Kind != yaml.SequenceNode, list == nil && strings.Contains(path, "."):
			return splice{}, errors.New("the list is missing or is a YAML alias; edit the file by hand")
		case list != nil && list.Style&yaml.FlowStyle != 0:
			flow := flowValue(text, entries)
			return appendFlow(text, list, flow[1:len(flow)-1])
		case list != nil:
			at, indent := blockListEnd(text, list)
			return splice{at, at, blockEntries(entries, strings.Repeat(" ", indent))}, nil
		case root != nil && root.Style&yaml.FlowStyle != 0:
			return appendFlow(text, root, strconv.Quote(path)+": "+flowValue(text, entries))
		case text != "":
			path = "\n" + path
		}
		return splice{len(text), len(text), path + ":" + blockEntries(entries, "  ") + "\n"}, nil
	})
}

// flowValue formats a value on one line, as JSON if the document is.
func flowValue(document string, value any) string {
	if !json.Valid([]byte(document)) {
		return flowYAML(value)
	}
	data, _ := json.Marshal(value) // it was decoded from JSON
	return string(data)
}

func pathSteps(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(".[]", r) })
}

// yamlAt returns the node at a path, or nil.
func yamlAt(n *yaml.Node, path string) *yaml.Node {
	for _, step := range pathSteps(path) {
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
	offset := yamlOffset(text, list.Line, 1)
	for line := range strings.Lines(text[offset:]) {
		if depth, dash := indentOf(line); dash {
			return blockEnd(text, offset, depth), depth
		}
		offset += len(line)
	}
	return len(text), 0
}

// indentOf returns the indentation of a line, and whether it begins an entry of a list.
func indentOf(line string) (depth int, dash bool) {
	content := strings.TrimSpace(line)
	return len(line) - len(strings.TrimLeft(line, " ")), content == "-" || strings.HasPrefix(content, "- ")
}

// blockEnd returns the end of the lines from an offset that are deeper than an indentation, or are list entries
// with that indentation. It returns 0 if there are none.
func blockEnd(text string, offset, indent int) (end int) {
	for line := range strings.Lines(text[offset:]) {
		content := strings.TrimSpace(line)
		switch depth, dash := indentOf(line); {
		case content == "":
		case depth > indent, depth == indent && dash, strings.ContainsAny(content[:1], "]}"):
			end = offset + len(strings.TrimRight(line, "\r\n"))
		case content[0] != '#':
			return end
		}
		offset += len(line)
	}
	return end
}

func flowTokens(text string) [][]int {
	tokens := regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|#.*|[\[\]{},:]|[^\s\[\]{},]+`)
	return tokens.FindAllStringIndex(text, -1)
}

// appendFlow returns the insertion that adds an item to a list or mapping in brackets.
func appendFlow(text string, n *yaml.Node, item string) (s splice, err error) {
	start, depth := yamlOffset(text, n.Line, n.Column), 0
	for _, span := range flowTokens(text[start:]) {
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
				s.text += item
				return s, nil
			}
		}
		s = splice{start + span[1], start + span[1], separator}
	}
	return splice{}, errors.New("the end of the list was not found; edit the file by hand")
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
	flow := flowYAML(v)
	if m, ok := v.(object); ok && len(flow) > longest {
		for _, key := range orderedKeys(m) {
			out += "\n" + indent + flowYAML(key) + ":" + blockYAML(m[key], indent+"  ")
		}
		return out
	}
	if list, ok := v.([]any); ok && len(flow) > longest {
		return blockEntries(list, indent)
	}
	return " " + flow
}
