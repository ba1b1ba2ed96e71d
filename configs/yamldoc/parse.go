package yamldoc

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"

	"meridian/internal/panics"
	"meridian/internal/text/escape"
	"meridian/internal/text/textfile"
)

// Limits of a document, checked before anything is built from it.
const (
	MaxSize      = 11 << 20  // bytes
	maxDepth     = 24        // levels of nesting
	MaxTokens    = 1_200_000 // line breaks, commas and opening brackets, which bound the number of values
	maxAliased   = 50_000    // total number of values that aliases expand to
	maxKeyLength = 128       // bytes
)

// Parse reads a text into a tree. The root of the result is nil if the text cannot be used.
func Parse(name string, data []byte) *Report {
	r := NewReport(&Source{Name: name, Data: data})
	if n := read(r.Src, r); n != nil {
		r.Root = buildTree(n, r)
	}
	return r
}

// read parses src as a single YAML document. It reports problems to r and returns nil
// if there are any.
func read(src *Source, r *Report) *yaml.Node {
	if problem := Oversize(src.Data); problem != "" {
		r.Add(Pos{Line: 1, Column: 1}, "", false, problem)
		return nil
	}
	if at, bad := src.firstInvalidUTF8(); bad {
		r.Add(at, "", false, "invalid UTF-8; save the file as UTF-8, not in a code page such as Windows-1252")
		return nil
	}
	doc, second, err := compose(src.Data)
	switch {
	case errors.Is(err, io.EOF) || err == nil && len(doc.Content) != 1:
		r.Add(Pos{Line: 1, Column: 1}, "", false, "the document is empty")
	case err != nil:
		syntaxProblems(err, r)
	case second != nil:
		r.Add(posOf(second), "", false, "a second YAML document starts here; the file must contain only one")
	default:
		return doc.Content[0]
	}
	return nil
}

// buildTree converts a YAML node to a tree. It returns nil if the node is not a
// mapping.
func buildTree(n *yaml.Node, r *Report) *Value {
	p := &treeBuilder{r: r, open: map[*yaml.Node]bool{}}
	root := p.build(n, nil)
	if p.aliased > maxAliased || root == nil {
		return nil
	}
	if root.Shape != table {
		r.Add(root.Pos, "", false, fmt.Sprintf("the document is %s, but must be a mapping of keys to values", root.Shape))
		return nil
	}
	return root
}

// Oversize returns a message if the text exceeds a size limit, and "" otherwise.
func Oversize(data []byte) string {
	if len(data) > MaxSize {
		return fmt.Sprintf("the document has %d bytes; the limit is %d", len(data), MaxSize)
	}
	tokens := 0
	for _, c := range []byte("\n\r,[{") {
		tokens += bytes.Count(data, []byte{c})
	}
	if tokens > MaxTokens {
		return fmt.Sprintf("the document has %d lines, commas and brackets; the limit is %d", tokens, MaxTokens)
	}
	return ""
}

// compose runs the YAML parser; second is a second document, if there is one.
// The error is io.EOF if there is none at all.
func compose(data []byte) (doc, second *yaml.Node, err error) {
	if json.Valid(data) {
		return composeJSON(data), nil, nil
	}
	defer func() {
		if caught := recover(); caught != nil {
			err = panics.Error("the YAML parser panicked", caught)
		}
	}()
	limits := yaml.WithPlugin(loaderlimits.New(loaderlimits.DepthValue(4 * maxDepth)))
	loader, err := yaml.NewLoader(bytes.NewReader(data), limits)
	if err != nil {
		return nil, nil, err
	}
	doc, second = new(yaml.Node), new(yaml.Node)
	if err := loader.Load(doc); err != nil {
		return nil, nil, err
	}
	switch err := loader.Load(second); {
	case errors.Is(err, io.EOF):
		return doc, nil, nil
	case err != nil:
		return nil, nil, err
	}
	return doc, second, nil
}

// syntaxProblems reports an error of the YAML parser.
func syntaxProblems(err error, r *Report) {
	if all, ok := errors.AsType[*yaml.LoadErrors](err); ok && len(all.Errors) > 0 {
		for _, e := range all.Errors {
			syntaxProblem(e, r)
		}
	} else if one, ok := errors.AsType[*yaml.LoadError](err); ok {
		syntaxProblem(one, r)
	} else {
		r.Add(Pos{Line: 1, Column: 1}, "", false, err.Error())
	}
}

func syntaxProblem(e *yaml.LoadError, r *Report) {
	at := Pos{Line: max(e.Mark.Line, 1), Column: max(e.Mark.Column, 1)}
	if strings.Contains(e.Message, "control characters") { // the parser gives no position
		at = cmp.Or(r.Src.firstControl(), at)
	}
	before, after := escape.Around(r.Src.Line(at.Line), at.Column)
	if strings.Contains(e.Message, "cannot start any token") && after != "" && !escape.Needed(before+after) {
		r.Add(at, "", false, fmt.Sprintf("a YAML value cannot start with %q; put the value in quotes", after[:1]))
		return
	}
	message := "invalid YAML: " + strings.TrimPrefix(e.Message, "yaml: ")
	if e.ContextMsg != "" {
		message += ", " + e.ContextMsg
	}
	// The parser notices some errors only at the next key, so the cause may be on an earlier line.
	earlier := r.Src.previousLine(at.Line)
	if strings.HasPrefix(e.ContextMsg, "while scanning") && e.ContextMark.Line < at.Line {
		earlier = e.ContextMark.Line
	}
	message += escape.Excerpt(r.Src.Line(earlier), earlier, 1) + escape.Excerpt(r.Src.Line(at.Line), at.Line, at.Column)
	r.Add(at, "", false, message)
}

