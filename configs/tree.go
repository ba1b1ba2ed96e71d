package configs

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// pos is a place in a document.
type pos struct{ line, column int } // both from 1

// shape is the kind of a tree value.
type shape uint8

const (
	scalar shape = iota
	list
	table
)

// String returns the shape as error messages name it.
func (s shape) String() string { return [...]string{"a single value", "a list", "a mapping"}[s] }

// value is a value of a document with its place. Aliases are resolved; several
// parents may share a value.
type value struct {
	shape   shape
	pos     pos
	tag     string // of a scalar: !!str, !!int, !!float, !!bool, !!null …
	text    string // of a scalar, unquoted
	literal bool   // a scalar in literal style (|): its lines are lines of the file
	keys    []key  // of a table, parallel to items
	items   []*value
}

// key is a key of a table.
type key struct {
	name string
	pos  pos
}

// lookup returns the value of a key of a table; nil when there is none.
func (v *value) lookup(name string) *value {
	for i := range v.keys {
		if v.keys[i].name == name {
			return v.items[i]
		}
	}
	return nil
}

// index returns the position of a single value in a list, or -1.
func (v *value) index(text string) int {
	if v.shape != list {
		return -1
	}
	return slices.IndexFunc(v.items, func(item *value) bool { return item.shape == scalar && item.text == text })
}

// find returns the value at p, or the nearest existing one above it; exact
// reports which.
func (v *value) find(p *path) (found *value, exact bool) {
	if p == nil {
		return v, true
	}
	parent, exact := v.find(p.up)
	if !exact {
		return parent, false
	}
	if child := parent.child(p); child != nil {
		return child, true
	}
	return parent, false
}

// child returns the value at the last step of p; nil if there is none.
func (v *value) child(p *path) *value {
	switch {
	case p.name != "" && v.shape == table:
		return v.lookup(p.name)
	case p.name == "" && v.shape == list && p.index < len(v.items):
		return v.items[p.index]
	}
	return nil
}

// path is the way from the root of a document to a value. The nil path is the
// root.
type path struct {
	up    *path
	name  string // of a key; empty for an entry of a list
	index int
}

// top returns the path of a key of the document.
func top(name string) *path { return (*path)(nil).key(name) }

func (p *path) key(name string) *path { return &path{up: p, name: name} }

func (p *path) item(i int) *path { return &path{up: p, index: i} }

// String returns the path as profiles[1].endpoints[0].weight.
func (p *path) String() string {
	var b strings.Builder
	p.write(&b)
	return b.String()
}

func (p *path) write(b *strings.Builder) {
	if p == nil {
		return
	}
	p.up.write(b)
	if p.name == "" {
		b.WriteString("[" + strconv.Itoa(p.index) + "]")
		return
	}
	if b.Len() > 0 {
		b.WriteByte('.')
	}
	b.WriteString(p.name)
}

// readPath reads what String has written.
func readPath(text string) *path { return (*path)(nil).below(text) }

// below returns the path that leads on from p as a text says.
func (p *path) below(text string) *path {
	for _, step := range strings.FieldsFunc(text, func(r rune) bool { return r == '.' || r == '[' }) {
		digits, item := strings.CutSuffix(step, "]")
		if i, err := strconv.Atoi(digits); item && err == nil {
			p = p.item(i)
			continue
		}
		p = p.key(step)
	}
	return p
}

// source is the text of a document.
type source struct {
	name  string
	data  []byte
	lines [][]byte // filled on first use
}

// maxSourceLine is the most octets of a line kept for the caret.
const maxSourceLine = 16 << 10

// line returns line n, from 1, without its end; empty when there is none.
func (s *source) line(n int) string {
	if s.lines == nil {
		s.lines = bytes.Split(s.data, []byte("\n"))
	}
	if n < 1 || n > len(s.lines) {
		return ""
	}
	line := bytes.TrimSuffix(s.lines[n-1], []byte("\r"))
	return string(line[:min(len(line), maxSourceLine)])
}

// invalid returns the place of the first octet that is not UTF-8.
func (s *source) invalid() (pos, bool) {
	at := pos{1, 1}
	for i := 0; i < len(s.data); {
		r, size := utf8.DecodeRune(s.data[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			return at, true
		case r == '\n':
			at = pos{at.line + 1, 1}
		default:
			at.column++
		}
		i += size
	}
	return pos{}, false
}
