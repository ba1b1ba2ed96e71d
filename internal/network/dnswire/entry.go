package dnswire

import (
	"strings"

	"github.com/miekg/dns"
)

// entry is one logical line of zone-file text: a record or a directive, over
// as many lines as its parentheses need.
type entry struct {
	text string // without the final newline
	line int    // of its first character
}

// entryEnd is where an entry stops.
type entryEnd struct {
	depth  int // of parentheses
	quoted bool
	lines  int // newlines inside the entry
}

// nextEntry cuts the first entry off text, which starts at line. A problem
// concerns the whole entry, whose end is then a guess.
func nextEntry(text string, line int) (e entry, rest string, nextLine int, problem string) {
	var end entryEnd
	for i := 0; i < len(text); i++ {
		if text[i] == '\n' && (end.depth <= 0 || end.quoted) {
			return entry{text[:i], line}, text[i+1:], line + end.lines + 1, end.problem()
		}
		i = end.step(text, i)
	}
	problem = end.problem()
	if problem == "" && end.depth > 0 {
		problem = "opening parenthesis is never closed"
	}
	return entry{text, line}, "", line + end.lines + 1, problem
}

// step processes the character at i and returns the position of the last one it
// has processed. After a surplus closing parenthesis depth stays negative.
func (s *entryEnd) step(text string, i int) int {
	switch c := text[i]; {
	case c == '\\':
		return skipEscape(text, i)
	case c == '\n':
		s.lines++
	case c == '"':
		s.quoted = !s.quoted
	case s.quoted || s.depth < 0:
	case c == ';':
		return skipComment(text, i)
	case c == '(':
		s.depth++
	case c == ')':
		s.depth--
	}
	return i
}

func (s *entryEnd) problem() string {
	switch {
	case s.quoted:
		return "quoted string is not closed before the end of the line"
	case s.depth < 0:
		return "closing parenthesis without an opening one"
	}
	return ""
}

// skipEscape returns the position of the character that the backslash at i
// escapes; newlines cannot be escaped.
func skipEscape(text string, i int) int {
	if i+1 < len(text) && text[i+1] != '\n' {
		return i + 1
	}
	return i
}

// skipComment returns the position of the last character before the newline
// that ends the comment at i.
func skipComment(text string, i int) int {
	if end := strings.IndexByte(text[i:], '\n'); end >= 0 {
		return i + end - 1
	}
	return len(text) - 1
}

// badEscape returns the first backslash with digits in text that is no valid
// octet (RFC 1035 §5.1), with its line from 0 and column from 1; empty if there
// is none.
func badEscape(text string) (line, column int, escape string) {
	var passed entryEnd
	start := 0 // of the line
	for i := 0; i < len(text); i++ {
		if text[i] == '\n' {
			start = i + 1
		}
		if _, _, err := unescape(text[i:]); err != nil && i+1 < len(text) {
			return passed.lines, i - start + 1, text[i:min(i+4, len(text))]
		}
		i = passed.step(text, i)
	}
	return 0, 0, ""
}

// blank reports whether the entry holds nothing but space and comments.
func (e entry) blank() bool {
	text := strings.TrimLeft(e.text, " \t\r")
	return text == "" || text[0] == ';'
}

// statesTTL reports whether text, which begins after an owner, has a TTL before
// the type: first, or after the class (RFC 1035 §5.1). No class or type begins
// with a digit.
func statesTTL(text string) bool {
	text = skipSpace(text)
	rest := strings.TrimLeftFunc(text, func(r rune) bool { return !strings.ContainsRune(" \t\r\n;()", r) })
	class := strings.ToUpper(text[:len(text)-len(rest)])
	if _, known := dns.StringToClass[class]; known || strings.HasPrefix(class, "CLASS") {
		text = skipSpace(rest)
	}
	return text != "" && digit(text[0])
}

// skipSpace returns text from its first word on: without space, parentheses and
// comments before it.
func skipSpace(text string) string {
	for {
		text = strings.TrimLeft(text, " \t\r\n()")
		if text == "" || text[0] != ';' {
			return text
		}
		text = text[skipComment(text, 0)+1:]
	}
}

// first returns the first token, empty when the entry begins with a blank, and
// what follows it. A parenthesis before the token is moved after it.
func (e entry) first() (token, rest string) {
	if inner, ok := strings.CutPrefix(e.text, "("); ok {
		token, rest = entry{text: inner}.first()
		return token, " (" + rest
	}
	for i := 0; i < len(e.text); i++ {
		switch e.text[i] {
		case '\\':
			i++
		case ' ', '\t', '\r', '\n', ';', '(', ')', '"':
			return e.text[:i], e.text[i:]
		}
	}
	return e.text, ""
}
