package main

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"
)

// isTerminalControl reports whether a character can control a terminal, or reorder the text around it.
func isTerminalControl(r rune) bool {
	return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
}

// sanitize replaces control characters with spaces, so that user-supplied text cannot
// send escape sequences to the terminal or break a table.
func sanitize(text string) string {
	return strings.Map(func(r rune) rune {
		if isTerminalControl(r) {
			return ' '
		}
		return r
	}, text)
}

// escapeControls writes control characters as in a JSON string, except for tabs and line ends.
func escapeControls(text []byte) (out []byte) {
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if layout := r == '\t' || r == '\n' || bytes.HasPrefix(text, []byte("\r\n")); isTerminalControl(r) && !layout {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, text[:size]...)
		}
		text = text[size:]
	}
	return out
}

// marshalYAML encodes a document so that escapeControls does not change its values.
func marshalYAML(plain any) ([]byte, error) {
	data, err := yaml.Marshal(plain)
	if err != nil || len(escapeControls(data)) == len(data) {
		return data, err
	}
	var root yaml.Node
	if err := yaml.Unmarshal(data, &root); err != nil {
		return nil, err
	}
	quoteControls(&root)
	return yaml.Marshal(&root)
}

// quoteControls gives strings with control characters the only style that has escapes.
func quoteControls(n *yaml.Node) {
	if strings.ContainsFunc(n.Value, isTerminalControl) {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, child := range n.Content {
		quoteControls(child)
	}
}
