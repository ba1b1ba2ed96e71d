package expr

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// tokenKind is the class of a token.
type tokenKind uint8

const (
	tokEOF tokenKind = iota
	tokName
	tokLiteral // a number, a string or a character
	tokInterp  // an interpolated string, in parts
	tokPunct
)

// token is a lexical element. pos is its byte offset in the source.
type token struct {
	kind  tokenKind
	text  string // source text
	v     Value  // value of a literal
	pos   int
	space bool // there is white space or a comment before it
	parts []part
}

// part is a segment of an interpolated string. It is literal text or an {expression,align:format}
// placeholder.
type part struct {
	text   string
	hole   []token // tokens of the placeholder's expression; empty for literal text
	align  int
	format string
}

// describe names the token for use in an error message.
func (t token) describe() string {
	switch {
	case t.kind == tokEOF:
		return "the end of the expression"
	case t.kind == tokInterp:
		return "an interpolated string"
	case t.v.k == kString:
		return "a string"
	case t.v.k == kChar:
		return "a character"
	}
	return `"` + t.text + `"`
}

// is reports whether the token is the operator or bracket op.
func (t token) is(op string) bool { return t.kind == tokPunct && t.text == op }

// operators returns the punctuation tokens, longest first.
func operators() []string {
	return []string{
		"<<=", "??=", "=>", "==", "!=", "<=", ">=", "&&", "||", "??", "?.", "?[", "++", "--", "+=", "-=", "*=", "/=", "%=", "|=", "&=", "^=",
		"<<", "+", "-", "*", "/", "%", "!", "<", ">", "=", "&", "|", "^", "~", "?", ":", ".", ",", "(", ")", "[", "]", "{", "}", ";",
	}
}

// failAt reports a syntax error by panicking. Compile recovers the panic.
func failAt(pos int, format string, args ...any) {
	panic(&Problem{pos, fmt.Sprintf(format, args...)})
}

// lexer splits a source into tokens.
type lexer struct {
	src string
	i   int
	ops []string
}

// tokenize returns the tokens of src, ending with tokEOF.
func tokenize(src string) []token {
	l := &lexer{src: src, ops: operators()}
	out := []token{l.next()}
	for out[len(out)-1].kind != tokEOF {
		out = append(out, l.next())
	}
	return out
}

func (l *lexer) next() token {
	start := l.i
	l.skipSpace()
	t := token{pos: l.i, space: l.i > start}
	l.scan(&t)
	if t.kind != tokName { // an identifier such as @if has already been stored without its @
		t.text = l.src[t.pos:l.i]
	}
	return t
}

func (l *lexer) scan(t *token) {
	rest := l.src[l.i:]
	if rest == "" {
		return
	}
	r, _ := utf8.DecodeRuneInString(rest)
	switch {
	case strings.ContainsRune(`"@$`, r):
		l.quoted(t)
	case r == '\'':
		t.kind, t.v = tokLiteral, l.char()
	case digitAt(rest, 0) || r == '.' && digitAt(rest, 1):
		t.kind, t.v = tokLiteral, l.number()
	case r == '_' || unicode.IsLetter(r):
		l.name(t)
	default:
		t.kind = tokPunct
		for _, op := range l.ops {
			if strings.HasPrefix(rest, op) && !(op == "?." && digitAt(rest, 2)) {
				l.i += len(op)
				return
			}
		}
		failAt(l.i, "unexpected character %q", r)
	}
}

func (l *lexer) name(t *token) {
	rest := l.src[l.i:]
	after := strings.TrimLeftFunc(rest, func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) })
	t.kind, t.text = tokName, rest[:len(rest)-len(after)]
	l.i += len(t.text)
}

// skipSpace skips white space and comments.
func (l *lexer) skipSpace() {
	for l.i < len(l.src) {
		rest := l.src[l.i:]
		r, n := utf8.DecodeRuneInString(rest)
		switch {
		case unicode.IsSpace(r) || r == '\ufeff':
			l.i += n
		case strings.HasPrefix(rest, "//"):
			line, _, _ := strings.Cut(rest, "\n")
			l.i += len(line)
		case strings.HasPrefix(rest, "/*"):
			end := strings.Index(rest[2:], "*/")
			if end < 0 {
				failAt(l.i, "unterminated comment")
			}
			l.i += end + 4
		default:
			return
		}
	}
}

