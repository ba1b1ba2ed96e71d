package load

import (
	"maps"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/internal/autoscale"
)

// series holds the cells of one metric of a location. Its exported fields are sent to
// nodes that have just started.
type series struct {
	Since time.Time                // grains from this time on are complete
	Open  time.Time                // start of the grain in progress
	Units map[cluster.NodeID]tally // the tally of each unit in the grain in progress
	Cells []autoscale.Cell         // the completed grains, oldest first

	grain   time.Duration
	window  time.Duration // how much history is retained
	fetched bool          // whether the history of older nodes has been merged
}

// tally accumulates the measurements of one unit in one grain. Its value is their mean,
// or their sum if the weight is zero.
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

// setWindow sets how much history is retained. When the window grows, Since is moved
// forward, because the older cells have already been dropped.
func (s *series) setWindow(window time.Duration) {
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

// advance closes the grain in progress if now is in a different grain.
func (s *series) advance(now time.Time) {
	open := now.UTC().Truncate(s.grain)
	if open.Equal(s.Open) {
		return
	}
	if len(s.Units) > 0 && !s.Open.Before(s.Since) {
		var values []float64
		for _, t := range s.Units {
			values = append(values, t.value())
		}
		s.Cells = append(s.Cells, cellOf(s.Open, values))
	}
	s.Open = open
	if next := open.Add(s.grain); s.Since.After(next) { // the clock was set back
		s.Since = next
	}
	clear(s.Units)
	s.trim()
}

// trim drops cells that are older than the window, and cells that are in the future
// because the clock was set back.
func (s *series) trim() {
	s.Cells = slices.DeleteFunc(s.Cells, func(c autoscale.Cell) bool {
		return c.Start.Before(s.Open.Add(-s.window)) || !c.Start.Before(s.Open)
	})
}

// cellOf builds a cell from values, which must not be empty.
func cellOf(start time.Time, values []float64) autoscale.Cell {
	c := autoscale.Cell{Start: start, Min: slices.Min(values), Max: slices.Max(values), Count: len(values)}
	for _, v := range values {
		c.Sum += v
	}
	return c
}

// clone returns a deep copy of s.
func (s *series) clone() *series {
	out := *s
	out.Cells, out.Units = slices.Clone(s.Cells), maps.Clone(s.Units)
	return &out
}

// adopt replaces the history of s with the longer one of another node, whose clock is
// behind ours by the given duration. It returns false if the caller should try again,
// because one of the two nodes has already started the next grain.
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
