package configs

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// Every node reads the whole plan as JSON for each edit. Such a document is therefore read in parts, and
// a bundle shares the parts whose text has not changed with its predecessor. Parsing, decoding and
// encoding each skip those. Positions refer to the indented document, which is never put together.

// part is an entry of a top-level list, or any other top-level value. It is immutable once its bundle is complete.
type part struct {
	partKey
	indented string // its lines of the indented document
	lines    int
	tree     *value // with the positions that it had in its first document

	hasProblems bool          // such a part is not shared, so that every bundle reports its problems
	contextual  bool          // its canonical form depends on other parts, so it is not shared either
	decoded     reflect.Value // valid once the part can be shared
	canonical   string

	backend atomic.Pointer[compiledBackend] // see addBackend
}

type partKey struct {
	section string
	inList  bool
	text    string
}

// reused reports whether a part, which may be nil, comes from an earlier bundle.
func (p *part) reused() bool { return p != nil && p.decoded.IsValid() }

// partReader parses a JSON document in parts.
type partReader struct {
	r       *report
	known   map[partKey]*part
	line    int // the next one
	invalid bool
}

// parseParts is like parse for JSON. It returns nil if the text is not an object with distinct keys.
func parseParts(text string, known map[partKey]*part, r *report) *value {
	sections, ok := splitSections(text)
	if !ok || !utf8.ValidString(text) {
		return nil
	}
	p, seen := partReader{r: r, known: known, line: 1}, map[string]bool{}
	root := &value{shape: table, pos: pos{line: 1, column: 1}}
	p.addLines("{", 1)
	for _, s := range sections {
		if seen[s.Key] || len(s.Key) > maxKeyLength {
			return nil
		}
		s.Key = strings.Clone(s.Key) // a substring would keep the whole document in memory
		seen[s.Key] = true
		root.keys = append(root.keys, key{name: s.Key, pos: pos{line: p.line, column: 3}})
		root.items = append(root.items, p.section(s))
	}
	if p.invalid {
		return nil
	}
	return root
}

func (p *partReader) section(s Section) *value {
	label, at := `  "`+s.Key+`": `, top(s.Key)
	if len(s.Entries) == 0 {
		return p.read(partKey{s.Key, false, s.JSON}, label, at)
	}
	out := &value{shape: list, pos: pos{line: p.line, column: len(label) + 1}, items: make([]*value, len(s.Entries))}
	p.r.src.pieces = slices.Grow(p.r.src.pieces, len(s.Entries)+2)
	p.addLines(label+"[", 1)
	for i, text := range s.Entries {
		out.items[i] = p.read(partKey{s.Key, true, text}, "    ", at.item(i))
	}
	p.addLines("  ]", 1)
	return out
}

func (p *partReader) addLines(text string, count int) {
	p.r.src.pieces = append(p.r.src.pieces, sourcePiece{p.line, text})
	p.line += count
}

// read returns the tree of the next part. lead precedes it on its first line.
func (p *partReader) read(k partKey, lead string, at *path) *value {
	next := p.known[k]
	if next == nil {
		next = p.parse(k, lead, at)
	}
	tree := next.tree
	if tree.pos.line != p.line {
		tree = new(*tree)
		tree.pos.line = p.line
	}
	p.addLines(next.indented, next.lines)
	return tree
}

func (p *partReader) parse(k partKey, lead string, at *path) *part {
	k.text = strings.Clone(k.text)
	builder := treeBuilder{r: p.r, depth: 1}
	if k.inList {
		builder.depth++
	}
	text, valid := indentPart(k.text, lead, builder.depth)
	out := &part{partKey: k, indented: string(text), lines: bytes.Count(text, []byte("\n")) + 1}
	node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	p.invalid = p.invalid || !valid
	if valid {
		node = (&jsonScanner{rest: text[len(lead):], at: pos{line: p.line, column: len(lead) + 1}}).value()
	}
	out.tree = builder.child(node, at)
	out.tree.part = out
	return out
}

func indentPart(text, lead string, depth int) (indented []byte, valid bool) {
	// The indentation of deep nesting, which is an error anyway, would take quadratic space.
	if _, levels := measureValue(text); levels == 0 || levels > maxDepth {
		indented = append([]byte(lead), text...)
		return indented, isSimpleString(text) || json.Valid(indented[len(lead):])
	}
	out := bytes.NewBufferString(lead)
	err := json.Indent(out, []byte(text), strings.Repeat("  ", depth), "  ")
	return out.Bytes(), err == nil
}

// eachSection calls visit with the tree and the field of each key in a document without errors, in the
// order of the canonical form.
func (b *Bundle) eachSection(doc *ServiceDocument, visit func(f *field, tree *value, v reflect.Value)) {
	all := reflect.ValueOf(doc).Elem()
	for _, f := range specOf(all.Type()).fields {
		if tree := b.r.root.lookup(f.name); tree != nil {
			visit(&f, tree, all.FieldByIndex(f.index))
		}
	}
}

// withoutReusedParts returns the rest of the document.
func (b *Bundle) withoutReusedParts() *ServiceDocument {
	rest := b.doc
	b.eachSection(&rest, func(_ *field, tree *value, v reflect.Value) {
		if tree.part.reused() {
			v.SetZero()
		} else if tree.hasReusedEntries() {
			fresh := reflect.Zero(v.Type())
			for i, entry := range tree.items {
				if !entry.part.reused() {
					fresh = reflect.Append(fresh, v.Index(i))
				}
			}
			v.Set(fresh)
		}
	})
	return &rest
}

func (v *value) hasReusedEntries() bool {
	return slices.ContainsFunc(v.items, func(entry *value) bool { return entry.part.reused() })
}

// withReusedParts completes the encoded result of withoutReusedParts.
func (b *Bundle) withReusedParts(encoded []byte) (out []Section) {
	rest, _ := splitSections(string(encoded))
	b.eachSection(&b.doc, func(f *field, tree *value, _ reflect.Value) {
		s := section(rest, f.name)
		if tree.part.reused() {
			s = Section{Key: f.name, JSON: tree.part.canonical}
		} else if fresh := s.Entries; tree.hasReusedEntries() {
			s = Section{Key: f.name, Entries: make([]string, len(tree.items))}
			for i, entry := range tree.items {
				s.Entries[i] = entry.part.canonical
				if !entry.part.reused() {
					s.Entries[i], fresh = fresh[0], fresh[1:]
				}
			}
		}
		if s.Key != "" {
			out = append(out, s)
		}
	})
	return out
}

// shareParts offers the parts of a document to the next bundle. It leaves out the required keys, so that
// the result of withoutReusedParts is a valid document.
func (b *Bundle) shareParts(canonical []Section) {
	b.parts = make(map[partKey]*part, len(b.r.src.pieces))
	b.eachSection(&b.doc, func(f *field, tree *value, v reflect.Value) {
		if s := section(canonical, f.name); !f.rule.required && s.Key != "" {
			b.share(tree.part, v, s.JSON)
			for i, entry := range s.Entries {
				b.share(tree.items[i].part, v.Index(i), entry)
			}
		}
	})
}

func (b *Bundle) share(p *part, decoded reflect.Value, canonical string) {
	if p == nil || p.hasProblems || p.contextual {
		return
	}
	b.parts[p.partKey] = p
	if p.reused() {
		return
	}
	p.decoded = reflect.New(decoded.Type()).Elem()
	p.decoded.Set(decoded)
	p.canonical = p.text
	if canonical != p.text {
		p.canonical = strings.Clone(canonical)
	}
}
