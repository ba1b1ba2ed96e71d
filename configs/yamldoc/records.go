package yamldoc

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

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