// quoted lexes "…", @"…", $"…", $@"…", @$"…" and names written @name.
func (l *lexer) quoted(t *token) {
	rest := l.src[l.i:]
	prefix := rest[:len(rest)-len(strings.TrimLeft(rest, "@$"))]
	rest = rest[len(prefix):]
	switch {
	case strings.HasPrefix(rest, `"`) && len(prefix) <= 2 && prefix != "@@" && prefix != "$$":
		l.i += len(prefix) + 1
		l.text(t, strings.Contains(prefix, "@"), strings.Contains(prefix, "$"))
	case prefix == "@" && rest != "" && (rest[0] == '_' || alphanumeric(rest[0]) && !digitAt(rest, 0)):
		l.i++
		l.name(t)
	default:
		failAt(l.i, "unexpected character %q", l.src[l.i])
	}
}

// text lexes a string after its opening quote.
func (l *lexer) text(t *token, verbatim, interpolated bool) {
	var sb strings.Builder
	for {
		rest := l.src[l.i:]
		switch {
		case rest == "":
			failAt(t.pos, "unterminated string")
		case rest[0] == '\n' && !verbatim:
			failAt(t.pos, "unterminated string at the end of the line")
		case doubled(rest, verbatim, interpolated):
			sb.WriteByte(rest[0])
			l.i += 2
		case rest[0] == '"':
			l.i++
			if !interpolated {
				t.kind, t.v = tokLiteral, Text(sb.String())
				return
			}
			t.kind, t.parts = tokInterp, append(t.parts, part{text: sb.String()})
			return
		case rest[0] == '\\' && !verbatim:
			sb.WriteRune(l.escape())
		case rest[0] == '}' && interpolated:
			failAt(l.i, "a literal } in an interpolated string must be written as }}")
		case rest[0] == '{' && interpolated:
			t.parts = append(t.parts, part{text: sb.String()}, l.hole())
			sb.Reset()
		default:
			sb.WriteByte(rest[0])
			l.i++
		}
	}
}

// doubled reports whether s starts with a quote or brace that is escaped by doubling.
func doubled(s string, verbatim, interpolated bool) bool {
	return verbatim && strings.HasPrefix(s, `""`) || interpolated && (strings.HasPrefix(s, "{{") || strings.HasPrefix(s, "}}"))
}

// hole lexes an {expression,align:format} placeholder. The expression ends at the first comma,
// colon or closing brace outside brackets.
func (l *lexer) hole() part {
	start := l.i
	if !strings.Contains(l.src[l.i:], "}") {
		failAt(start, "unclosed { in an interpolated string")
	}
	l.i++
	var p part
	depth, t := 0, l.next()
	for depth > 0 || !t.is(",") && !t.is(":") && !t.is("}") {
		switch t.text {
		case "(", "[", "{", "?[":
			depth++
		case ")", "]", "}":
			depth--
		case "":
			failAt(start, "unclosed { in an interpolated string")
		}
		p.hole = append(p.hole, t)
		t = l.next()
	}
	if len(p.hole) == 0 {
		failAt(start, "an expression is missing between { and }")
	}
	p.hole = append(p.hole, token{pos: t.pos})
	rest, _, ok := strings.Cut(l.src[t.pos:], "}")
	if !ok {
		failAt(start, "unclosed { in an interpolated string")
	}
	l.i = t.pos + len(rest) + 1
	align, format, _ := strings.Cut(rest, ":")
	p.format = format
	if align = strings.TrimPrefix(align, ","); align != "" {
		n, err := strconv.Atoi(strings.TrimSpace(align))
		if err != nil || n > 1000 || n < -1000 {
			failAt(start, "alignment %q must be a number between -1000 and 1000", align)
		}
		p.align = n
	}
	return p
}

