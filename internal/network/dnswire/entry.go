package dnswire

import (
	"strings"

	"github.com/miekg/dns"
)

// entry is one record or directive of a zone file. With parentheses, it can span several lines.
type entry struct {
	text string // without the final newline
	line int    // line on which the entry starts
}

// entryScanner tracks quotes and parentheses to find the end of an entry.
type entryScanner struct {
	depth  int // number of open parentheses
	quoted bool
	lines  int // newlines inside the entry
}

// nextEntry splits off the first entry of text, which starts at the given line. If problem is not
// empty, the entry is malformed and its end is only a guess.
func nextEntry(text string, line int) (e entry, rest string, nextLine int, problem string) {
	if first, rest, _ := strings.Cut(text, "\n"); !strings.ContainsAny(first, `"()`) { // true of most lines
		return entry{first, line}, rest, line + 1, ""
	}
	var end entryScanner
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

// step processes the character, escape or comment at i, and returns the index of its last byte. An
// unmatched closing parenthesis leaves s.depth negative for the rest of the entry.
func (s *entryScanner) step(text string, i int) int {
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

func (s *entryScanner) problem() string {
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

// badEscape returns the first invalid \DDD escape in text (RFC 1035 §5.1), with its 0-based line
// and 1-based column. escape is empty if all are valid.
func badEscape(text string) (line, column int, escape string) {
	var passed entryScanner
	start := 0 // offset of the current line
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

// statesTTL reports whether the text after an owner name contains a TTL, either before or after the
// class (RFC 1035 §5.1). Unlike a class or type, a TTL begins with a digit.
func statesTTL(text string) bool {
	if text = skipSpace(text); text != "" && digit(text[0]) {
		return true
	}
	rest := strings.TrimLeftFunc(text, func(r rune) bool { return !strings.ContainsRune(" \t\r\n;()", r) })
	class := strings.ToUpper(text[:len(text)-len(rest)])
	if _, known := dns.StringToClass[class]; known || strings.HasPrefix(class, "CLASS") {
		text = skipSpace(rest)
	}
	return text != "" && digit(text[0])
}

// skipSpace removes leading white space, parentheses and comments.
func skipSpace(text string) string {
	for {
		text = strings.TrimLeft(text, " \t\r\n()")
		if text == "" || text[0] != ';' {
			return text
		}
		text = text[skipComment(text, 0)+1:]
	}
}

// first splits the entry into its first token and the remaining text. The token is empty if the
// entry begins with white space. A leading parenthesis becomes part of the remaining text.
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
