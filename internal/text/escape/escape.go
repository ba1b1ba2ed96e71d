package escape

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Text replaces everything except printable ASCII and the letters of any script with Go
// escapes, such as \t and \u00a0.
func Text(text string) string {
	var out strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if isEscaped(r) {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		out.WriteString(char)
		text = text[size:]
	}
	return out.String()
}

// Needed reports whether Text would change text.
func Needed(text string) bool { return strings.ContainsFunc(text, isEscaped) }

func isEscaped(r rune) bool {
	return (r < ' ' || r > '~') && !unicode.IsLetter(r) && !unicode.IsMark(r)
}

// Quote is like strconv.Quote, with the escapes of Text.
func Quote(text string) string { return Text(strconv.Quote(text)) }

// Around returns the characters of a line before a column, which counts from 1, and those from
// the column onwards. A long line is shortened on both sides.
func Around(line string, column int) (before, after string) {
	const mostBefore, mostAfter = 60, 40
	at := offset(line, column-1)
	before, after = line[:at], line[at:]
	return before[offset(before, utf8.RuneCountInString(before)-mostBefore):], after[:offset(after, mostAfter)]
}

// offset returns the length in bytes of the first n characters of text.
func offset(text string, n int) int {
	for i := range text {
		if n--; n < 0 {
			return i
		}
	}
	return len(text)
}

// Excerpt returns an addition to a syntax error that quotes line number n around a column. It is
// empty if nothing there needs an escape, because the position then shows the cause, and a line
// may hold a password that should not reach the log.
func Excerpt(line string, n, column int) string {
	before, after := Around(line, column)
	if !Needed(before + after) {
		return ""
	}
	return fmt.Sprintf("; line %d has %s", n, Quote(before+after))
}
