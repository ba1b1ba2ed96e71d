package table

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/internal/text/escape"
)

const (
	// separators are the characters that may separate cells.
	separators = ",;\t"
	// maxTitleRows is how many rows may precede the header.
	maxTitleRows = 50
	// maxColumns is the limit of Excel.
	maxColumns = 16384
	// maxRowBytes limits the memory that encoding/csv allocates for one row.
	maxRowBytes = 1 << 20
)

// Options describe a kind of table.
type Options struct {
	// IsHeader recognizes the row with the names of the columns.
	IsHeader func(Row) bool
	// IsData, if set, recognizes a row that must not be skipped as a title. The
	// search for the header ends there.
	IsData func(Row) bool
	// Comments makes # start a comment, unless it starts an error value such as #N/A.
	Comments bool
}

// Reader reads the rows of a table.
type Reader struct {
	Header    Row // nil if the table has none
	Separator rune

	comments bool
	text     string
	starts   []int // offset of each line in text, followed by the length of text

	records *csv.Reader
	input   io.LimitedReader
	skipped int // number of lines before input
}

// Open finds the separator and the header of a table. Without a header, the
// separator is the one that splits the first row into the most cells.
func Open(data []byte, o Options) *Reader {
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data)) // Excel's "CSV (Macintosh)" has CR
	var best *Reader
	most := -1
	for _, separator := range separators {
		r := newReader(text, separator, o.Comments)
		if r.findHeader(o) {
			return r
		}
		r.skipLines(0)
		if first, _ := r.Next(); len(first) > most {
			best, most = r, len(first)
		}
	}
	best.skipLines(0)
	return best
}

func newReader(text string, separator rune, comments bool) *Reader {
	if comments && strings.Contains(text, "#") {
		text = withoutComments(text, string(separator))
	}
	r := &Reader{Separator: separator, comments: comments, text: text, starts: []int{0}}
	end := 0
	for line := range strings.Lines(text) {
		end += len(line)
		r.starts = append(r.starts, end)
	}
	r.skipLines(0)
	return r
}

// withoutComments removes the comments, which unlike those of encoding/csv may follow a row.
func withoutComments(text, separator string) string {
	var out strings.Builder
	quoted := false
	for line := range strings.Lines(text) {
		for cell := range strings.SplitAfterSeq(line, separator) {
			comment := strings.IndexFunc(cell, func(c rune) bool {
				quoted = quoted != (c == '"')
				return c == '#' && !quoted
			})
			if comment >= 0 && !isError(strings.TrimSpace(strings.TrimSuffix(cell, separator))) {
				out.WriteString(strings.TrimSpace(cell[:comment]) + "\n")
				break
			}
			out.WriteString(cell)
		}
	}
	return out.String()
}

// skipLines continues reading after the first n lines of the text.
func (r *Reader) skipLines(n int) {
	r.skipped = min(n, len(r.starts)-1)
	r.input.R = strings.NewReader(r.text[r.starts[r.skipped]:])
	r.records = csv.NewReader(&r.input)
	r.records.Comma, r.records.FieldsPerRecord = r.Separator, -1
	r.records.TrimLeadingSpace = r.Separator != '\t' // it would swallow empty cells
}

func (r *Reader) findHeader(o Options) bool {
	for range maxTitleRows + 1 {
		switch row, err := r.Next(); {
		case err != nil:
		case row == nil:
			return false
		case o.IsHeader(row):
			r.Header = row
			return true
		case o.IsData != nil && o.IsData(row):
			return false
		}
	}
	return false
}

// Next returns the next row, or nil at the end. It skips empty rows, Excel's "sep="
// line, and repeated headers, which occur in concatenated tables. Errors have the type
// *Problem. After an error, reading continues on the next line.
func (r *Reader) Next() (Row, error) {
	for {
		row, err := r.row()
		switch {
		case row == nil:
			return nil, err
		case len(row.Trimmed()) == 0, len(row) <= 2 && strings.HasPrefix(row[0].Text, "sep="):
		case r.comments && len(row.Trimmed()) == 1 && row[0].IsError(): // a comment such as ####
		case !slices.EqualFunc(row, r.Header, func(a, b Cell) bool { return a.Text == b.Text }):
			return row, nil
		}
	}
}

func (r *Reader) row() (Row, error) {
	r.input.N = maxRowBytes
	record, err := r.records.Read()
	if syntax, ok := errors.AsType[*csv.ParseError](err); ok {
		return nil, r.refuse(syntax.StartLine, `quotes must enclose a whole cell, and be written as "" inside it`)
	}
	if r.input.N == 0 || len(record) > maxColumns {
		line := 1
		if len(record) > 0 {
			line, _ = r.records.FieldPos(0)
		}
		return nil, r.refuse(line, fmt.Sprintf("a row may have at most %d columns and %d bytes", maxColumns, maxRowBytes))
	}
	var row Row
	for i, raw := range record {
		line, offset := r.records.FieldPos(i)
		before := r.text[r.starts[r.skipped+line-1]:][:offset-1]
		row = append(row, newCell(raw, r.skipped+line, 1+utf8.RuneCountInString(before)))
	}
	return row, nil
}

// refuse returns a problem that quotes a line of the input, and continues after that line.
func (r *Reader) refuse(line int, message string) error {
	line += r.skipped
	text := strings.TrimSuffix(r.text[r.starts[line-1]:r.starts[line]], "\n")
	r.skipLines(line)
	return &Problem{line, 1, escape.Text(fmt.Sprintf("%.200q: %s", text, message))}
}

// Problem is an error or a warning about a place in a table.
type Problem struct {
	Line, Column int // from 1; the column counts characters
	Message      string
}

// Error implements error.
func (p *Problem) Error() string {
	return fmt.Sprintf("line %d, column %d: %s", p.Line, p.Column, p.Message)
}