// escape lexes a \ sequence of a regular string.
func (l *lexer) escape() rune {
	rest := l.src[l.i:]
	if len(rest) < 2 {
		failAt(l.i, "unterminated string")
	}
	if i := strings.IndexByte(`'"\0abfnrtv`, rest[1]); i >= 0 {
		l.i += 2
		return rune("'\"\\\x00\a\b\f\n\r\t\v"[i])
	}
	r, n := hexEscape(rest)
	if n == 0 {
		failAt(l.i, `unrecognized escape sequence \%c`, rest[1])
	}
	l.i += n
	return r
}

// hexEscape decodes a \u, \U or \x escape at the start of s, combining surrogate pairs. It returns
// the character and the number of bytes read, which is 0 if the escape is invalid.
func hexEscape(s string) (rune, int) {
	if len(s) < 3 || s[0] != '\\' {
		return 0, 0
	}
	span, ok := map[byte][2]int{'u': {4, 4}, 'U': {8, 8}, 'x': {1, 4}}[s[1]]
	if !ok {
		return 0, 0
	}
	n := 0
	for n < span[1] && 2+n < len(s) && isHex(s[2+n]) {
		n++
	}
	v, err := strconv.ParseUint(s[2:2+n], 16, 32)
	if n < span[0] || err != nil || v > utf8.MaxRune {
		return 0, 0
	}
	r, n := rune(v), 2+n
	if utf16.IsSurrogate(r) {
		low, m := hexEscape(s[n:])
		if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
			return pair, n + m
		}
	}
	return r, n
}

func isHex(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'f'
}

// char lexes a character literal.
func (l *lexer) char() Value {
	start := l.i
	l.i++
	r, n := utf8.DecodeRuneInString(l.src[l.i:])
	if r == '\\' {
		r = l.escape()
	} else {
		l.i += n
	}
	if !strings.HasPrefix(l.src[l.i:], "'") || n == 1 && l.src[start+1] == '\'' {
		failAt(start, "a character literal must contain exactly one character")
	}
	l.i++
	if r > math.MaxUint16 {
		failAt(start, "a character literal must fit in one UTF-16 code unit")
	}
	return char(uint16(r))
}

// number lexes an integer or a real number.
func (l *lexer) number() Value {
	start := l.i
	for l.i < len(l.src) && l.inNumber(start) {
		l.i++
	}
	written := l.src[start:l.i]
	text, base := strings.ToLower(strings.ReplaceAll(written, "_", "")), 10
	switch {
	case strings.HasPrefix(text, "0x"):
		text, base = text[2:], 16
	case strings.HasPrefix(text, "0b"):
		text, base = text[2:], 2
	case strings.ContainsAny(text, ".edfm"):
		digits := strings.TrimRight(text, "dfm")
		f, err := strconv.ParseFloat(digits, 64)
		if err != nil || len(text) > len(digits)+1 {
			failAt(start, "%q is not a number", written)
		}
		return double(f)
	}
	digits := strings.TrimRight(text, "ul")
	n, err := strconv.ParseInt(digits, base, 64)
	if err != nil || len(text) > len(digits)+2 {
		failAt(start, "%q is not a number from 0 to %d", written, math.MaxInt64)
	}
	if n > math.MaxInt32 || strings.Contains(text, "l") {
		return long(n)
	}
	return integer(int(n))
}

// inNumber reports whether the next character continues the numeric literal that begins at start.
func (l *lexer) inNumber(start int) bool {
	hex := strings.HasPrefix(strings.ToLower(l.src[start:l.i]), "0x")
	switch c := l.src[l.i]; c {
	case '.':
		return !hex && digitAt(l.src, l.i+1) && !strings.Contains(l.src[start:l.i], ".")
	case '+', '-':
		return !hex && l.i > start && l.src[l.i-1]|0x20 == 'e' && digitAt(l.src, l.i+1)
	default:
		return c == '_' || alphanumeric(c)
	}
}

func digitAt(s string, i int) bool { return i < len(s) && '0' <= s[i] && s[i] <= '9' }

// alphanumeric reports whether c is an ASCII letter or digit.
func alphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}
