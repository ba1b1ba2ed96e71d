package yamldoc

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

// Part is an entry of a top-level list, or any other top-level value. It is immutable once its bundle is complete.
type Part struct {
	partKey
	indented string // its lines of the indented document
	lines    int
	tree     *Value // with the positions that it had in its first document

	hasProblems bool          // such a part is not shared, so that every bundle reports its problems
	decoded     reflect.Value // valid once the part can be shared
	canonical   string

	Compiled atomic.Value // what the compiler has derived from the part, for later bundles
}

// SharedParts holds the parts that a document offers to its successor.
type SharedParts map[partKey]*Part

type partKey struct {
	section string
	inList  bool
	text    string
}

// reused reports whether a part, which may be nil, comes from an earlier bundle.
func (p *Part) reused() bool { return p != nil && p.decoded.IsValid() }

// partReader parses a JSON document in parts.
type partReader struct {
	r       *Report
	known   SharedParts
	line    int // the next one
	invalid bool
}

// ParseParts is like Parse for JSON. It returns nil if the text is not an object with distinct keys.
func ParseParts(text string, known SharedParts, r *Report) *Value {
	sections, ok := SplitSections(text)
	if !ok || !utf8.ValidString(text) {
		return nil
	}
	p, seen := partReader{r: r, known: known, line: 1}, map[string]bool{}
	root := &Value{Shape: table, Pos: Pos{Line: 1, Column: 1}}
	p.addLines("{", 1)
	for _, s := range sections {
		if seen[s.Key] || len(s.Key) > maxKeyLength {
			return nil
		}
		s.Key = strings.Clone(s.Key) // a substring would keep the whole document in memory
		seen[s.Key] = true
		root.keys = append(root.keys, key{name: s.Key, pos: Pos{Line: p.line, Column: 3}})
		root.Items = append(root.Items, p.section(s))
	}
	if p.invalid {
		return nil
	}
	return root
}

func (p *partReader) section(s Section) *Value {
	label, at := `  "`+s.Key+`": `, Top(s.Key)
	if len(s.Entries) == 0 {
		return p.read(partKey{s.Key, false, s.JSON}, label, at)
	}
	out := &Value{Shape: List, Pos: Pos{Line: p.line, Column: len(label) + 1}, Items: make([]*Value, len(s.Entries))}
	p.r.Src.pieces = slices.Grow(p.r.Src.pieces, len(s.Entries)+2)
	p.addLines(label+"[", 1)
	for i, text := range s.Entries {
		out.Items[i] = p.read(partKey{s.Key, true, text}, "    ", at.Item(i))
	}
	p.addLines("  ]", 1)
	return out
}

func (p *partReader) addLines(text string, count int) {
	p.r.Src.pieces = append(p.r.Src.pieces, sourcePiece{p.line, text})
	p.line += count
}

// read returns the tree of the next part. lead precedes it on its first line.
func (p *partReader) read(k partKey, lead string, at *Path) *Value {
	next := p.known[k]
	if next == nil {
		next = p.parse(k, lead, at)
	}
	tree := next.tree
	if tree.Pos.Line != p.line {
		tree = new(*tree)
		tree.Pos.Line = p.line
	}
	p.addLines(next.indented, next.lines)
	return tree
}

func (p *partReader) parse(k partKey, lead string, at *Path) *Part {
	k.text = strings.Clone(k.text)
	builder := treeBuilder{r: p.r, depth: 1}
	if k.inList {
		builder.depth++
	}
	text, valid := indentPart(k.text, lead, builder.depth)
	out := &Part{partKey: k, indented: string(text), lines: bytes.Count(text, []byte("\n")) + 1}
	node := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	p.invalid = p.invalid || !valid
	if valid {
		node = (&jsonScanner{rest: text[len(lead):], at: Pos{Line: p.line, Column: len(lead) + 1}}).value()
	}
	out.tree = builder.child(node, at)
	out.tree.Part = out
	return out
}

func indentPart(text, lead string, depth int) (indented []byte, valid bool) {
	// The indentation of deep nesting, which is an error anyway, would take quadratic space.
	if _, levels := measureValue(text); levels == 0 || levels > maxDepth {
		indented = append([]byte(lead), text...)
		return indented, json.Valid(indented[len(lead):])
	}
	out := bytes.NewBufferString(lead)
	err := json.Indent(out, []byte(text), strings.Repeat("  ", depth), "  ")
	return out.Bytes(), err == nil
}

// eachSection calls visit with the tree and the field of each key in a document without errors, in the
// order of the canonical form.
func (r *Report) eachSection(doc any, visit func(f *Field, tree *Value, v reflect.Value)) {
	all := reflect.ValueOf(doc).Elem()
	for _, f := range SpecOf(all.Type()).Fields {
		if tree := r.Root.Lookup(f.Name); tree != nil {
			visit(&f, tree, all.FieldByIndex(f.Index))
		}
	}
}

// RemoveReusedParts leaves only the new parts in doc, which points to a shallow copy of the decoded document.
func (r *Report) RemoveReusedParts(doc any) {
	r.eachSection(doc, func(_ *Field, tree *Value, v reflect.Value) {
		if tree.Part.reused() {
			v.SetZero()
		} else if tree.hasReusedEntries() {
			fresh := reflect.Zero(v.Type())
			for i, entry := range tree.Items {
				if !entry.Part.reused() {
					fresh = reflect.Append(fresh, v.Index(i))
				}
			}
			v.Set(fresh)
		}
	})
}

func (v *Value) hasReusedEntries() bool {
	return slices.ContainsFunc(v.Items, func(entry *Value) bool { return entry.Part.reused() })
}

// WithReusedParts completes the encoded result of RemoveReusedParts.
func (r *Report) WithReusedParts(doc any, encoded []byte) (out []Section) {
	rest, _ := SplitSections(string(encoded))
	r.eachSection(doc, func(f *Field, tree *Value, _ reflect.Value) {
		s := FindSection(rest, f.Name)
		if tree.Part.reused() {
			s = Section{Key: f.Name, JSON: tree.Part.canonical}
		} else if fresh := s.Entries; tree.hasReusedEntries() {
			s = Section{Key: f.Name, Entries: make([]string, len(tree.Items))}
			for i, entry := range tree.Items {
				s.Entries[i] = entry.Part.canonical
				if !entry.Part.reused() {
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

// ShareParts offers the parts of a document to the next bundle. It leaves out the required keys, so that
// the result of RemoveReusedParts is a valid document.
func (r *Report) ShareParts(doc any, canonical []Section) SharedParts {
	all := make(SharedParts, len(r.Src.pieces))
	r.eachSection(doc, func(f *Field, tree *Value, v reflect.Value) {
		if s := FindSection(canonical, f.Name); !f.Rule.Required && s.Key != "" {
			all.share(tree.Part, v, s.JSON)
			for i, entry := range s.Entries {
				all.share(tree.Items[i].Part, v.Index(i), entry)
			}
		}
	})
	return all
}

func (all SharedParts) share(p *Part, decoded reflect.Value, canonical string) {
	if p == nil || p.hasProblems {
		return
	}
	all[p.partKey] = p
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
