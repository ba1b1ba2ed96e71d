package geo

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"meridian/routing"
)

// Limits of a latency table file.
const (
	maxLatencyBytes  = 64 << 20
	maxLatencyRows   = 1_000_000
	maxLatencyMs     = 60_000
	maxLatencyErrors = 50 // reported at once
)

// LatencyTable holds measured round-trip times from clients to locations.
type LatencyTable struct {
	codes    map[routing.GeoCode]times
	networks map[netip.Prefix]times
	mentions []Mention
}

// Mention is the first cell of a latency table that names a certain location.
type Mention struct {
	Location     routing.LocationName
	Text         string // as written
	Line, Column int    // from 1
}

// times holds round-trip times in ms.
type times map[routing.LocationName]float64

// ParseLatency reads a latency table as spreadsheets save it: rows of client,
// location and ms between commas, semicolons or tabs, in which client is a
// geographic code or a network. A first row may name the columns, in any order
// and with others between them. Empty rows and everything after a # are
// skipped. If several rows apply to a client and a location, the longest prefix
// wins, then the most specific code. Every fault is reported as
// name:line:column, up to 50 of them. Locations are found in places, by id or
// name.
func ParseLatency(name string, data []byte, places routing.LocationNames) (*LatencyTable, error) {
	if len(data) > maxLatencyBytes {
		return nil, fmt.Errorf("%s: %d bytes: want at most %d", name, len(data), maxLatencyBytes)
	}
	p := latencyParser{name: name, places: places, rows: newLatencyRows(data), seen: map[routing.LocationName]bool{}, table: &LatencyTable{
		codes:    make(map[routing.GeoCode]times),
		networks: make(map[netip.Prefix]times),
	}}
	for p.next() {
		if p.count > maxLatencyRows {
			return nil, fmt.Errorf("%s:%d: more than %d rows", name, p.line, maxLatencyRows)
		}
		if len(p.errs) >= maxLatencyErrors {
			p.errs = append(p.errs, fmt.Errorf("%s:%d: too many faults, the rest is not read", name, p.line))
			break
		}
	}
	if len(p.errs) > 0 {
		return nil, errors.Join(p.errs...)
	}
	return p.table, nil
}

// Mentions lists the locations the table has times to, each once, in the order
// of the file.
func (t *LatencyTable) Mentions() []Mention { return t.mentions }

type latencyParser struct {
	name    string
	places  routing.LocationNames
	rows    *csv.Reader
	line    int      // of the present row
	count   int      // rows that are not empty
	columns []string // names in the first row; nil: client, location, ms
	seen    map[routing.LocationName]bool
	table   *LatencyTable
	errs    []error
}

// fault reports what is wrong at a column of the row, counted from 1.
func (p *latencyParser) fault(column int, format string, args ...any) {
	p.errs = append(p.errs, fmt.Errorf("%s:%d:%d: %s", p.name, p.line, column, fmt.Sprintf(format, args...)))
}

// cell is a cell of a row, trimmed, and the column it begins at, from 1.
type cell struct {
	text string
	at   int
}

// next reads a row; false at the end.
func (p *latencyParser) next() bool {
	row, err := p.rows.Read()
	if errors.Is(err, io.EOF) {
		return false
	}
	if broken, ok := errors.AsType[*csv.ParseError](err); ok {
		p.line = broken.Line
		p.fault(broken.Column, "%v", broken.Err)
		return true
	}
	cells := make([]cell, len(row))
	for i, text := range row {
		line, at := p.rows.FieldPos(i)
		trimmed := strings.TrimSpace(text)
		cells[i], p.line = cell{trimmed, at + strings.Index(text, trimmed)}, line
	}
	foreign := slices.IndexFunc(cells, func(c cell) bool { return !utf8.ValidString(c.text) })
	switch {
	case foreign >= 0:
		p.fault(cells[foreign].at, "not UTF-8: want the table saved as UTF-8, not in a code page such as Windows-1252")
	case slices.ContainsFunc(cells, func(c cell) bool { return c.text != "" }):
		p.count++
		p.row(cells)
	}
	return true
}

func (p *latencyParser) row(cells []cell) {
	if p.count == 1 && p.header(cells) {
		return
	}
	width := max(len(p.columns), 3)
	for len(cells) > width && cells[len(cells)-1].text == "" {
		cells = cells[:len(cells)-1]
	}
	if len(cells) != width {
		p.fault(1, "%d columns: want %d, %s", len(cells), width, cmp.Or(strings.Join(p.columns, ","), latencyColumns))
		return
	}
	client, place, took := cells[0], cells[1], cells[2]
	if p.columns != nil {
		client, place, took = cells[slices.Index(p.columns, "client")], cells[slices.Index(p.columns, "location")], cells[slices.Index(p.columns, "ms")]
	}
	location := p.location(place)
	ms, err := milliseconds(took.text)
	if err != nil {
		p.fault(took.at, "round-trip time %q: %v", took.text, err)
	}
	p.enter(client, location, ms)
}

