package yamledit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

type object = map[string]any

// Update changes a text so that it decodes to want, which consists of plain JSON values. It rewrites only
// the keys and entries that differ, and returns a line about each. The text may be empty.
func Update(data []byte, want object) (out []byte, changes []string, err error) {
	text, newline := strings.TrimPrefix(string(data), "\ufeff"), "\n"
	mark := data[:len(data)-len(text)]
	if strings.Contains(text, "\r\n") {
		text, newline = strings.ReplaceAll(text, "\r\n", "\n"), "\r\n"
	}
	if !utf8.Valid(data) || strings.ContainsAny(text, "\r\u0085\u2028\u2029") {
		return nil, nil, errors.New("it must be UTF-8, with LF or CRLF line endings")
	}
	if text != "" && !strings.HasSuffix(text, "\n") {
		text += "\n"
	}
	e := &editor{source: newSource(text), isJSON: json.Valid([]byte(text))}
	if text, err = e.document(want); err != nil {
		return nil, nil, err
	}
	out = slices.Concat(mark, []byte(strings.ReplaceAll(text, "\n", newline)))
	if !reflect.DeepEqual(Decode(out), want) {
		return nil, nil, fmt.Errorf("the edit would also affect other entries, for example through a YAML alias; "+
			"make these changes by hand:\n%s", strings.Join(e.changes, "\n"))
	}
	return out, e.changes, nil
}

// editor builds the new text of each node from the old one.
type editor struct {
	source
	isJSON  bool
	changes []string
}

func (e *editor) document(want object) (string, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(e.text), &doc); err != nil {
		return "", err
	}
	if old, ok := Decode([]byte(e.text)).(object); ok {
		root := doc.Content[0]
		return e.text[:e.start(root)] + e.collection(root, old, want, "") + e.text[e.end(root):], nil
	}
	text := e.text // it has only comments
	for _, m := range members(want) {
		e.note("", "+", m)
		text += e.format(m, "", true) + "\n"
	}
	return text, nil
}

// member is a key of a mapping with its value, or an entry of a list.
type member struct {
	id    string // the key, or the EntryID
	isKey bool
	value any
}

func members(v any) (out []member) {
	mapping, _ := v.(object)
	for _, key := range Keys(mapping) {
		out = append(out, member{key, true, mapping[key]})
	}
	list, _ := v.([]any)
	for _, entry := range list {
		out = append(out, member{EntryID(entry), false, entry})
	}
	return out
}

// EntryID returns the text by which an entry of a list is recognized after a change.
func EntryID(entry any) string {
	m, _ := entry.(object)
	for _, key := range []string{"name", "id", "region", "location"} {
		if text, ok := m[key].(string); ok {
			return text
		}
	}
	return Flow(entry)
}

func (m member) path(parent string) string {
	if m.isKey {
		return strings.TrimPrefix(parent+"."+m.id, ".")
	}
	return parent + "[" + m.id + "]"
}

// item is a member in the text.
type item struct {
	member
	node       *yaml.Node // of the value
	start, end int
	before     string // the text since the previous item
	kept       bool
}

// items returns the members of a collection in the order of the text.
func (e *editor) items(n *yaml.Node, old any) (out []*item) {
	mapping, isMapping := old.(object)
	list, _ := old.([]any)
	at := e.start(n)
	column := e.column(at)
	for i, child := range n.Content {
		next := &item{node: child, start: e.offset(child)}
		switch {
		case isMapping && i%2 == 0:
			continue
		case isMapping:
			key := n.Content[i-1]
			next.member, next.start = member{key.Value, true, mapping[key.Value]}, e.offset(key)
		default:
			next.member = member{EntryID(list[i]), false, list[i]}
		}
		if next.end = e.end(child); isBlock(n) {
			next.start, next.end = e.skip(at), e.blockEnd(next.end, column)
		}
		next.before, at = e.text[min(at, next.start):next.start], next.end
		out = append(out, next)
	}
	return out
}

// piece is a member of the new text.
type piece struct {
	text string
	old  *item // nil if the member is new
}

// collection returns the new text of a mapping or list. Keys keep their order, and entries get that of want.
func (e *editor) collection(n *yaml.Node, old, want any, path string) string {
	items, indent := e.items(n, old), strings.Repeat(" ", e.column(e.start(n)))
	wanted, found := members(want), map[string][]*item{}
	for _, it := range items {
		found[it.id] = append(found[it.id], it)
	}
	if n.Kind == yaml.MappingNode {
		place := func(m member) int { return append(found[m.id], &item{start: len(e.text)})[0].start }
		slices.SortStableFunc(wanted, func(a, b member) int { return place(a) - place(b) })
	}
	var pieces []piece
	for _, m := range wanted {
		same := found[m.id]
		if len(same) == 0 {
			e.note(path, "+", m)
			pieces = append(pieces, piece{text: e.format(m, indent, isBlock(n))})
			continue
		}
		i := max(0, slices.IndexFunc(same, func(it *item) bool { return reflect.DeepEqual(it.value, m.value) }))
		it := same[i]
		it.kept, found[m.id] = true, slices.Delete(same, i, i+1)
		pieces = append(pieces, piece{e.update(it, m, path, indent, isBlock(n)), it})
	}
	for _, it := range items {
		if !it.kept {
			e.note(path, "-", it.member)
		}
	}
	if isBlock(n) {
		return joinBlock(items, pieces, indent)
	}
	return e.joinFlow(n, items, pieces)
}

