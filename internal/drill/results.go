package drill

import (
	"math"
	"slices"
	"sort"
	"time"

	"meridian/routing"
)

// The columns of a resultRow. They are stored by position, so new ones must be added at the end.
const (
	colTime     = iota
	colAnswers  // DNS answers
	colArrivals // requests that clients sent to this gateway
	colServed   // successes of backends outside the drilled location
	colLocal    // successes of the drilled location's backends
	colCached   // successes that needed no backend
	colFailed   // server errors
	colRejected // success.Counts.Rejected and Doubtful
	colDoubtful
	colRedirects      // temporary redirects of backends outside the drilled location, which are also doubtful
	colLocalRedirects // those of the drilled location's backends
	storedColumns
)

// These limit the rows of one service, and of all services in a log.
const maxServiceRows, maxRows = 900, 50_000

// resultRow holds a node's cumulative counts for one service.
type resultRow [storedColumns]uint64

func rowOf(c *Counts, drilled routing.LocationName) resultRow {
	row := resultRow{colAnswers: sum(c.Answers), colArrivals: c.Arrivals}
	for at, n := range c.Results {
		switch at {
		case drilled:
			row[colLocal], row[colLocalRedirects] = n.Succeeded, c.Redirects[at]
		case "":
			row[colCached] += n.Succeeded
		default:
			row[colServed] += n.Succeeded
			row[colRedirects] += c.Redirects[at]
		}
		row[colFailed] += n.Failed
		row[colRejected] += n.Rejected + n.Doubtful
		row[colDoubtful] += n.Doubtful
	}
	return row
}

// BeginResults records the results of the drilled services before the drill, and at its start.
func (r *Recorder) BeginResults(
	s *Spec, before map[routing.ProfileName]*Baseline, services map[routing.ProfileName]Counts,
) {
	for name, c := range services {
		for i, k := range append(before[name].readings(), timedCounts{r.started, c}) {
			row := rowOf(&k.counts, s.Location)
			if i == 0 {
				r.lastRows[name] = row
			}
			r.addRow(s, name, k.at, row, len(services))
		}
	}
}

// SampleResults records the results of the drilled services. Call it once a second until the drill ends.
func (r *Recorder) SampleResults(s *Spec, now time.Time, services map[routing.ProfileName]Counts) {
	for name, c := range services {
		r.addRow(s, name, now, rowOf(&c, s.Location), len(services))
	}
}

func (r *Recorder) addRow(s *Spec, name routing.ProfileName, now time.Time, reading resultRow, services int) {
	if s.Context.DNSOnly || s.Profile != "" && s.Profile != name {
		return
	}
	if r.log.Results == nil {
		r.log.Results = map[routing.ProfileName][]resultRow{}
	}
	rows := r.log.Results[name]
	if len(rows) == 0 {
		since := r.stamp(now.Add(-sampleStep))
		if now.After(r.started) { // requests during the drill must not become its baseline
			since = max(since, r.origin)
		}
		rows = []resultRow{{colTime: uint64(since)}}
	}
	row := rows[len(rows)-1]
	for i, last := range r.lastRows[name] {
		row[i] += increase(last, reading[i])
	}
	row[colTime] = max(row[colTime], uint64(r.stamp(now)))
	if limit := max(12, min(maxServiceRows, maxRows/services)); len(rows) >= limit {
		rows = thinRows(slices.Clone(rows), limit*9/10)
	}
	r.log.Results[name], r.lastRows[name] = append(rows, row), reading
}

// thinRows removes the rows at which the rates change least, until n are left. It keeps the latest ones.
func thinRows(rows []resultRow, n int) []resultRow {
	for len(rows) > n {
		drop, least := 1, math.Inf(1)
		for i := 1; i < len(rows)-n/8; i++ {
			a, b, change := &rows[i-1], &rows[i+1], 0.0
			part := float64(rows[i][colTime]-a[colTime]) / float64(max(1, b[colTime]-a[colTime]))
			for c := range a {
				expected := part * float64(b[c]-a[c])
				miss := float64(rows[i][c]-a[c]) - expected
				change += miss * miss / (expected*(1-part) + 0.1) // chi-squared, limited for single requests
			}
			if change < least {
				drop, least = i, change
			}
		}
		rows = slices.Delete(rows, drop, drop+1)
	}
	return rows
}

// interpolateRows estimates the counts at an instant.
func interpolateRows(rows []resultRow, t Stamp) (out results) {
	if len(rows) == 0 {
		return out
	}
	next := sort.Search(len(rows), func(i int) bool { return Stamp(rows[i][colTime]) > t })
	a, b := &rows[max(0, next-1)], &rows[min(next, len(rows)-1)]
	part := float64(t-Stamp(a[colTime])) / float64(max(1, b[colTime]-a[colTime]))
	for i := range a {
		out[i] = float64(a[i]) + part*float64(b[i]-a[i])
	}
	return out
}
