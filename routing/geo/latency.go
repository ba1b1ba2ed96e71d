package geo

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"meridian/internal/text/textfile/table"
	"meridian/routing"
)

// Limits of a latency table file.
const (
	maxLatencyBytes  = 64 << 20
	maxLatencyRows   = 1_000_000
	maxLatencyMs     = 60_000
	maxLatencyErrors = 50 // parsing stops after this many errors
)

// LatencyTable holds measured round-trip times from clients to locations.
type LatencyTable struct {
	codes    map[routing.GeoCode]times
	networks map[netip.Prefix]times
	mentions []Mention
	warnings []*table.Problem
}

// Mention records where a location first appears in a latency table.
type Mention struct {
	Location routing.LocationName
	Text     string // the location as spelled in the file
	// Line and Column give the position in the file, counting from 1.
	Line, Column int
}

// times holds round-trip times in ms.
type times map[routing.LocationName]float64

// ParseLatency parses a latency table that was exported from a spreadsheet.
//
// Each row has the columns client, location and ms, separated by commas, semicolons or tabs. The
// client is a geographic code or a network. The location is an ID or a name, which is looked up in
// places. An optional header can reorder the columns and add others, and may have a title above it.
// Empty rows and # comments are skipped.
//
// If several rows match a client and a location, the longest prefix takes precedence, and then the
// most specific code. Up to 50 errors are reported, each with name:line:column.
func ParseLatency(name string, data []byte, places routing.LocationNames) (*LatencyTable, error) {
	t := &LatencyTable{codes: make(map[routing.GeoCode]times), networks: make(map[netip.Prefix]times)}
	p := latencyParser{name: name, places: places, isRow: isLatencyRow, maxMs: maxLatencyMs}
	err := p.parse(data, func(client table.Cell, location routing.LocationName, ms float64) {
		p.addRow(t, client, location, ms)
	})
	if err != nil {
		return nil, err
	}
	if len(p.mentions) == 0 {
		p.warn(table.Cell{Line: 1, Column: 1}, "the table has no rows, so latency is estimated from distance only")
	}
	t.mentions, t.warnings = p.mentions, p.warnings
	return t, nil
}

// Mentions returns the first occurrence of each location in the table, in file order.
func (t *LatencyTable) Mentions() []Mention { return t.mentions }

// Warnings lists ignored or ambiguous cells. These are not errors, because stored plans may contain
// such tables.
func (t *LatencyTable) Warnings() []*table.Problem { return t.warnings }

// latencyParser reads the rows of a latency table or of a file of samples.
type latencyParser struct {
	name   string
	places routing.LocationNames
	// isRow reports whether a row contains data, as opposed to a title above the table.
	isRow     func(table.Row) bool
	maxMs     float64
	knownOnly bool // if true, unknown locations are errors

	take     rowFunc
	rows     *table.Reader
	line     int    // line number of the current row
	count    int    // number of non-empty rows so far
	columns  [3]int // indexes of the client, location and ms columns
	seen     map[routing.LocationName]bool
	mentions []Mention
	warnings []*table.Problem
	errs     []error
}

// rowFunc handles one data row. The location and round-trip time are already parsed, but the
// function must parse the client cell itself.
type rowFunc func(client table.Cell, location routing.LocationName, ms float64)

// parse passes every row to take, and returns all errors that were reported.
func (p *latencyParser) parse(data []byte, take rowFunc) error {
	if len(data) > maxLatencyBytes {
		return fmt.Errorf("%s: the file has %d bytes, but may have at most %d", p.name, len(data), maxLatencyBytes)
	}
	p.take, p.rows, p.columns, p.seen = take, openLatency(data, p.isRow), [3]int{0, 1, 2}, map[routing.LocationName]bool{}
	p.findColumns()
	for p.next() {
		if p.count > maxLatencyRows {
			return fmt.Errorf("%s:%d: more than %d rows", p.name, p.line, maxLatencyRows)
		}
		if len(p.errs) >= maxLatencyErrors {
			p.errs = append(p.errs, fmt.Errorf("%s:%d: too many errors; the rest of the file was not read", p.name, p.line))
			break
		}
	}
	return errors.Join(p.errs...)
}

