package yamledit

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// source finds the bytes of YAML nodes, for which the parser records only the line and column of their start.
type source struct {
	text   string // ends with a line break
	lines  []int  // the offset of each line
	filler *regexp.Regexp
	quoted *regexp.Regexp
}

func newSource(text string) source {
	s := source{text: text, lines: []int{0}}
	s.filler = regexp.MustCompile(`^(?:[\s,]|#.*|[&!][^\s,\[\]{}]*)*`)
	s.quoted = regexp.MustCompile(`(?s)^(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')`)
	for line := range strings.Lines(text) {
		s.lines = append(s.lines, s.lines[len(s.lines)-1]+len(line))
	}
	return s
}

func isBlock(n *yaml.Node) bool { return len(n.Content) > 0 && n.Style&yaml.FlowStyle == 0 }

// skip returns the next offset that is not in white space, a comma, a comment, an anchor or a tag.
func (s source) skip(at int) int { return at + len(s.filler.FindString(s.text[at:])) }

// offset returns the start of a node, including its anchor.
func (s source) offset(n *yaml.Node) int {
	at := s.lines[min(n.Line, len(s.lines))-1]
	for range n.Column - 1 {
		_, size := utf8.DecodeRuneInString(s.text[at:])
		at += size
	}
	return at
}

// start returns the start of a node after its anchor.
func (s source) start(n *yaml.Node) int {
	if n.Kind == yaml.ScalarNode && n.Style == 0 && n.Value == "" { // a missing value has no text
		return s.offset(n)
	}
	return s.skip(s.offset(n))
}

// end returns the end of a node. A block collection ends with its last line.
func (s source) end(n *yaml.Node) int {
	at := s.start(n)
	switch {
	case isBlock(n):
		return s.blockEnd(s.end(n.Content[len(n.Content)-1]), s.column(at))
	case len(n.Content) > 0 && at == s.start(n.Content[0]): // a pair without braces, as in [id: a]
		return s.end(n.Content[1])
	case len(n.Content) > 0:
		return min(s.skip(s.end(n.Content[len(n.Content)-1]))+1, len(s.text))
	case n.Kind == yaml.MappingNode, n.Kind == yaml.SequenceNode:
		return s.skip(at+1) + 1
	case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
		return at + len(s.quoted.FindString(s.text[at:]))
	case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
		at = s.lineEnd(at)
	}
	for word := range strings.FieldsSeq(n.Value) { // the text of the other styles has no escapes
		at += max(0, strings.Index(s.text[at:], word)+len(word))
	}
	return min(at, len(s.text))
}

func (s source) column(at int) int { return at - strings.LastIndexByte(s.text[:at], '\n') - 1 }

func (s source) lineEnd(at int) int { return at + max(0, strings.IndexByte(s.text[at:], '\n')) }

// blockEnd returns the end of a line, or of the comments after it that are indented further than a column.
func (s source) blockEnd(at, column int) int {
	end := s.lineEnd(at)
	for line := range strings.Lines(s.text[end:]) {
		content := strings.TrimLeft(line, " ")
		if strings.HasPrefix(content, "#") && len(line)-len(content) > column {
			end = s.lineEnd(end + strings.Index(s.text[end:], "#"))
		} else if strings.TrimSpace(line) != "" {
			break
		}
	}
	return end
}
