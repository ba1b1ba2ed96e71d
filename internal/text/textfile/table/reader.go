package table

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/internal/text/textfile/pasted"
)

const (
	// separators are the characters that may separate cells.
	separators = ",;\t，；"
	// maxTitleRows is how many rows may precede the header.
	maxTitleRows = 50
	// maxColumns is the limit of Excel.
	maxColumns = 16384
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

	comments     bool
	rest         string
	line, column int // position of rest, starting at 1
}

// Open finds the separator and the header of a table. Without a header, the
// separator is the one that splits the first row into the most cells.
func Open(data []byte, o Options) *Reader {
	text := strings.TrimPrefix(string(data), "\ufeff")
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	var best Reader
	most := -1
	for _, separator := range separators {
		start := Reader{Separator: separator, comments: o.Comments, rest: text, line: 1, column: 1}
		if r := start; r.findHeader(o) {
			return &r
		}
		r := start
		if first, _ := r.Next(); len(first) > most {
			best, most = start, len(first)
		}
	}
	return &best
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
	for r.rest != "" {
		row, err := r.row()
		switch {
		case err != nil:
			r.skipLine()
			return nil, err
		case len(row.Trimmed()) == 0, len(row) <= 2 && strings.HasPrefix(row[0].Text, "sep="):
		case r.comments && len(row.Trimmed()) == 1 && row[0].IsError(): // a comment such as ####
		case !slices.EqualFunc(row, r.Header, func(a, b Cell) bool { return a.Text == b.Text }):
			return row, nil
		}
	}
	return nil, nil
}

func (r *Reader) row() (row Row, err error) {
	for {
		c, err := r.cell()
		if err != nil {
			return nil, err
		}
		if row = append(row, c); len(row) > maxColumns {
			return nil, c.Problemf("more than %d columns", maxColumns)
		}
		if next, size := utf8.DecodeRuneInString(r.rest); next == r.Separator {
			r.advance(size)
			continue
		}
		r.skipLine()
		return row, nil
	}
}

// cell reads up to the next separator, comment or line end.
func (r *Reader) cell() (Cell, error) {
	r.advance(len(r.rest) - len(r.trimBlanks(r.rest)))
	c := Cell{Line: r.line, Column: r.column}
	raw, length := r.quoted()
	switch {
	case length > 0:
	case strings.HasPrefix(r.rest, `"`):
		return c, c.Problemf("the quoted cell has no closing quote; write a quote inside a cell as \"\"")
	default:
		if length = strings.IndexFunc(r.rest, func(c rune) bool { return c == r.Separator || c == '\n' }); length < 0 {
			length = len(r.rest)
		}
		raw = r.rest[:length]
		if comment := strings.IndexByte(raw, '#'); r.comments && comment >= 0 && !isError(strings.TrimSpace(raw)) {
			raw, length = raw[:comment], comment
		}
	}
	r.advance(length)
	c.Raw, c.Text = strings.TrimSpace(raw), strings.TrimSpace(pasted.Plain(raw))
	return c, nil
}

// quoted returns the content of a cell in straight or curly quotes, and its length in
// the input. The length is 0 if no such cell follows.
func (r *Reader) quoted() (content string, length int) {
	opening, start := utf8.DecodeRuneInString(r.rest)
	closing := `"`
	switch opening {
	case '"':
	case '“', '”', '„':
		closing = "“”\n" // only straight quotes can span lines
	default:
		return "", 0
	}
	for from := start; ; {
		i := strings.IndexAny(r.rest[from:], closing)
		if i < 0 || r.rest[from+i] == '\n' {
			return "", 0
		}
		end := from + i
		if strings.HasPrefix(r.rest[end:], `""`) {
			from = end + 2
			continue
		}
		_, size := utf8.DecodeRuneInString(r.rest[end:])
		after := r.trimBlanks(r.rest[end+size:])
		if r.endsCell(after) {
			return strings.ReplaceAll(r.rest[start:end], `""`, `"`), len(r.rest) - len(after)
		}
		// A stray quote is tolerated, as in a query with labels, but then the cell must
		// end on its line: it could swallow whole rows otherwise.
		if opening != '"' || strings.Contains(r.rest[start:end], "\n") {
			return "", 0
		}
		from, closing = end+size, "\"\n"
	}
}

func (r *Reader) endsCell(text string) bool {
	next, _ := utf8.DecodeRuneInString(text)
	return text == "" || next == r.Separator || next == '\n' || r.comments && next == '#'
}

func (r *Reader) trimBlanks(text string) string {
	return strings.TrimLeftFunc(text, func(c rune) bool { return c != r.Separator && strings.ContainsRune(" \t\r\u00a0\u3000\u200b", c) })
}

func (r *Reader) skipLine() {
	line, _, _ := strings.Cut(r.rest, "\n")
	r.advance(min(len(line)+1, len(r.rest)))
}

func (r *Reader) advance(bytes int) {
	for _, c := range r.rest[:bytes] {
		if r.column++; c == '\n' {
			r.line, r.column = r.line+1, 1
		}
	}
	r.rest = r.rest[bytes:]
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
