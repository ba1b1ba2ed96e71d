package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"meridian/routing"
	"meridian/routing/geo/rtt"
)

// Size limits that keep an exported file usable as a latency table.
const (
	// maxExportClients limits the number of exported networks. When the file is used as a latency
	// table, each network counts as a distinct client position. With more than maxPoints positions,
	// the coordinates of all clients would be rounded more coarsely.
	maxExportClients = 20_000
	// maxExportBytes is below the 8 MiB limit for a service document and its files.
	maxExportBytes = 6 << 20
)

// ExportLatency writes the round-trip times in t in the CSV format that ParseLatency reads. It
// includes only the locations in places, and lists the busiest clients first. Unless all is set, it
// omits times that have too few samples for routing, and stops before the file becomes too large to
// be included in a service document.
//
// Times aggregated over an address block or a geographic area are never exported. Most blocks and
// areas cannot be expressed as a single network or geographic code. Also, a single average for a
// large country would send all its clients to one location.
//
// A latency table always prefers the lowest time, so using an export as geo.latency can move
// networks whose gain was too small for learned routing.
// Learned routing no longer applies to a network in that table, even if it has a time for only one location.
//
// Location IDs consist of letters and digits, so no cell needs quoting or can be mistaken for a
// spreadsheet formula.
func ExportLatency(t *rtt.Table, places routing.LocationNames, all bool) (csv []byte, omittedRows int) {
	csv = []byte(latencyColumns + ",samples,updated\n")
	clients, full := 0, false
	for _, e := range exportedEntries(t) {
		before, rows := len(csv), 0
		for _, m := range e.Times {
			switch {
			case places[string(m.Location)] != m.Location: // the location is no longer in the plan
			case !all && (full || m.Samples < rtt.ComparableSamples):
				omittedRows++
			default:
				// Write one decimal place, because some spreadsheets read 12.345 as 12345.
				csv = fmt.Appendf(csv, "%s,%s,%.1f,%d,%s\n", e.Scope.Client(), m.Location,
					max(m.Ms, 0.1), m.Samples, m.Updated.UTC().Format(time.RFC3339))
				rows++
			}
		}
		clients += min(rows, 1)
		if !all && (clients > maxExportClients || len(csv) > maxExportBytes) {
			csv, full, omittedRows = csv[:before], true, omittedRows+rows
		}
	}
	return csv, omittedRows
}

// exportedEntries returns one entry for each measured network or geographic code, the busiest
// first.
func exportedEntries(t *rtt.Table) []rtt.Entry {
	var entries []rtt.Entry
	position := map[rtt.Scope]int{}
	for e := range t.All() {
		if e.Kind != rtt.KindNetwork && e.Kind != rtt.KindResolver {
			continue
		}
		switch i, seen := position[e.Scope]; {
		case !seen:
			position[e.Scope] = len(entries)
			entries = append(entries, e)
		// If a network contains both clients and a DNS resolver, export the times of the clients
		// that use the resolver.
		case e.Kind == rtt.KindResolver:
			entries[i] = e
		}
	}
	slices.SortStableFunc(entries, func(a, b rtt.Entry) int { return cmp.Compare(b.Traffic, a.Traffic) })
	return entries
}
