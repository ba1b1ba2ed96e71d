package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"meridian/configs"
)

// screen formats tables and the text around them.
type screen struct {
	io.Writer
	out      io.Writer
	width    int // columns of the terminal; 0 without one
	colour   bool
	values   bool // only cells, untruncated, separated by tabs
	hasTable bool // a table was written
}

// newScreen returns a screen on w. With values, the text around tables is kept
// until the end, and written only if there was no table.
func newScreen(w io.Writer, values bool) *screen {
	if values {
		return &screen{Writer: &bytes.Buffer{}, out: w, values: true}
	}
	return &screen{Writer: w, out: w, width: columnsOf(w), colour: colourful(w)}
}

// screenOf returns the screen that w is, or a new one on it.
func screenOf(w io.Writer) *screen {
	if s, is := w.(*screen); is {
		return s
	}
	return newScreen(w, false)
}

func (s *screen) end() error {
	if text, is := s.Writer.(*bytes.Buffer); is && s.values && !s.hasTable {
		_, err := s.out.Write(text.Bytes())
		return err
	}
	return nil
}

// say writes a line of prose, wrapped on a terminal, with the continuation
// indented.
func say(w io.Writer, format string, args ...any) {
	const indent = "  "
	s := screenOf(w)
	fmt.Fprintln(s, strings.Join(broken(harmless(fmt.Sprintf(format, args...)), s.width-len(indent)), "\n"+indent))
}

// broken wraps text to a width; without a width it is unchanged.
func broken(text string, width int) []string {
	if width <= 0 {
		return []string{text}
	}
	var out []string
	for _, word := range strings.Split(text, " ") {
		if last := len(out) - 1; last >= 0 && configs.Columns(out[last])+1+configs.Columns(word) <= width {
			out[last] += " " + word
			continue
		}
		out = append(out, word)
	}
	return out
}

// rows writes a table: a header, if there is one, and rows of cells. On a
// terminal it fits the width if cutting the columns that may be cut is enough.
func rows(w io.Writer, header []any, lines [][]any) {
	s := screenOf(w)
	s.hasTable = true
	var table [][]string
	if !s.values && len(header) > 0 {
		table = append(table, cells(header))
	}
	for _, line := range lines {
		table = append(table, cells(line))
	}
	if s.values {
		for _, line := range table {
			fmt.Fprintln(s.out, strings.Join(line, "\t"))
		}
		return
	}
	columns := s.fit(header, table)
	for n, line := range table {
		fmt.Fprintln(s.out, s.row(line, columns, n == 0 && len(header) > 0))
	}
}

// tableOf writes a table with a row for each item.
func tableOf[T any](w io.Writer, header []any, items []T, cells func(*T) []any) {
	lines := make([][]any, len(items))
	for i := range items {
		lines[i] = cells(&items[i])
	}
	rows(w, header, lines)
}

// row formats the cells of a line in their columns. A last one that is too long
// and must not be cut continues on the next line.
func (s *screen) row(line []string, columns []column, header bool) string {
	var b strings.Builder
	before := 0
	for i, cell := range line {
		c, parts := columns[i], []string{cell}
		switch {
		case c.cut:
			parts[0] = cut(cell, c.width)
		case i == len(columns)-1:
			parts = broken(cell, c.width)
		}
		b.WriteString(s.paint(parts[0], header))
		for _, part := range parts[1:] {
			b.WriteString("\n" + strings.Repeat(" ", before) + part)
		}
		b.WriteString(strings.Repeat(" ", max(0, c.width-configs.Columns(parts[0]))+2))
		before += c.width + 2
	}
	return strings.TrimRight(b.String(), " ")
}

// cells formats cells as text on one line.
func cells(line []any) (out []string) {
	for _, cell := range line {
		out = append(out, harmless(fmt.Sprint(cell)))
	}
	return out
}

// harmless returns text on one line, with control characters removed, so that
// users' texts cannot affect a terminal or a column.
func harmless(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return ' '
		}
		return r
	}, text)
}

// leastWidth is the least width to which a column is cut.
const leastWidth = 10

// yielding returns the columns that are cut on a narrow terminal, by their
// headers: prose before long values that are never typed, or are recognized by
// their beginning. All others are never cut, because people copy them into the
// next command.
func yielding() [2][]any {
	return [2][]any{
		{"WHY", "REASON", "INTENT", "DETAIL", "WHAT", "CAUSE", "LAST ERROR", "LAST PROBE", "CHECK", "CONCLUSION", "HYPOTHESIS", "USED BY", "NOT ASKED", "LACKING"},
		{"CHANGE", "ID", "ROLES", "FINGERPRINT", "PROPERTY", "VALUE", "BY"},
	}
}

// column is the layout of a table's column.
type column struct {
	width int
	cut   bool // longer text is cut
}

// fit returns the columns of a table.
func (s *screen) fit(header []any, table [][]string) []column {
	var all []column
	excess := -s.width
	for _, line := range table {
		for i, cell := range line {
			if i == len(all) {
				all = append(all, column{})
			}
			all[i].width = max(all[i].width, configs.Columns(cell))
		}
	}
	for i, c := range all {
		excess += c.width + 2*min(i, 1)
	}
	if s.width == 0 {
		return all
	}
	for _, names := range yielding() {
		excess = narrow(all, excess, func(i int) bool {
			all[i].cut = all[i].cut || i < len(header) && slices.Contains(names, header[i])
			return all[i].cut
		})
	}
	narrow(all, excess, func(i int) bool { return i == len(all)-1 })
	return all
}

// narrow reduces the widest columns, and returns how many characters are still
// too many.
func narrow(all []column, excess int, may func(int) bool) int {
	for ; excess > 0; excess-- {
		widest := -1
		for i, c := range all {
			if may(i) && c.width > leastWidth && (widest < 0 || c.width > all[widest].width) {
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

// cutMark marks cut text; every terminal can show it.
const cutMark = "..."

// cut shortens text to a width.
func cut(text string, width int) string {
	if configs.Columns(text) <= width {
		return text
	}
	used := 0
	for i, r := range text {
		if used += configs.Columns(string(r)); used > width-len(cutMark) {
			return text[:i] + cutMark
		}
	}
	return text
}

// paint colours headers and the words for states.
func (s *screen) paint(cell string, header bool) string {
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
	if !s.colour || code == "" {
		return cell
	}
	return "\x1b[" + code + "m" + cell + "\x1b[0m"
}
