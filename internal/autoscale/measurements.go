package autoscale

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"meridian/internal/text/calendar"
	"meridian/internal/text/textfile/table"
)

// maxMeasurements allows nearly a year of data at one row per minute.
const maxMeasurements = 500_000

// ReadMeasurements parses a table with a time column, one column for each metric or query in
// measures, and an optional "units" column. Times without an offset are UTC. order resolves
// ambiguous dates such as 01/02/2026, and is inferred from the data if empty. The warnings describe
// cells and columns that were ignored or may have been misread.
func ReadMeasurements(text []byte, measures []string, order calendar.DateOrder) (out []Measurement, warnings []*table.Problem, err error) {
	rows, err := openMeasurements(text, measures)
	if err != nil {
		return nil, nil, err
	}
	r := &measurementReader{rows: rows, times: newTimeReader(rows.Header)}
	for _, step := range []func() error{func() error { return r.findColumns(measures) }, r.readRows, r.checkValues} {
		if err := step(); err != nil {
			return nil, nil, err
		}
	}
	times, err := r.times.resolve(order)
	if err != nil {
		return nil, nil, err
	}
	for i := range r.out {
		r.out[i].At = times[i]
	}
	slices.SortFunc(r.out, func(a, b Measurement) int { return a.At.Compare(b.At) })
	return r.out, slices.Concat(r.times.warnings(), r.warnings), nil
}

// openMeasurements opens the table at its header row. The header is the first row that names a time
// column and all measures. If there is none, a row with just a time column is accepted, so that the
// caller can report what is missing.
func openMeasurements(text []byte, measures []string) (*table.Reader, error) {
	var rows *table.Reader
	for _, required := range [][]string{measures, nil} {
		rows = table.Open(text, table.Options{IsHeader: func(row table.Row) bool {
			return len(row) > 1 && slices.ContainsFunc(row, isTimeColumn) && !slices.ContainsFunc(required, func(name string) bool {
				columns, _ := row.Find(name)
				return len(columns) == 0
			})
		}})
		if rows.Header != nil {
			return rows, nil
		}
	}
	first, err := rows.Next()
	switch {
	case err != nil:
		return nil, err
	case first == nil:
		return nil, errors.New("no header: the file is empty")
	}
	return nil, first[0].Problemf(`no header: the table must have a row with "time" and the names of the metrics, `+
		"separated by commas, semicolons or tabs; the first row is %s", first)
}

// measurementReader holds the state of ReadMeasurements.
type measurementReader struct {
	rows     *table.Reader
	times    *timeReader
	units    valueColumn
	measures []valueColumn

	mark      byte        // the table's decimal separator; 0 until one is seen
	confirmed bool        // mark is known to be a decimal separator, not a thousands separator
	ambiguous *table.Cell // the first number in which mark could be a thousands separator

	out      []Measurement
	warnings []*table.Problem
}

// valueColumn is a column of numbers.
type valueColumn struct {
	name       string
	index      int // column index, or -1 if the column is absent
	values     int
	errors     int // cells with an error value
	firstError table.Cell
}

func (r *measurementReader) warn(at table.Cell, format string, args ...any) {
	r.warnings = append(r.warnings, at.Problemf(format, args...))
}

func (r *measurementReader) findColumns(measures []string) (err error) {
	header := r.rows.Header
	for _, name := range measures {
		c, err := r.findColumn(name)
		if err != nil {
			return err
		}
		if c.index < 0 {
			var names []string
			for _, cell := range header {
				names = append(names, cell.Name())
			}
			return fmt.Errorf("line %d: the rules need a column %q, but the columns are %q", header[0].Line, name, names)
		}
		r.measures = append(r.measures, c)
	}
	if r.units, err = r.findColumn("units"); err != nil || r.units.index >= 0 {
		return err
	}
	var ignored []int
	for i, cell := range header {
		if cell.Text != "" && !isTimeColumn(cell) && !slices.ContainsFunc(r.measures, func(c valueColumn) bool { return c.index == i }) {
			ignored = append(ignored, i)
		}
	}
	if len(ignored) > 0 {
		r.warn(header[ignored[0]], `no column is named "units", so the same number of units is assumed in all rows; ignored: %s`, header.Describe(ignored...))
	}
	return nil
}

func (r *measurementReader) findColumn(name string) (valueColumn, error) {
	header := r.rows.Header
	columns, certain := header.Find(name)
	switch {
	case len(columns) == 0:
		return valueColumn{name: name, index: -1}, nil
	case !certain:
		return valueColumn{}, header[columns[1]].Problemf("%q could be any of %s; keep only one, or name exactly one of them %[1]q",
			name, header.Describe(columns...))
	case len(columns) > 1:
		r.warn(header[columns[1]], "using %s and ignoring %s", header.Describe(columns[0]), header.Describe(columns[1:]...))
	}
	cell := header[columns[0]]
	qualifier := strings.Trim(strings.TrimPrefix(cell.Name(), strings.ToLower(name)), " ()[].")
	if slices.Contains([]string{"min", "minimum", "max", "maximum", "sum", "total", "count"}, qualifier) {
		r.warn(cell, "%s is read as if it were the average", header.Describe(columns[0]))
	}
	return valueColumn{name: name, index: columns[0]}, nil
}

