package configs

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"meridian/internal/text/textfile/pasted"
)

// Pasted typographic characters are never replaced here, because the exact characters
// of a header value or a TXT record may matter. If one causes an error, the message
// points it out. In a valid value it only causes a warning, so that stored plans still
// compile.

// warnPasted warns about a value or a key that has a suspicious character.
func (r *report) warnPasted(text string, p *path) {
	if p != nil && slices.Contains([]string{"description", "displayName", "title", "reason", recordsKey}, p.name) {
		return
	}
	if c, found := pasted.Suspect(text); found {
		r.warn(p, "contains %v", c)
	}
}

// warnPastedRecords is warnPasted for each line of the zone records.
func (c *compiler) warnPastedRecords() {
	if pasted.IsASCII(c.doc.Records) {
		return
	}
	for i, line := range strings.Split(c.doc.Records, "\n") {
		quoted := false
		comment := strings.IndexFunc(line, func(r rune) bool {
			quoted = quoted != (r == '"')
			return r == ';' && !quoted
		})
		if char, found := pasted.Suspect(line); found && (comment < 0 || char.Offset < comment) {
			c.recordProblem(i+1, char.Offset+1, true, "contains "+char.String())
		}
	}
}

// pastedHint returns an addition to an error message if its line has a pasted
// character near the error's column.
func pastedHint(message, line string, column int) string {
	const near = 200 // bytes; a JSON document may be a single line
	line, _, _ = strings.Cut(line, " # ")
	offset := byteOffset(line, column)
	c, found := pasted.Nearest(line, offset)
	if !found || strings.Contains(message, "(U+") || max(c.Offset-offset, offset-c.Offset) > near {
		return ""
	}
	return "; the line contains " + c.String()
}

// pastedCause returns the pasted character that probably caused a syntax error. The
// parser may notice an error several lines late. The search therefore includes the
// previous line if the failing construct started there, and all earlier lines if
// replacing the pasted characters makes the document valid.
func (s *source) pastedCause(failed pos, began int) (pos, pasted.Char, bool) {
	first := failed.line
	if _, _, err := compose([]byte(pasted.Plain(string(s.data)))); err == nil {
		first = 1
	} else if began > 0 && began == failed.line-1 {
		first = began
	}
	for n, column := failed.line, failed.column; n >= first; n, column = n-1, 1 {
		line, _, _ := strings.Cut(s.line(n), "# ")
		if c, found := pasted.Nearest(line, byteOffset(line, column)); found {
			return pos{line: n, column: utf8.RuneCountInString(line[:c.Offset]) + 1}, c, true
		}
	}
	return pos{}, pasted.Char{}, false
}

// firstControl returns the position of the first control character that YAML does not
// allow, such as the manual line break of a word processor. It is zero if there is none.
func (s *source) firstControl() pos {
	text := string(s.data)
	i := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\n\r\u0085", r) })
	if i < 0 {
		return pos{}
	}
	start := strings.LastIndexByte(text[:i], '\n') + 1
	return pos{line: strings.Count(text[:i], "\n") + 1, column: utf8.RuneCountInString(text[start:i]) + 1}
}

// byteOffset returns the offset of a column, which counts characters from 1.
func byteOffset(line string, column int) int {
	for i := range line {
		if column--; column <= 0 {
			return i
		}
	}
	return len(line)
}
