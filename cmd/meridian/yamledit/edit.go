package yamledit

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"meridian/configs/yamldoc"
)

type object = map[string]any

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

// Append adds entries to the list at a path such as backends[2].pool.services, and creates
// a top-level list if necessary. The caller must check the result.
func Append(data []byte, path string, entries ...any) ([]byte, error) {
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

// PathSteps splits a path into its keys and indexes.
func PathSteps(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return strings.ContainsRune(".[]", r) })
}

// yamlAt returns the node at a path, or nil.
func yamlAt(n *yaml.Node, path string) *yaml.Node {
	for _, step := range PathSteps(path) {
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

// Set is like Append, but adds or replaces the key at a path. The mapping that holds it must exist.
func Set(data []byte, path string, value any) ([]byte, error) {
	return spliceYAML(data, func(text string, root *yaml.Node) (splice, error) {
		dot := strings.LastIndex(path, ".")
		parent, key := yamlAt(root, path[:dot+1]), path[dot+1:]
		if parent == nil || parent.Kind != yaml.MappingNode {
			return splice{}, errors.New("the mapping is missing or is a YAML alias; edit the file by hand")
		}
		if parent.Style&yaml.FlowStyle != 0 {
			return setInFlow(text, parent, key, value)
		}
		s, err := setInBlock(text, parent, key, value)
		if lines, _ := value.(string); s.end == len(text) && strings.HasSuffix(lines, "\n") {
			s.text += "\n" // the last line break of a literal block is part of its value
		}
		return s, err
	})
}

// Delete is like Append, but removes the entry at a path such as backends[2].
func Delete(data []byte, path string) ([]byte, error) {
	return spliceYAML(data, func(text string, root *yaml.Node) (splice, error) {
		entry, listPath := yamlAt(root, path), path[:max(0, strings.LastIndex(path, "["))]
		var entries []any
		list := yamlAt(root, listPath)
		if entry == nil || list.Decode(&entries) != nil {
			return splice{}, errors.New(path + " is part of a YAML alias; edit the file by hand")
		}
		if i := slices.Index(list.Content, entry); list.Style&yaml.FlowStyle != 0 {
			return setInFlow(text, root, listPath, slices.Delete(entries, i, i+1))
		}
		start := strings.TrimSuffix(text[:yamlOffset(text, entry.Line, 1)-1], "\r")
		return splice{len(start), blockValueEnd(text, &yaml.Node{Line: entry.Line, Column: entry.Column - 1}), ""}, nil
	})
}

func setInFlow(text string, parent *yaml.Node, key string, value any) (splice, error) {
	encoded := flowValue(text, value)
	old := yamlAt(parent, key)
	if old == nil {
		return appendFlow(text, parent, flowValue(text, key)+": "+encoded)
	}
	start, depth := yamlOffset(text, old.Line, old.Column), 0
	for _, span := range flowTokens(text[start:]) {
		switch text[start+span[0]] {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		if depth == 0 {
			return splice{start, start + span[1], encoded}, nil
		}
	}
	return splice{}, errors.New("the end of " + strconv.Quote(key) + " was not found; edit the file by hand")
}

func setInBlock(text string, parent *yaml.Node, key string, value any) (splice, error) {
	indent := strings.Repeat(" ", parent.Content[0].Column-1)
	entry := key + ":" + blockYAML(value, indent+"  ")
	if lines, _ := value.(string); indent == "" && strings.Contains(lines, "\n") {
		data, _ := json.Marshal(object{key: lines}) // every string can be encoded
		literal, err := yamldoc.FormatYAML(data, "")
		if err != nil {
			return splice{}, err
		}
		entry = strings.TrimSuffix(string(literal), "\n")
	}
	var last *yaml.Node
	for i := 0; i < len(parent.Content); i += 2 {
		if last = parent.Content[i]; last.Value == key {
			return splice{yamlOffset(text, last.Line, last.Column), blockValueEnd(text, last), entry}, nil
		}
	}
	end := blockValueEnd(text, last)
	return splice{end, end, "\n" + indent + entry}, nil
}

// blockValueEnd returns the end of the last line that belongs to a key of a block mapping.
func blockValueEnd(text string, key *yaml.Node) int {
	start := yamlOffset(text, key.Line, 1)
	first, _, _ := strings.Cut(text[start:], "\n")
	end := start + len(strings.TrimSuffix(first, "\r"))
	return max(end, blockEnd(text, end, key.Column-1))
}
