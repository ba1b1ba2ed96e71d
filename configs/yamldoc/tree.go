package yamldoc

import (
	"bytes"
	"cmp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Pos is a position in a document.
type Pos struct {
	Line, Column int     // both start at 1
	File         *Source // nil unless the position is in an included file
}

// shape is the kind of a tree value.
type shape uint8

const (
	scalar shape = iota
	List
	table
)

// String returns the shape as error messages name it.
func (s shape) String() string { return [...]string{"a single value", "a list", "a mapping"}[s] }

// Value is a node of the YAML tree, with its position. Aliases are already expanded.
type Value struct {
	Shape   shape
	literal bool // true for a literal block scalar (|), whose lines correspond to lines of the file
	Pos     Pos
	Tag     string // of a scalar: !!str, !!int, !!float, !!bool, !!null …
	Text    string // of a scalar, unquoted
	keys    []key  // of a table, parallel to items
	Items   []*Value
	Part    *Part // nil unless this value is a whole part
}

// key is a key of a table.
type key struct {
	name string
	pos  Pos
}

// Lookup returns the value of a key of a table; nil when there is none.
func (v *Value) Lookup(name string) *Value {
	for i := range v.keys {
		if v.keys[i].name == name {
			return v.Items[i]
		}
	}
	return nil
}

func (v *Value) Entries(name string) []*Value { return cmp.Or(v.Lookup(name), &Value{}).Items }

// Set replaces or adds a key of a table, unless item is nil.
func (v *Value) Set(name string, item *Value) {
	if i := slices.Index(v.Items, v.Lookup(name)); item != nil && i >= 0 {
		v.Items[i] = item
	} else if item != nil {
		v.keys, v.Items = append(v.keys, key{name, item.Pos}), append(v.Items, item)
	}
}

// Entry returns the path of the entry with this text in the list at p, or p if there is none.
func (v *Value) Entry(p *Path, text string) *Path {
	found, exact := v.Find(p)
	i := slices.IndexFunc(found.Items, func(item *Value) bool { return item.Shape == scalar && item.Text == text })
	if exact && found.Shape == List && i >= 0 {
		return p.Item(i)
	}
	return p
}

// Find returns the value at p and true, or its nearest existing parent and false.
func (v *Value) Find(p *Path) (found *Value, exact bool) {
	if p == nil {
		return v, true
	}
	parent, exact := v.Find(p.Up)
	if !exact {
		return parent, false
	}
	if child := parent.child(p); child != nil {
		return child, true
	}
	return parent, false
}

// position returns the position of the result of Find.
func (v *Value) position(p *Path) Pos {
	found, _ := v.Find(p)
	at := found.Pos
	for ; p != nil; p = p.Up {
		if outer, _ := v.Find(p); outer.Part != nil && outer != found { // the part may have moved
			at.Line += outer.Pos.Line - outer.Part.tree.Pos.Line
			break
		}
	}
	return at
}

// child returns the value at the last step of p; nil if there is none.
func (v *Value) child(p *Path) *Value {
	switch {
	case p.Name != "" && v.Shape == table:
		return v.Lookup(p.Name)
	case p.Name == "" && v.Shape == List && p.Index < len(v.Items):
		return v.Items[p.Index]
	}
	return nil
}

// Path identifies a value in a document by the keys and list indexes that lead to it.
// The nil path is the root.
type Path struct {
	Up    *Path
	Name  string // the key; empty for a list entry
	Index int
}

// Top returns the path of a key of the document.
func Top(name string) *Path { return (*Path)(nil).Key(name) }

func (p *Path) Key(name string) *Path { return &Path{Up: p, Name: name} }

func (p *Path) Item(i int) *Path { return &Path{Up: p, Index: i} }

// String returns the path as profiles[1].endpoints[0].weight.
func (p *Path) String() string {
	var b strings.Builder
	p.write(&b)
	return b.String()
}

func (p *Path) write(b *strings.Builder) {
	if p == nil {
		return
	}
	p.Up.write(b)
	if p.Name == "" {
		b.WriteString("[" + strconv.Itoa(p.Index) + "]")
		return
	}
	if b.Len() > 0 {
		b.WriteByte('.')
	}
	b.WriteString(p.Name)
}

// ParsePath parses the output of Path.String.
func ParsePath(text string) *Path { return (*Path)(nil).Below(text) }

// Below appends a relative path, in the format of String, to p.
func (p *Path) Below(text string) *Path {
	for _, step := range strings.FieldsFunc(text, func(r rune) bool { return r == '.' || r == '[' }) {
		digits, item := strings.CutSuffix(step, "]")
		if i, err := strconv.Atoi(digits); item && err == nil {
			p = p.Item(i)
			continue
		}
		p = p.Key(step)
	}
	return p
}

// Source is the text of a document.
type Source struct {
	Name  string
	Data  []byte
	lines [][]byte // filled on first use

	pieces []sourcePiece // replaces data if the document was read in parts
}

// sourcePiece holds consecutive lines.
type sourcePiece struct {
	first int
	text  string
}

// lineOfPieces is line for a document that was read in parts.
func (s *Source) lineOfPieces(n int) string {
	piece := s.pieces[max(0, sort.Search(len(s.pieces), func(i int) bool { return s.pieces[i].first > n })-1)]
	for ; n > piece.first && piece.text != ""; n-- {
		_, piece.text, _ = strings.Cut(piece.text, "\n")
	}
	line, _, _ := strings.Cut(piece.text[:min(len(piece.text), maxSourceLine)], "\n")
	return line
}

// maxSourceLine is the maximum number of bytes of a line that is stored with a problem.
const maxSourceLine = 16 << 10

// Line returns line n (starting at 1) without its line break, or "" if there is no such
// Line.
func (s *Source) Line(n int) string {
	if s.pieces != nil {
		return s.lineOfPieces(n)
	}
	if s.lines == nil {
		s.lines = bytes.Split(s.Data, []byte("\n"))
	}
	if n < 1 || n > len(s.lines) {
		return ""
	}
	line := bytes.TrimSuffix(s.lines[n-1], []byte("\r"))
	return string(line[:min(len(line), maxSourceLine)])
}

// firstControl returns the position of the first control character that YAML does not
// allow, such as the manual line break of a word processor. It is zero if there is none.
func (s *Source) firstControl() Pos {
	text := string(s.Data)
	i := strings.IndexFunc(text, func(r rune) bool {
		return unicode.IsControl(r) && !strings.ContainsRune("\t\n\r\u0085", r)
	})
	if i < 0 {
		return Pos{}
	}
	start := strings.LastIndexByte(text[:i], '\n') + 1
	return Pos{Line: strings.Count(text[:i], "\n") + 1, Column: utf8.RuneCountInString(text[start:i]) + 1}
}

// firstInvalidUTF8 returns the position of the first byte that is not valid UTF-8.
func (s *Source) firstInvalidUTF8() (Pos, bool) {
	at := Pos{Line: 1, Column: 1}
	for i := 0; i < len(s.Data); {
		r, size := utf8.DecodeRune(s.Data[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			return at, true
		case r == '\n':
			at = Pos{Line: at.Line + 1, Column: 1}
		default:
			at.Column++
		}
		i += size
	}
	return Pos{}, false
}
