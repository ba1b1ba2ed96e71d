package yamldoc

import (
	"slices"
	"strconv"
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
func (r *Report) warnPasted(text string, p *Path) {
	if p != nil && slices.Contains([]string{"description", "displayName", "title", "reason", recordsKey}, p.Name) {
		return
	}
	if c, found := pasted.Suspect(text); found {
		r.Warn(p, "contains %v", c)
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
func (s *Source) pastedCause(failed Pos, began int) (Pos, pasted.Char, bool) {
	first := failed.Line
	if _, _, err := compose([]byte(pasted.Plain(string(s.Data)))); err == nil {
		first = 1
	} else if began > 0 && began == failed.Line-1 {
		first = began
	}
	for n, column := failed.Line, failed.Column; n >= first; n, column = n-1, 1 {
		line, _, _ := strings.Cut(s.Line(n), "# ")
		if c, found := pasted.Nearest(line, byteOffset(line, column)); found {
			return Pos{Line: n, Column: utf8.RuneCountInString(line[:c.Offset]) + 1}, c, true
		}
	}
	return Pos{}, pasted.Char{}, false
}

// firstControl returns the position of the first control character that YAML does not
// allow, such as the manual line break of a word processor. It is zero if there is none.
func (s *Source) firstControl() Pos {
	text := string(s.Data)
	i := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\n\r\u0085", r) })
	if i < 0 {
		return Pos{}
	}
	start := strings.LastIndexByte(text[:i], '\n') + 1
	return Pos{Line: strings.Count(text[:i], "\n") + 1, Column: utf8.RuneCountInString(text[start:i]) + 1}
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

// recordsKey is the key whose value is a zone file.
const recordsKey = "records"

// RecordProblem reports a problem at a line and column of the records; column 0
// means the whole line. Records with warnings are still used.
func (r *Report) RecordProblem(line, column int, warning bool, problem string) {
	if !warning && r.full() {
		return
	}
	p := Top(recordsKey)
	at := r.Place(p)
	found, exact := r.Root.Find(p)
	if exact && found.literal {
		at = r.literalPlace(found, line, column)
	} else if line > 1 {
		problem += " (line " + strconv.Itoa(line) + " of the records)"
	}
	r.Add(at, recordsKey, warning, problem)
	if !warning {
		r.seen[recordsKey] = true
	}
}

// literalPlace converts a line and column inside a literal block scalar (|) to a
// position in the file. The block's text starts on the line after the indicator, and is
// indented.
func (r *Report) literalPlace(v *Value, line, column int) Pos {
	at := Pos{Line: v.Pos.Line + line, Column: max(column, 1)}
	text := v.Text
	for range line - 1 {
		_, text, _ = strings.Cut(text, "\n")
	}
	text, _, _ = strings.Cut(text, "\n")
	if before, ok := strings.CutSuffix(r.Src.Line(at.Line), text); ok {
		at.Column += utf8.RuneCountInString(before)
	}
	if column == 0 {
		at.Column += len(text) - len(strings.TrimLeft(text, " \t"))
	}
	return at
}
