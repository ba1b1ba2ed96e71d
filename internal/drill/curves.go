package drill

import (
	"maps"
	"slices"
	"time"

	"meridian/routing"
)

// maxPoints is the maximum number of points in a curve.
const maxPoints = 240

// Curves holds one time series of counts per location, on a shared time axis.
type Curves struct {
	// Step is the length of the time interval that each point covers.
	Step time.Duration `json:"step"`
	// At holds the end of each interval, relative to the start of the drill.
	At []time.Duration `json:"at"`
	// Totals holds the sum over all locations for each interval.
	Totals []uint64 `json:"totals"`
	// Locations lists the locations that have a time series, sorted by name.
	Locations []routing.LocationName `json:"locations"`
	// Counts[i][j] is the count of Locations[i] in the interval that ends at At[j].
	Counts [][]uint64 `json:"counts"`
	How    string     `json:"how"`
}

// Share returns a location's fraction of the total count in one time interval. The arguments are
// indexes into c.Locations and c.At. ok is false if the total is zero.
func (c Curves) Share(location, step int) (share float64, ok bool) {
	return Part{N: c.Counts[location][step], Of: c.Totals[step]}.Share()
}

// counter extracts per-location counts from a sample.
type counter func(l NodeLog, s Sample) map[routing.LocationName]uint64

func answered(_ NodeLog, s Sample) map[routing.LocationName]uint64 { return s.Answers }

func arrived(l NodeLog, s Sample) map[routing.LocationName]uint64 {
	return map[routing.LocationName]uint64{l.Location: s.Arrivals}
}

func failed(l NodeLog, s Sample) map[routing.LocationName]uint64 {
	return map[routing.LocationName]uint64{l.Location: s.Errors + s.Refused}
}

// curves builds a time series for each location by summing the given counter over all nodes. The
// intervals are aligned with decided, the start of the drill. how describes the measurement method
// for the report. Locations whose counts are all zero are omitted.
func (t *Timeline) curves(decided Moment, of counter, how string) Curves {
	if !decided.Known {
		return Curves{How: "no node recorded the drill"}
	}
	origin := decided.At
	from, to := t.extent(origin)
	c := Curves{How: how, Step: RoundStep(to.Since(from), maxPoints)}
	step := Stamp(c.Step.Milliseconds())
	edge := origin - (max(0, origin-from)+step-1)/step*step
	rows := map[routing.LocationName][]uint64{}
	c.Totals = make([]uint64, (to-edge+step-1)/step)
	for i := range c.Totals {
		for name, n := range t.sumBetween(edge, edge+step, of) {
			if rows[name] == nil {
				rows[name] = make([]uint64, len(c.Totals))
			}
			rows[name][i] = n
			c.Totals[i] += n
		}
		edge += step
		c.At = append(c.At, edge.Since(origin))
	}
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		if total(rows[name]) > 0 {
			c.Locations, c.Counts = append(c.Locations, name), append(c.Counts, rows[name])
		}
	}
	return c
}

// sumBetween sums the counts of all nodes in (from, to].
func (t *Timeline) sumBetween(from, to Stamp, of counter) map[routing.LocationName]uint64 {
	out := map[routing.LocationName]uint64{}
	for _, l := range t.Nodes {
		before := of(l, l.at(from))
		for name, n := range of(l, l.at(to)) {
			out[name] += n - before[name]
		}
	}
	return out
}

// extent returns the time range of all samples, extended to include origin.
func (t *Timeline) extent(origin Stamp) (from, to Stamp) {
	from, to = origin, origin
	for _, l := range t.Nodes {
		if n := len(l.Samples); n > 0 {
			from, to = min(from, l.Samples[0].At), max(to, l.Samples[n-1].At)
		}
	}
	return from, to
}

// RoundStep returns a round interval, such as 5 s or 1 min, that divides d into at most the given
// number of points.
func RoundStep(d time.Duration, points int) time.Duration {
	for _, s := range []int{1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600} {
		if step := time.Duration(s) * time.Second; d/step < time.Duration(points-1) {
			return step
		}
	}
	return (d/time.Duration(points) + time.Hour).Truncate(time.Hour)
}

func sum(m map[routing.LocationName]uint64) uint64 {
	var n uint64
	for _, v := range m {
		n += v
	}
	return n
}

// Shares are a location's shares of all answers and requests before, during and
// after the drill.
type Shares struct {
	Location routing.LocationName `json:"location"`
	Answers  [3]Part              `json:"answers"`
	Arrivals [3]Part              `json:"arrivals"`
}

// Part is a fraction with numerator N and denominator Of.
type Part struct {
	N  uint64 `json:"n"`
	Of uint64 `json:"of"`
}

// Share returns N/Of. ok is false if Of is 0.
func (p Part) Share() (share float64, ok bool) {
	if p.Of == 0 {
		return 0, false
	}
	return float64(p.N) / float64(p.Of), true
}

// phase returns the node's counts before (n = 0), during (1) or after (2) the drill.
func (l NodeLog) phase(n int, s span) Sample {
	edges := [4]Stamp{l.start(), s.from, s.to, max(s.to, l.end())}
	return l.between(edges[n], max(edges[n], edges[n+1]))
}

func (t *Timeline) shares(spans []span) []Shares {
	rows := map[routing.LocationName]*Shares{}
	row := func(name routing.LocationName) *Shares {
		if rows[name] == nil {
			rows[name] = &Shares{Location: name}
		}
		return rows[name]
	}
	var answers, arrivals [3]uint64
	for i, l := range t.Nodes {
		for n := range answers {
			if !spans[i].known {
				continue
			}
			d := l.phase(n, spans[i])
			row(l.Location).Arrivals[n].N += d.Arrivals
			arrivals[n] += d.Arrivals
			for name, v := range d.Answers {
				row(name).Answers[n].N += v
				answers[n] += v
			}
		}
	}
	var out []Shares
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		for n := range answers {
			rows[name].Answers[n].Of, rows[name].Arrivals[n].Of = answers[n], arrivals[n]
		}
		out = append(out, *rows[name])
	}
	return out
}