// errorAt reports an error at a cell.
func (p *latencyParser) errorAt(at table.Cell, format string, args ...any) {
	p.report(at.Problemf(format, args...))
}

func (p *latencyParser) report(problem *table.Problem) {
	p.line = problem.Line
	p.errs = append(p.errs, fmt.Errorf("%s:%d:%d: %s", p.name, problem.Line, problem.Column, problem.Message))
}

func (p *latencyParser) warn(at table.Cell, format string, args ...any) {
	if len(p.warnings) < maxLatencyErrors {
		p.warnings = append(p.warnings, at.Problemf(format, args...))
	}
}

// findColumns takes the positions of the columns from the header, if there is one.
func (p *latencyParser) findColumns() {
	header := p.rows.Header
	if header == nil {
		return
	}
	for i, name := range strings.Split(latencyColumns, ",") {
		columns, certain := header.Find(name)
		switch p.columns[i] = columns[0]; {
		case !certain && header[columns[0]].Name() != name:
			p.errorAt(header[columns[1]], "%q could be any of %s; keep only one, or name exactly one of them %[1]q", name, header.Describe(columns...))
		case len(columns) > 1:
			p.warn(header[columns[1]], "using %s and ignoring %s", header.Describe(columns[0]), header.Describe(columns[1:]...))
		}
	}
}

// next parses one row. It returns false at the end of the file.
func (p *latencyParser) next() bool {
	row, err := p.rows.Next()
	if problem, ok := errors.AsType[*table.Problem](err); ok {
		p.report(problem)
		return true
	}
	if row == nil {
		return false
	}
	p.count++
	p.line = row[0].Line
	switch foreign := slices.IndexFunc(row, func(c table.Cell) bool { return !utf8.ValidString(c.Raw) }); {
	case foreign >= 0:
		p.report(row[foreign].Invalid("text"))
	case row[0].IsError() && strings.HasPrefix(row[0].Raw, "#"): // a spreadsheet error such as #N/A could also be a comment, so only warn
		p.warn(row[0], "%s; ignoring the row", row[0].ErrorCause())
	case p.checkColumns(row):
		p.row(row[p.columns[0]], row[p.columns[1]], row[p.columns[2]])
	}
	return true
}

// checkColumns reports whether a row has the expected columns. If not, it records an error.
func (p *latencyParser) checkColumns(row table.Row) bool {
	header, start := p.rows.Header, row.At(-1)
	least, most := max(len(header.Trimmed()), 3), max(len(header), 3)
	for len(row) > most && (row[len(row)-1].Text == "" || row[len(row)-1].IsError()) {
		row = row[:len(row)-1]
	}
	switch first := header == nil && p.count == 1; {
	case first && latencyColumnsIn(row) > 0:
		var names []string
		for _, c := range row {
			names = append(names, c.Name())
		}
		p.errorAt(start, "columns %.400q: the header must have client, location and ms", strings.Join(names, ", "))
	case first && len(row.Trimmed()) == 1:
		p.errorAt(start, "%.80q: a title must be followed by a header with client, location and ms", row[0].Text)
	case len(row) < least || len(row) > most:
		p.errorAt(start, "%d columns: must be %d, separated by %q; the row is %s", len(row), least, p.rows.Separator, row)
	default:
		return true
	}
	return false
}

func (p *latencyParser) row(client, place, took table.Cell) {
	for _, c := range []table.Cell{client, place, took} {
		if c.IsError() {
			p.errorAt(c, "%s; correct the cell or delete the row", c.ErrorCause())
			return
		}
	}
	location := p.location(place)
	p.take(client, location, p.milliseconds(took))
}

// location reads the name of a location and records where it first occurs.
func (p *latencyParser) location(c table.Cell) routing.LocationName {
	name, named := p.places.Find(c.Raw)
	switch {
	case p.knownOnly && !named:
		p.unknownLocation(c)
	case name == "":
		p.errorAt(c, "location %.80q: must contain a letter or digit", c.Text)
	}
	if !p.seen[name] {
		p.seen[name] = true
		p.mentions = append(p.mentions, Mention{name, c.Raw, c.Line, c.Column})
	}
	return name
}

