package yamldoc

import (
	"bytes"
	"encoding/json/jsontext"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// composeJSON converts valid JSON to the nodes of a YAML document. The YAML parser rejects
// some JSON, such as tabs and surrogate pairs. It is also much slower.
func composeJSON(data []byte) *yaml.Node {
	s := jsonScanner{rest: data, at: Pos{Line: 1, Column: 1}}
	return &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{s.value()}}
}

// jsonScanner finds the values in JSON that is known to be valid.
type jsonScanner struct {
	rest []byte
	at   Pos
}

// peek skips white space and separators, and returns the next byte.
func (s *jsonScanner) peek() byte {
	for ; ; s.rest = s.rest[1:] {
		switch c := s.rest[0]; {
		case c == '\n', c == '\r' && s.rest[1] != '\n':
			s.at = Pos{Line: s.at.Line + 1, Column: 1}
		case c <= ' ', c == ',', c == ':':
			s.at.Column++
		default:
			return c
		}
	}
}

func (s *jsonScanner) take(n int) (token []byte) {
	token, s.rest = s.rest[:n], s.rest[n:]
	s.at.Column += utf8.RuneCount(token)
	return token
}

func (s *jsonScanner) value() *yaml.Node {
	first := s.peek()
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: s.at.Line, Column: s.at.Column}
	switch first {
	case '{':
		n.Kind, n.Style, n.Content = yaml.MappingNode, yaml.FlowStyle, s.valuesUntil('}')
	case '[':
		n.Kind, n.Style, n.Content = yaml.SequenceNode, yaml.FlowStyle, s.valuesUntil(']')
	case '"':
		n.Tag, n.Style, n.Value = "!!str", yaml.DoubleQuotedStyle, s.text()
	default:
		end := bytes.IndexAny(s.rest, ",]} \t\r\n")
		if end < 0 {
			end = len(s.rest)
		}
		n.Value = string(s.take(end))
		n.Tag = literalTag(n.Value)
	}
	return n
}

func literalTag(text string) string {
	switch {
	case text == "null":
		return "!!null"
	case text == "true", text == "false":
		return "!!bool"
	case strings.ContainsAny(text, ".eE"):
		return "!!float"
	}
	return "!!int"
}

func (s *jsonScanner) valuesUntil(end byte) (values []*yaml.Node) {
	for s.take(1); s.peek() != end; {
		values = append(values, s.value())
	}
	s.take(1)
	return values
}

func (s *jsonScanner) text() string {
	end, escaped := 1, false
	for ; s.rest[end] != '"'; end++ {
		if s.rest[end] == '\\' {
			end, escaped = end+1, true
		}
	}
	quoted := s.take(end + 1)
	if !escaped {
		return string(quoted[1:end])
	}
	text, _ := jsontext.AppendUnquote(nil, quoted) // the only error is a lone surrogate, which becomes U+FFFD
	return string(text)
}
