package output

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"meridian/configs/yamldoc"
)

// Printer writes tables and the text around them.
type Printer struct {
	io.Writer
	out      io.Writer
	width    int // terminal width; 0 if the output is not a terminal
	Color    bool
	TSV      bool // write only the cells, untruncated and separated by tabs
	hasTable bool // a table was written
}

// NewPrinter returns a printer that writes to w. In TSV mode, text outside tables is
// buffered, and flush writes it only if there was no table.
func NewPrinter(w io.Writer, values bool) *Printer {
	if values {
		return &Printer{Writer: &bytes.Buffer{}, out: w, TSV: true}
	}
	return &Printer{Writer: w, out: w, width: TerminalWidth(w), Color: useColor(w)}
}

// PrinterOf returns w if it is a printer, and otherwise wraps it in one.
func PrinterOf(w io.Writer) *Printer {
	if s, is := w.(*Printer); is {
		return s
	}
	return NewPrinter(w, false)
}

// Write escapes control characters, so that no text can send commands to the terminal.
func (s *Printer) Write(text []byte) (int, error) {
	_, err := s.Writer.Write(escapeControls(text))
	return len(text), err
}

func (s *Printer) flush() error {
	if text, is := s.Writer.(*bytes.Buffer); is && s.TSV && !s.hasTable {
		_, err := s.out.Write(text.Bytes())
		return err
	}
	return nil
}

// Line writes a line of text. On a terminal, long lines are wrapped and their
// continuation is indented.
func Line(w io.Writer, format string, args ...any) {
	const indent = "  "
	s := PrinterOf(w)
	fmt.Fprintln(s, strings.Join(wrap(Sanitize(fmt.Sprintf(format, args...)), s.width-len(indent)), "\n"+indent))
}

// Lines writes each text as a Line that begins with a prefix.
func Lines(w io.Writer, prefix string, texts []string) {
	for _, text := range texts {
		Line(w, "%s%s", prefix, text)
	}
}

// UnwrappedLines is like Lines, but passes each item to w unchanged.
func UnwrappedLines[T any](w io.Writer, prefix string, items []T) {
	for _, item := range items {
		fmt.Fprintf(w, "%s%v\n", prefix, item)
	}
}

// wrap splits text into lines of at most width columns. A width of 0 or less disables
// wrapping.
func wrap(text string, width int) []string {
	if width <= 0 {
		return []string{text}
	}
	var out []string
	for word := range strings.SplitSeq(text, " ") {
		if last := len(out) - 1; last >= 0 && yamldoc.Columns(out[last])+1+yamldoc.Columns(word) <= width {
			out[last] += " " + word
			continue
		}
		out = append(out, word)
	}
	return out
}

// Rows writes a table with an optional header. On a terminal, it truncates the columns
// listed by truncatableColumns to make the table fit.
func Rows(w io.Writer, header []any, lines [][]any) {
	s := PrinterOf(w)
	s.hasTable = true
	var table [][]string
	if !s.TSV && len(header) > 0 {
		table = append(table, cells(header))
	}
	for _, line := range lines {
		table = append(table, cells(line))
	}
	if s.TSV {
		for _, line := range table {
			for i := range line {
				line[i] = escapeFormula(line[i])
			}
			fmt.Fprintln(s.out, strings.Join(line, "\t"))
		}
		return
	}
	columns := s.layout(header, table)
	for n, line := range table {
		fmt.Fprintln(s.out, s.row(line, columns, n == 0 && len(header) > 0))
	}
}

// escapeFormula puts an apostrophe before a cell that a spreadsheet would run as a formula.
// Numbers, keys and target IDs can also begin with +, - or @, so such a cell is escaped only
// if it could call a function or refer to another program or document.
func escapeFormula(cell string) string {
	text := strings.TrimLeft(cell, ` "`)
	if strings.HasPrefix(text, "=") || strings.IndexAny(text, "+-@") == 0 && strings.ContainsAny(text, "(|!'") {
		return "'" + cell
	}
	return cell
}

// Table writes a table with a row for each item.
func Table[T any](w io.Writer, header []any, items []T, cells func(*T) []any) {
	lines := make([][]any, len(items))
	for i := range items {
		lines[i] = cells(&items[i])
	}
	Rows(w, header, lines)
}