// update returns the new text of an item.
func (e *editor) update(it *item, want member, parent, indent string, inBlock bool) string {
	if reflect.DeepEqual(it.value, want.value) {
		return e.text[it.start:it.end]
	}
	n, path := it.node, want.path(parent)
	head, tail := e.text[it.start:e.start(n)], e.text[e.end(n):it.end]
	if len(n.Content) > 0 && len(members(want.value)) > 0 && reflect.TypeOf(it.value) == reflect.TypeOf(want.value) {
		return head + e.collection(n, it.value, want.value, path) + tail
	}
	e.noteChange(path, it.value, want.value)
	if text, ok := e.literal(n, want.value); ok {
		return head + text + tail
	}
	first, rest, isLong := strings.Cut(e.format(want, indent, inBlock), "\n")
	switch {
	case isLong:
		return first + tail + "\n" + rest
	case isBlock(n):
		return first + tail
	}
	return head + e.flow(want.value) + tail
}

// literal returns a literal block (|) with another text, and the same first line and indentation.
func (e *editor) literal(n *yaml.Node, want any) (string, bool) {
	text, _ := want.(string)
	header, body, _ := strings.Cut(e.text[e.start(n):e.end(n)], "\n")
	if n.Style&yaml.LiteralStyle == 0 || !strings.HasSuffix(n.Value, "\n") || strings.TrimSpace(text)+"\n" != text {
		return "", false
	}
	body = strings.TrimLeft(body, "\n")
	indent := body[:len(body)-len(strings.TrimLeft(body, " "))]
	for line := range strings.Lines(text) {
		header += strings.TrimRight("\n"+indent+strings.TrimSuffix(line, "\n"), " ")
	}
	return header, true
}

// joinBlock keeps the comment lines between items, even if the next item is deleted.
func joinBlock(items []*item, pieces []piece, indent string) string {
	comments, orphans := map[*item]string{}, ""
	for _, it := range items {
		lines := it.before[:max(0, strings.LastIndexByte(it.before, '\n'))]
		if it.kept {
			comments[it], orphans = orphans+lines, ""
		} else if strings.Contains(lines, "#") {
			orphans += lines
		}
	}
	var out strings.Builder
	for _, p := range pieces {
		out.WriteString(comments[p.old] + "\n" + indent + p.text)
	}
	return strings.TrimLeft(out.String()+orphans, " \n")
}

// joinFlow keeps the separator after each item, which may have a comment about it.
func (e *editor) joinFlow(n *yaml.Node, items []*item, pieces []piece) string {
	if len(items) == 0 {
		items = []*item{{before: "{", end: e.start(n) + 1}} // an empty document
	}
	usual, after := ", ", map[*item]string{}
	if i := strings.LastIndexByte(items[0].before, '\n'); i >= 0 {
		usual = "," + items[0].before[i:]
	}
	for i, it := range items[1:] {
		after[items[i]] = it.before
	}
	var out strings.Builder
	for i, p := range pieces {
		if out.WriteString(p.text); i < len(pieces)-1 || strings.Contains(after[p.old], "#") {
			out.WriteString(cmp.Or(after[p.old], usual))
		}
	}
	return items[0].before + out.String() + e.text[items[len(items)-1].end:e.end(n)]
}

// note records that a member of the collection at a path was added (+) or removed (-).
func (e *editor) note(path, sign string, m member) {
	list, _ := m.value.([]any)
	switch {
	case m.isKey && len(list) > 0:
		for _, entry := range members(list) {
			e.note(m.path(path), sign, entry)
		}
	case m.isKey:
		e.changes = append(e.changes, fmt.Sprintf("%s: %s %s", m.path(path), sign, Flow(m.value)))
	case sign == "-":
		e.changes = append(e.changes, fmt.Sprintf("%s: - %s", path, m.id))
	default:
		e.changes = append(e.changes, fmt.Sprintf("%s: + %s", path, Flow(m.value)))
	}
}

// noteChange records a changed value, or the changed lines of a text.
func (e *editor) noteChange(path string, old, want any) {
	before, _ := old.(string)
	after, _ := want.(string)
	if !strings.Contains(before+after, "\n") {
		e.changes = append(e.changes, fmt.Sprintf("%s: %s -> %s", path, Flow(old), Flow(want)))
		return
	}
	sides, onSides := [][]string{strings.Split(before, "\n"), strings.Split(after, "\n")}, map[string]int{}
	for i, lines := range sides {
		for _, line := range lines {
			onSides[line] |= 1 << i
		}
	}
	for i, lines := range sides {
		for _, line := range lines {
			if onSides[line] == 1<<i && line != "" {
				e.changes = append(e.changes, fmt.Sprintf("%s: %c %s", path, "-+"[i], line))
			}
		}
	}
}