// previousLine returns the last line before line n that is not blank or a comment, or 0.
func (s *Source) previousLine(n int) int {
	for n--; n > 0; n-- {
		if text := strings.TrimLeft(s.Line(n), " "); text != "" && text[0] != '#' {
			break
		}
	}
	return n
}

// treeBuilder converts YAML nodes to a tree. It expands aliases up to a limit and
// rejects unsupported YAML features.
type treeBuilder struct {
	r          *Report
	open       map[*yaml.Node]bool // anchors being resolved
	aliased    int                 // values inserted by aliases
	aliasDepth int                 // number of aliases that are currently being expanded
	depth      int
}

// build returns the tree for n, or nil if n is invalid.
func (p *treeBuilder) build(n *yaml.Node, at *Path) *Value {
	defer func() { p.depth-- }()
	if p.depth++; p.depth > maxDepth {
		p.r.failAt(posOf(n), at, "is nested more than %d levels deep", maxDepth)
		return nil
	}
	if p.aliasDepth > 0 {
		if p.aliased++; p.aliased > maxAliased {
			p.r.failAt(posOf(n), nil, "the aliases expand to more than %d values", maxAliased)
			return nil
		}
	}
	v := &Value{Pos: posOf(n)}
	switch n.Kind {
	case yaml.AliasNode:
		return p.alias(n, at)
	case yaml.MappingNode:
		v.Shape = table
		p.table(v, n, at)
	case yaml.SequenceNode:
		v.Shape = List
		p.list(v, n, at)
	case yaml.ScalarNode:
		p.scalar(v, n, at)
	default:
		p.r.failAt(v.Pos, at, "expected a value")
		return nil
	}
	return v
}

func posOf(n *yaml.Node) Pos { return Pos{Line: max(n.Line, 1), Column: max(n.Column, 1)} }

func (p *treeBuilder) alias(n *yaml.Node, at *Path) *Value {
	if n.Alias == nil || p.open[n.Alias] {
		p.r.failAt(posOf(n), at, "alias *%s refers to a value that contains the alias itself", n.Value)
		return nil
	}
	p.open[n.Alias] = true
	p.aliasDepth++
	v := p.build(n.Alias, at)
	p.aliasDepth--
	delete(p.open, n.Alias)
	return v
}

func (p *treeBuilder) list(v *Value, n *yaml.Node, at *Path) {
	v.Items = make([]*Value, 0, len(n.Content))
	for i, item := range n.Content {
		if p.aliased > maxAliased {
			return
		}
		v.Items = append(v.Items, p.child(item, at.Item(i)))
	}
}

func (p *treeBuilder) table(v *Value, n *yaml.Node, at *Path) {
	first := make(map[string]Pos, len(n.Content)/2)
	for i := 0; i+1 < len(n.Content) && p.aliased <= maxAliased; i += 2 {
		k, ok := p.tableKey(n.Content[i], at)
		if !ok {
			continue
		}
		if earlier, twice := first[k.name]; twice {
			p.r.failAt(k.pos, at.Key(k.name), "duplicate key; it is first set on line %d", earlier.Line)
			continue
		}
		first[k.name] = k.pos
		v.keys = append(v.keys, k)
		v.Items = append(v.Items, p.child(n.Content[i+1], at.Key(k.name)))
	}
}

// child is like build but returns a null value on failure, so that later list entries
// keep their indexes.
func (p *treeBuilder) child(n *yaml.Node, at *Path) *Value {
	if v := p.build(n, at); v != nil {
		return v
	}
	return &Value{Pos: posOf(n), Tag: "!!null"}
}

func (p *treeBuilder) tableKey(n *yaml.Node, at *Path) (key, bool) {
	where := posOf(n)
	if n.Kind == yaml.AliasNode || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!merge" {
		p.r.failAt(where, at.Key("<<"), "merge keys and aliases used as keys are not supported; write out the keys, or use the alias as a value")
		return key{}, false
	}
	if n.Kind != yaml.ScalarNode || n.Value == "" || len(n.Value) > maxKeyLength {
		p.r.failAt(where, at, "a key must be a string of 1 to %d characters", maxKeyLength)
		return key{}, false
	}
	return key{name: n.Value, pos: where}, true
}

func (p *treeBuilder) scalar(v *Value, n *yaml.Node, at *Path) {
	v.Tag, v.Text = n.ShortTag(), n.Value
	v.literal = n.Style&yaml.LiteralStyle != 0
	switch v.Tag {
	case "!!str", "!!int", "!!float", "!!bool", "!!null":
	case "!!timestamp":
		v.Tag = "!!str"
	default:
		p.r.failAt(v.Pos, at, "YAML tags such as %s are not supported", strings.TrimSpace(v.Tag))
		v.Tag = "!!str"
	}
}

// ReadFile returns the text of a node file or service document.
func ReadFile(name string) ([]byte, error) { return textfile.Read(name, MaxSize) }