// row formats one row. If the last cell is too long and must not be truncated, it is
// wrapped onto further lines.
func (s *Printer) row(line []string, columns []column, header bool) string {
	var b strings.Builder
	before := 0
	for i, cell := range line {
		c, parts := columns[i], []string{cell}
		switch {
		case c.truncate:
			parts[0] = truncate(cell, c.width)
		case i == len(columns)-1:
			parts = wrap(cell, c.width)
		}
		b.WriteString(s.colorize(parts[0], header))
		for _, part := range parts[1:] {
			b.WriteString("\n" + strings.Repeat(" ", before) + part)
		}
		b.WriteString(strings.Repeat(" ", max(0, c.width-yamldoc.Columns(parts[0]))+2))
		before += c.width + 2
	}
	return strings.TrimRight(b.String(), " ")
}

// cells converts the values of a row to sanitized strings.
func cells(line []any) (out []string) {
	for _, cell := range line {
		out = append(out, Sanitize(fmt.Sprint(cell)))
	}
	return out
}

// minColumnWidth is the width below which a column is never shrunk.
const minColumnWidth = 10

// truncatableColumns lists the headers of the columns that may be truncated on a narrow
// terminal. Explanations are truncated first, then values that users never type or can
// recognize by their prefix. Other columns stay complete, because users copy them into
// their next command.
func truncatableColumns() [2][]any {
	return [2][]any{
		{"WHY", "REASON", "OVERRIDE", "DETAIL", "WHAT", "CAUSE", "LAST ERROR", "LAST PROBE", "CHECK", "CONCLUSION", "LIMITS", "USED BY", "NOT ASKED", "LACKING"},
		{"CHANGE", "ID", "ROLES", "FINGERPRINT", "PROPERTY", "VALUE", "BY"},
	}
}

// column is the layout of one table column.
type column struct {
	width    int
	truncate bool // truncate longer text instead of wrapping it
}

// layout computes the column widths of a table.
func (s *Printer) layout(header []any, table [][]string) []column {
	var all []column
	excess := -s.width
	for _, line := range table {
		for i, cell := range line {
			if i == len(all) {
				all = append(all, column{})
			}
			all[i].width = max(all[i].width, yamldoc.Columns(cell))
		}
	}
	for i, c := range all {
		excess += c.width + 2*min(i, 1)
	}
	if s.width == 0 {
		return all
	}
	for _, names := range truncatableColumns() {
		excess = shrink(all, excess, func(i int) bool {
			all[i].truncate = all[i].truncate || i < len(header) && slices.Contains(names, header[i])
			return all[i].truncate
		})
	}
	shrink(all, excess, func(i int) bool { return i == len(all)-1 })
	return all
}

// shrink narrows the widest eligible columns by up to excess characters in total. It
// returns the excess that remains.
func shrink(all []column, excess int, may func(int) bool) int {
	for ; excess > 0; excess-- {
		widest := -1
		for i, c := range all {
			if may(i) && c.width > minColumnWidth && (widest < 0 || c.width > all[widest].width) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		all[widest].width--
	}
	return excess
}

// Ellipsis marks truncated text. It is ASCII, so that every terminal can show it.
const Ellipsis = "..."

// truncate shortens text to at most width columns.
func truncate(text string, width int) string {
	if yamldoc.Columns(text) <= width {
		return text
	}
	used := 0
	for i, r := range text {
		if used += yamldoc.Columns(string(r)); used > width-len(Ellipsis) {
			return text[:i] + Ellipsis
		}
	}
	return text
}

// colorize makes headers bold and colors cells that hold a state.
func (s *Printer) colorize(cell string, header bool) string {
	code := ""
	switch word, _, _ := strings.Cut(strings.ToLower(cell), ","); word {
	case "online", "up", "ok", "alive", "available", "closed":
		code = "32" // green
	case "disabled", "inactive", "stopped", "checkingendpoint", "halfopen", "off", "warning", "besteffort":
		code = "33" // yellow
	case "degraded", "down", "open", "forcedopen", "failed", "critical", "dead", "unreachable":
		code = "31" // red
	}
	if header {
		code = "1"
	}
	if !s.Color || code == "" {
		return cell
	}
	return "\x1b[" + code + "m" + cell + "\x1b[0m"
}