// location reads the name of a location and records where it first occurs.
func (p *latencyParser) location(c cell) routing.LocationName {
	name, _ := p.places.Find(c.text)
	if name == "" {
		p.fault(c.at, "location %q: want a name with a letter or digit", c.text)
	}
	if !p.seen[name] {
		p.seen[name] = true
		p.table.mentions = append(p.table.mentions, Mention{name, c.text, p.line, c.at})
	}
	return name
}

// enter stores a time for its client.
func (p *latencyParser) enter(client cell, location routing.LocationName, ms float64) {
	if strings.Contains(client.text, "/") {
		p.enterNetwork(client, location, ms)
		return
	}
	code, err := routing.ParseGeoCode(strings.ToUpper(client.text))
	if err != nil {
		p.fault(client.at, "client: want a network (198.51.100.0/24) or a code: %v", err)
		return
	}
	if !enter(p.table.codes, code, location, ms) {
		p.fault(client.at, "client %q has a time to %s already", client.text, location)
	}
}

func (p *latencyParser) enterNetwork(client cell, location routing.LocationName, ms float64) {
	prefix, err := netip.ParsePrefix(client.text)
	if err == nil {
		err = checkPrefix(prefix)
	}
	switch {
	case err != nil:
		p.fault(client.at, "client %q: %v", client.text, err)
	case !enter(p.table.networks, prefix, location, ms):
		p.fault(client.at, "client %q has a time to %s already", client.text, location)
	}
}

// enter stores a time for a key; false if there is one already.
func enter[K comparable](in map[K]times, client K, location routing.LocationName, ms float64) bool {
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

// newLatencyRows returns the rows of a latency table without its comments.
func newLatencyRows(data []byte) *csv.Reader {
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if bytes.IndexByte(data, '\n') < 0 {
		data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	}
	plain := make([]byte, 0, len(data))
	separator := byte(0)
	for line := range bytes.Lines(data) {
		if separator == 0 {
			line = heading(line)
		}
		line = withoutComment(line)
		if content := bytes.TrimSpace(line); separator == 0 && len(content) > 0 {
			separator = separatorOf(content)
			if bytes.HasPrefix(content, []byte("sep=")) { // written by Excel
				line = []byte("\n")
			}
		}
		plain = append(plain, line...)
	}
	r := csv.NewReader(bytes.NewReader(plain))
	r.Comma = rune(max(separator, '\t'))
	r.FieldsPerRecord, r.ReuseRecord = -1, true
	r.TrimLeadingSpace = r.Comma != '\t'
	return r
}

// heading returns a line without its first # where that hides the names of the
// columns.
func heading(line []byte) []byte {
	rest, marked := bytes.CutPrefix(bytes.TrimSpace(line), []byte("#"))
	names := strings.FieldsFunc(strings.ToLower(string(rest)), func(r rune) bool { return strings.ContainsRune(",;\t \"", r) })
	slices.Sort(names)
	if marked && strings.Join(names, ",") == latencyColumns {
		return append([]byte(" "), append(rest, '\n')...)
	}
	return line
}

// withoutComment returns a line without what follows a # outside quotes.
func withoutComment(line []byte) []byte {
	quoted := false
	for i, c := range line {
		switch {
		case c == '"':
			quoted = !quoted
		case c == '#' && !quoted:
			return append(slices.Clip(line[:i]), '\n')
		}
	}
	return line
}

// separatorOf returns the separator of a line's cells: the most frequent of
// comma, semicolon and tab.
func separatorOf(line []byte) byte {
	best, most := byte(','), bytes.Count(line, []byte(","))
	for _, c := range []byte(";\t") {
		if n := bytes.Count(line, []byte{c}); n > most {
			best, most = c, n
		}
	}
	return best
}

// header reads the names of the columns; false if the row has none of them.
func (p *latencyParser) header(cells []cell) bool {
	names := make([]string, len(cells))
	for i, c := range cells {
		names[i] = strings.TrimLeft(strings.ToLower(c.text), "# ")
	}
	there := 0
	for want := range strings.SplitSeq(latencyColumns, ",") {
		if slices.Contains(names, want) {
			there++
		}
	}
	if there == 0 {
		return false
	}
	if there < 3 {
		p.fault(1, "columns %s: want client, location and ms among them", strings.Join(names, ", "))
		names = strings.Split(latencyColumns, ",")
	}
	p.columns = names
	return true
}

// milliseconds parses a round-trip time, also with a decimal comma.
func milliseconds(text string) (float64, error) {
	if whole, fraction, comma := strings.Cut(text, ","); comma {
		if len(fraction) == 3 {
			return 0, errors.New("a comma before three digits may mean thousands: want a decimal point, or none")
		}
		text = whole + "." + fraction
	}
	ms, err := strconv.ParseFloat(text, 64)
	if err != nil || !(ms > 0 && ms <= maxLatencyMs) {
		return 0, fmt.Errorf("want ms, above 0 and at most %d", maxLatencyMs)
	}
	return ms, nil
}
