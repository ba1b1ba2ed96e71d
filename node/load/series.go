package load

import (
	"maps"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/autoscale"
)

// series has the cells of one metric of a location. A node that has just started
// takes it over from another one as it is.
type series struct {
	Since time.Time                // grains from here on are complete
	Open  time.Time                // start of the grain in progress
	Units map[cluster.NodeID]tally // of that grain
	Cells []autoscale.Cell         // of earlier ones, oldest first

	grain   time.Duration
	window  time.Duration // how much of the past is kept
	fetched bool          // other nodes have no more of it
}

// tally is what was measured of a unit in a grain. Its value is the mean, or the
// sum if there is no weight.
type tally struct{ Sum, Weight float64 }

func (t tally) value() float64 {
	if t.Weight > 0 {
		return t.Sum / t.Weight
	}
	return t.Sum
}

func newSeries(grain time.Duration, now time.Time) *series {
	open := now.UTC().Truncate(grain)
	return &series{Since: open.Add(grain), Open: open, Units: map[cluster.NodeID]tally{}, grain: grain}
}

// keep sets how much of the past is kept. A longer window has no more cells than
// the shorter one had.
func (s *series) keep(window time.Duration) {
	if begin := s.Open.Add(-s.window); window > s.window && begin.After(s.Since) {
		s.Since = begin
	}
	s.window = window
	s.trim()
}

func (s *series) add(id cluster.NodeID, amount, weight float64) {
	t := s.Units[id]
	s.Units[id] = tally{t.Sum + amount, t.Weight + weight}
}

// turn ends the grain in progress if now is in another one.
func (s *series) turn(now time.Time) {
	open := now.UTC().Truncate(s.grain)
	if open.Equal(s.Open) {
		return
	}
	if len(s.Units) > 0 && !s.Open.Before(s.Since) {
		s.Cells = append(s.Cells, merge(s.Open, s.Units))
	}
	s.Open = open
	if next := open.Add(s.grain); s.Since.After(next) { // the clock was set back
		s.Since = next
	}
	clear(s.Units)
	s.trim()
}

// trim drops cells that have left the window, and those of the future, after
// the clock was set back.
func (s *series) trim() {
	s.Cells = slices.DeleteFunc(s.Cells, func(c autoscale.Cell) bool {
		return c.Start.Before(s.Open.Add(-s.window)) || !c.Start.Before(s.Open)
	})
}

// merge makes one cell of the values of all units.
func merge(start time.Time, units map[cluster.NodeID]tally) autoscale.Cell {
	var values []float64
	for _, t := range units {
		values = append(values, t.value())
	}
	return cellOf(start, values)
}

// cellOf makes a cell of at least one value.
func cellOf(start time.Time, values []float64) autoscale.Cell {
	c := autoscale.Cell{Start: start, Min: slices.Min(values), Max: slices.Max(values), Count: len(values)}
	for _, v := range values {
		c.Sum += v
	}
	return c
}

// clone returns a copy that does not change with s.
func (s *series) clone() *series {
	out := *s
	out.Cells, out.Units = slices.Clone(s.Cells), maps.Clone(s.Units)
	return &out
}

// adopt continues the series of a node that has kept it for longer and whose
// clock is behind by a difference. It reports whether there is nothing more to
// get: at the end of a grain one of both may have begun the next already.
func (s *series) adopt(older *series, behind time.Duration) (done bool) {
	here := func(t time.Time) time.Time { return t.Add(behind).UTC().Round(s.grain) }
	switch {
	case !here(older.Since).Before(s.Since):
		return true
	case !here(older.Open).Equal(s.Open):
		return false
	}
	s.Since, s.Cells = here(older.Since), older.Cells
	for i := range s.Cells {
		s.Cells[i].Start = here(s.Cells[i].Start)
	}
	s.trim()
	clear(s.Units)
	maps.Copy(s.Units, older.Units)
	return true
}