// addRow parses the client cell as a network or a geographic code, and stores the row's round-trip
// time in t.
func (p *latencyParser) addRow(t *LatencyTable, client table.Cell, location routing.LocationName, ms float64) {
	if strings.Contains(client.Text, "/") {
		p.addNetworkRow(t, client, location, ms)
		return
	}
	code, err := routing.ParseGeoCode(strings.ToUpper(client.Text))
	if err != nil {
		p.errorAt(client, "client: must be a network (198.51.100.0/24) or a geographic code: %v", err)
		return
	}
	if !addTime(t.codes, code, location, ms) {
		p.errorAt(client, "client %q already has a round-trip time to %s", client.Text, location)
	}
}

func (p *latencyParser) addNetworkRow(t *LatencyTable, client table.Cell, location routing.LocationName, ms float64) {
	prefix, err := netip.ParsePrefix(client.Text)
	if err == nil {
		err = checkPrefix(prefix)
	}
	switch {
	case err != nil:
		p.errorAt(client, "client %q: %v", client.Text, err)
	case !addTime(t.networks, prefix, location, ms):
		p.errorAt(client, "client %q already has a round-trip time to %s", client.Text, location)
	}
}

// addTime stores a round-trip time. It returns false if the client already had one for that
// location.
func addTime[K comparable](in map[K]times, client K, location routing.LocationName, ms float64) bool {
	to := in[client]
	if to == nil {
		to = make(times)
		in[client] = to
	}
	_, twice := to[location]
	to[location] = ms
	return !twice
}

// latencyColumns are the columns of a latency table in their usual order.
const latencyColumns = "client,location,ms"

// latencyColumnsIn counts how many of the required column names appear in a row.
func latencyColumnsIn(row table.Row) (n int) {
	for name := range strings.SplitSeq(latencyColumns, ",") {
		if columns, _ := row.Find(name); len(columns) > 0 {
			n++
		}
	}
	return n
}

func isLatencyHeader(row table.Row) bool { return latencyColumnsIn(row) == 3 }

// isLatencyRow reports whether a row looks like a measurement and not like a title.
func isLatencyRow(row table.Row) bool {
	_, err := routing.ParseGeoCode(strings.ToUpper(row[0].Text))
	_, timed := table.ParseNumber(row.At(2).Text)
	return timed && (err == nil || strings.Contains(row[0].Text, "/"))
}

// openLatency opens a table and finds its header. The header may be commented out, as in
// "# client,location,ms". A comment with more than three columns is accepted as the header only if
// the first data row has the same number of columns.
func openLatency(data []byte, isRow func(table.Row) bool) *table.Reader {
	options := table.Options{IsHeader: isLatencyHeader, IsData: isRow, Comments: true}
	rows := table.Open(data, options)
	if rows.Header != nil {
		return rows
	}
	const leading = 64 << 10 // only this many bytes are searched for the header
	marked := regexp.MustCompile(`(?i)#[ \t"]*(client|location|ms)[^\r\n#]*`)
	for _, at := range marked.FindAllIndex(data[:min(len(data), leading)], 4) {
		uncommented := bytes.Clone(data)
		uncommented[at[0]] = ' '
		r := table.Open(uncommented, options)
		first, _ := r.Next()
		if width := len(r.Header.Trimmed()); width == 3 || width > 3 && width == len(first.Trimmed()) {
			return table.Open(uncommented, options)
		}
	}
	return rows
}

// milliseconds parses a round-trip time, with a decimal point or comma.
func (p *latencyParser) milliseconds(c table.Cell) float64 {
	n, ok := table.ParseNumber(strings.TrimSpace(strings.TrimSuffix(c.Text, "ms")))
	switch {
	case !ok || n.Value <= 0 || n.Value > p.maxMs:
		p.errorAt(c, "round-trip time %.80q: must be a number of milliseconds, above 0 and at most %v", c.Text, p.maxMs)
	case n.Ambiguous && n.Mark == ',':
		p.errorAt(c, "round-trip time %.80q: a comma before three digits may separate thousands; use a decimal point, or remove the comma", c.Text)
	case n.Ambiguous && p.rows.Separator == ';':
		p.warn(c, "round-trip time %.80q is read as %v ms; if the point separates thousands, remove it", c.Text, n.Value)
	}
	return n.Value
}
