package incident

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/routing"
)

// record is the stored format of both streams. Each record is self-contained.
type record struct {
	Location routing.LocationName `json:"location"`
	Gateway  bool                 `json:"gateway,omitempty"`
	TTL      uint32               `json:"ttl,omitempty"`     // the longest of any service
	Resumed  bool                 `json:"resumed,omitempty"` // the node was stopped or suspended until now

	Total    *table `json:"total,omitempty"`
	Latency  *table `json:"latency,omitempty"`
	Profiles *table `json:"profiles,omitempty"` // requests and DNS answers
	Failures *table `json:"failures,omitempty"` // separate, because few profiles have any, so the interval can be short
}

// The indexes of record.tables.
const (
	totalTable = iota
	latencyTable
	profileTable
	failureTable
	tableCount
)

func (r *record) tables() [tableCount]**table {
	return [...]**table{&r.Total, &r.Latency, &r.Profiles, &r.Failures}
}

// table holds the counts of an interval that ends at the time of its record. It is stored as text,
// which is several times faster to read than JSON objects.
type table struct {
	Millis  uint32 `json:"ms,omitempty"`      // the length of the interval
	Idle    uint32 `json:"idle,omitempty"`    // milliseconds before the interval in which nothing was counted
	Columns string `json:"columns,omitempty"` // "@westus2 requests"
	Rows    string `json:"rows,omitempty"`    // "pay 3 120;shop 0 7"; the row of the whole node has no name
}

// The names of columns. Those of the latency table are upper bounds in milliseconds.
const (
	started       = "started"  // client requests that have arrived
	requests      = "requests" // client requests that have ended
	failed        = "failed"   // includes abandoned
	abandoned     = "abandoned"
	answersPrefix = "@" // followed by a location
)

const maxColumns = 300

// key identifies a count in a table.
type key struct{ row, column string }

// counts holds the values of each table.
type counts [tableCount]map[key]uint64

func (c *counts) add(table int, row, column string, n uint64) {
	if n == 0 {
		return
	}
	if c[table] == nil {
		c[table] = map[key]uint64{}
	}
	c[table][key{row, column}] += n
}

func newTable(values map[key]uint64, idle, length time.Duration) *table {
	rows, columns := map[string]bool{}, map[string]bool{}
	for k := range values {
		rows[k.row], columns[k.column] = true, true
	}
	names := slices.Sorted(maps.Keys(columns))
	var text []byte
	for i, row := range slices.Sorted(maps.Keys(rows)) {
		if i > 0 {
			text = append(text, ';')
		}
		text = append(text, row...)
		for _, column := range names {
			text = strconv.AppendUint(append(text, ' '), values[key{row, column}], 10)
		}
	}
	return &table{Millis: uint32(length.Milliseconds()), Idle: uint32(idle.Milliseconds()), Columns: strings.Join(names, " "), Rows: string(text)}
}

// parseRow fills values from the numbers of a row, and reports whether they are valid.
func parseRow(text string, values []float64) bool {
	const maxValue = 1 << 40
	column, n := 0, 0
	for i := 0; i <= len(text); i++ {
		switch {
		case column == len(values), n > maxValue:
			return false
		case i == len(text) || text[i] == ' ':
			values[column] = float64(n)
			column, n = column+1, 0
		case text[i] < '0' || text[i] > '9':
			return false
		default:
			n = 10*n + int(text[i]-'0')
		}
	}
	return column == len(values)
}
