package table

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"

	"meridian/internal/text/escape"
)

// Cell is a cell of a table, without its quotes and the blanks around it.
type Cell struct {
	Text         string // with ASCII in place of full-width characters and special spaces
	Raw          string // as written
	Line, Column int    // from 1
}

func newCell(raw string, line, column int) Cell {
	raw = strings.TrimSpace(raw)
	return Cell{Text: fold(raw), Raw: raw, Line: line, Column: column}
}

// fold converts the characters that some locales use in numbers and dates to ASCII.
func fold(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Zs, r) {
			return ' '
		}
		return r
	}, width.Fold.String(text))
}

// Problemf returns a problem at the cell.
func (c Cell) Problemf(format string, args ...any) *Problem {
	return &Problem{c.Line, c.Column, escape.Text(fmt.Sprintf(format, args...))}
}

// Invalid returns a Problem saying that the cell does not hold the required kind of
// value, for example "a number such as 71.5". The message includes the cause if it is
// known.
func (c Cell) Invalid(required string) *Problem {
	switch {
	case !utf8.ValidString(c.Raw):
		return c.Problemf("not UTF-8; save the table as UTF-8, not in a code page such as Windows-1252 or Shift JIS")
	case c.IsError():
		return c.Problemf("%s; the cell must be %s", c.ErrorCause(), required)
	}
	return c.Problemf("%.80q: must be %s", c.Text, required)
}

// IsError reports whether the cell is an error value of a spreadsheet, such as #N/A
// or #DIV/0! in any language.
func (c Cell) IsError() bool { return isError(c.Text) }

// ErrorCause describes an error value.
func (c Cell) ErrorCause() string {
	if strings.Trim(c.Text, "#") == "" {
		return fmt.Sprintf("%.20q is what a spreadsheet shows in a column that is too narrow", c.Text)
	}
	return fmt.Sprintf("%.40q is a spreadsheet error value", c.Text)
}

func isError(text string) bool {
	name, marked := strings.CutPrefix(text, "#")
	if !marked {
		word, code, _ := strings.Cut(text, ":") // LibreOffice writes Err:502
		_, err := strconv.Atoi(code)
		return len(code) == 3 && err == nil && slices.Contains([]string{"Err", "Erreur", "Errore", "Erro", "Fehler", "Fout", "エラー"}, strings.TrimSpace(word))
	}
	// Most error values end in ! or ?. These are the others, mostly #N/A in other languages.
	const others = " N/A NV N/D N/B I/T Н/Д Δ/Υ YOK SAKNAS HIÁNYZIK NEDOSTUPNÝ NENÍ_K_DISPOZICI GETTING_DATA "
	switch {
	case name == "" || strings.ContainsFunc(name, unicode.IsSpace):
		return false
	case strings.Trim(name, "#") == "", strings.Contains(others, " "+strings.ToUpper(name)+" "):
		return true
	}
	return strings.ContainsAny(name[len(name)-1:], "!?") && name == strings.ToUpper(name)
}

// Row is a row of a table. It has at least one cell.
type Row []Cell

// String quotes the cells for a message.
func (r Row) String() string {
	cells := make([]string, len(r))
	for i, c := range r {
		cells[i] = escape.Quote(c.Raw)
	}
	return fmt.Sprintf("%.200s", strings.Join(cells, ", "))
}

// Trimmed returns the row without the empty cells at its end.
func (r Row) Trimmed() Row {
	for len(r) > 0 && r[len(r)-1].Text == "" {
		r = r[:len(r)-1]
	}
	return r
}

// At returns a cell, which is empty if the row is too short or i is negative.
func (r Row) At(i int) Cell {
	if i < 0 || i >= len(r) {
		return Cell{Line: r[0].Line, Column: 1}
	}
	return r[i]
}

// Name returns the cell as the name of a column: in lower case, with single spaces.
func (c Cell) Name() string {
	return strings.Join(strings.Fields(strings.ToLower(strings.TrimLeft(c.Text, "# "))), " ")
}

// Find returns the columns of a header that have a name, alone or followed by a
// qualifier in brackets as in "Capacity (Avg)". Those without a qualifier come first.
// certain is true if the first one is the only one, or the only one without a
// qualifier.
func (r Row) Find(name string) (columns []int, certain bool) {
	name = Cell{Text: fold(name)}.Name()
	var qualified []int
	for i, c := range r {
		rest, found := strings.CutPrefix(c.Name(), name)
		switch rest = strings.TrimSpace(rest); {
		case !found:
		case rest == "":
			columns = append(columns, i)
		case rest[0] == '(' || rest[0] == '[':
			qualified = append(qualified, i)
		}
	}
	return append(columns, qualified...), len(columns) == 1 || len(columns)+len(qualified) == 1
}

// Describe lists columns of a header for a message: "Min" (column 2), "Avg" (column 3).
func (r Row) Describe(columns ...int) string {
	const most = 12
	var names []string
	for _, i := range columns[:min(len(columns), most)] {
		names = append(names, fmt.Sprintf("%.80q (column %d)", r[i].Text, i+1))
	}
	if len(columns) > most {
		names = append(names, fmt.Sprintf("and %d more", len(columns)-most))
	}
	return strings.Join(names, ", ")
}

// Number is a number as it was written.
type Number struct {
	Value float64
	Mark  byte // the decimal mark, a point or a comma; 0 if it has none
	// Ambiguous is set if Mark could be a thousands separator instead, as in 1,234.
	Ambiguous bool
}

// ParseNumber parses a finite number with a decimal point or comma. It may have
// thousands separators if they cannot be mistaken: 1,234.5 or 1.234.567 or 1 234,5.
func ParseNumber(text string) (n Number, ok bool) {
	text = strings.ReplaceAll(text, "’", "'") // the Swiss thousands separator
	whole, fraction := text, ""
	if i := strings.LastIndexAny(text, ".,"); i >= 0 && strings.IndexByte(text, text[i]) == i {
		whole, fraction, n.Mark = text[:i], "."+text[i+1:], text[i]
	}
	if i := strings.IndexAny(whole, ".,' "); i >= 0 {
		groups := strings.Split(whole, whole[i:i+1])
		if !leadsThousands(groups[0]) || slices.ContainsFunc(groups[1:], func(g string) bool { return len(g) != 3 || !isDigits(g) }) {
			return n, false
		}
		whole = strings.Join(groups, "")
	}
	n.Ambiguous = len(fraction) == 4 && isDigits(fraction[1:]) && leadsThousands(whole)
	var err error
	n.Value, err = strconv.ParseFloat(whole+fraction, 64)
	return n, err == nil && !math.IsInf(n.Value, 0) && !math.IsNaN(n.Value)
}

// leadsThousands reports whether a thousands separator could follow text.
func leadsThousands(text string) bool {
	text = strings.TrimLeft(text, "+-")
	return isDigits(text) && len(text) <= 3 && text[0] != '0'
}

func isDigits(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