func (r *measurementReader) readRows() error {
	for {
		row, err := r.rows.Next()
		switch {
		case err != nil:
			return err
		case row == nil && len(r.out) == 0:
			return errors.New("no measurements below the header")
		case row == nil:
			return nil
		case len(r.out) == maxMeasurements:
			return row[0].Problemf("more than %d measurements; use a shorter period or a longer interval", maxMeasurements)
		}
		if err := r.add(row); err != nil {
			return err
		}
	}
}

func (r *measurementReader) add(row table.Row) error {
	if width := len(r.rows.Header); len(row.Trimmed()) > width {
		return row[width].Problemf("%d columns, but the header has %d; put quotes around numbers and dates that contain %q", len(row), width, r.rows.Separator)
	}
	if err := r.times.add(row); err != nil {
		return err
	}
	m := Measurement{Values: map[string]float64{}}
	n, known, err := r.number(row, &r.units)
	if err != nil {
		return err
	}
	if known && (n != math.Trunc(n) || n < 1 || n > MaxUnits) {
		return row[r.units.index].Invalid(fmt.Sprintf("a whole number of units between 1 and %d", MaxUnits))
	}
	m.Units = int(n)
	for i := range r.measures {
		v, known, err := r.number(row, &r.measures[i])
		if err != nil {
			return err
		}
		if known {
			m.Values[r.measures[i].name] = v
		}
	}
	r.out = append(r.out, m)
	return nil
}

// number reads a cell of a column. known is false if it is empty or an error value.
func (r *measurementReader) number(row table.Row, c *valueColumn) (v float64, known bool, err error) {
	cell := row.At(c.index)
	if cell.IsError() {
		if c.errors++; c.errors == 1 {
			c.firstError = cell
		}
		return 0, false, nil
	}
	text := strings.TrimSpace(strings.TrimSuffix(cell.Text, "%"))
	if slices.Contains([]string{"", "-", "--", "null", "nan", "n/a", "na"}, strings.ToLower(text)) {
		return 0, false, nil
	}
	n, ok := table.ParseNumber(text)
	switch {
	case !ok:
		return 0, false, cell.Invalid("a number such as 71.5")
	case n.Mark == 0:
	case r.mark != 0 && n.Mark != r.mark:
		return 0, false, cell.Problemf("%q: earlier rows use %q as the decimal mark; use one decimal mark and no thousands separators", text, string(r.mark))
	case !n.Ambiguous:
		r.mark, r.confirmed = n.Mark, true
	case r.ambiguous == nil:
		r.mark, r.ambiguous = n.Mark, &cell
	}
	c.values++
	return n.Value, true, nil
}

// checkValues runs the checks that need all rows to have been read.
func (r *measurementReader) checkValues() error {
	// A number such as 1,234 may have a decimal or a thousands separator. Spreadsheets separate
	// cells with semicolons in locales that use a decimal comma. Unless another number has resolved
	// the ambiguity, accept a decimal comma only in a table with semicolons, and a decimal point
	// only in a table without them.
	if r.ambiguous != nil && !r.confirmed && (r.mark == ',') != (r.rows.Separator == ';') {
		return r.ambiguous.Problemf("%q is ambiguous because it may contain a thousands separator; save the table without thousands separators, and with fewer than three decimals",
			r.ambiguous.Text)
	}
	measured := slices.ContainsFunc(r.measures, func(c valueColumn) bool { return c.values > 0 })
	for _, c := range append(slices.Clip(r.measures), r.units) {
		if c.index < 0 {
			continue
		}
		name, cause := r.rows.Header[c.index], ""
		if c.errors > 0 {
			cause = ": " + c.firstError.ErrorCause()
		}
		switch {
		case !measured && c.index != r.units.index:
			return name.Problemf("column %q has no values%s", name.Text, cause)
		case c.values == 0:
			r.warn(name, "column %q has no values%s", name.Text, cause)
		case c.errors > 0:
			r.warn(c.firstError, "%s; treating %d of the %d cells of column %q as missing", c.firstError.ErrorCause(), c.errors, len(r.out), name.Text)
		case c.index == r.units.index && c.values < len(r.out):
			r.warn(name, "column %q is empty in %d of %d rows, where the initial number of units is assumed", name.Text, len(r.out)-c.values, len(r.out))
		}
	}
	return nil
}
