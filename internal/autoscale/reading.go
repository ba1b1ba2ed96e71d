package autoscale

import (
	"math"
	"time"
)

// Reading is what a rule saw.
type Reading struct {
	Value      float64
	Grains     int  // of the window that have samples
	Collecting bool // samples have been collected for less than the window: it says nothing yet
	Missing    bool // fewer than half of the grains have samples
	Partial    bool // the source reported that samples may be missing
	Fires      bool // the comparison holds
}

// read returns what a rule sees now.
func (r *Rule) read(in *Input) Reading {
	values := r.values(in.Samples[r.Series], in.Now)
	out := Reading{Grains: len(values), Partial: in.Partial[r.Series]}
	switch {
	case in.Now.Sub(in.since(r.Series)) < r.Window:
		out.Collecting = true
	case 2*len(values) < r.grains() || len(values) == 0:
		out.Missing = true
	default:
		out.Value = r.Aggregation.merge(values, r.grains())
		if r.PerUnit {
			out.Value /= float64(max(1, in.Units))
		}
		out.Fires = r.holds(out.Value)
	}
	return out
}

// since returns from when on samples of a series count.
func (in *Input) since(s Series) time.Time {
	if begun := in.Begun[s]; begun.After(in.Since) {
		return begun
	}
	return in.Since
}

// grains returns how many grains the window has.
func (r *Rule) grains() int { return max(1, int(r.Window/max(1, r.Series.Grain))) }

// values returns the value of each grain that ended in the window, the latest
// first.
func (r *Rule) values(cells []Cell, now time.Time) (out []float64) {
	latest := now.Add(-r.Series.Grain)
	for i := len(cells) - 1; i >= 0 && cells[i].Start.After(latest.Add(-r.Window)); i-- {
		v := cells[i].value(r.Statistic)
		if !cells[i].Start.After(latest) && !math.IsNaN(v) && !math.IsInf(v, 0) {
			out = append(out, v)
		}
	}
	return out
}

// value merges the units of a grain; it is not a number if none was measured.
func (c *Cell) value(statistic Merge) float64 {
	switch {
	case c.Count == 0:
		return math.NaN()
	case statistic == Minimum:
		return c.Min
	case statistic == Maximum:
		return c.Max
	case statistic == Total:
		return c.Sum
	case statistic == Count:
		return float64(c.Count)
	}
	return mean(c.Sum, c.Count, c.Min, c.Max)
}

// mean is between the least and the greatest value, also where the sum has been
// rounded: equal values are their own mean.
func mean(sum float64, count int, least, most float64) float64 {
	return min(max(sum/float64(count), least), most)
}

// merge merges the values of a window, the latest first. In a total, grains
// without a value count as the mean of the others.
func (m Merge) merge(values []float64, grains int) float64 {
	sum, least, most := 0.0, values[0], values[0]
	for _, v := range values {
		sum, least, most = sum+v, min(least, v), max(most, v)
	}
	average := mean(sum, len(values), least, most)
	switch m {
	case Minimum:
		return least
	case Maximum:
		return most
	case Total:
		return average * float64(grains)
	case Count:
		return float64(len(values))
	case Last:
		return values[0]
	}
	return average
}

// holds compares a value to the threshold.
func (r *Rule) holds(value float64) bool {
	switch r.Operator {
	case GreaterThan:
		return value > r.Threshold
	case GreaterThanOrEqual:
		return value >= r.Threshold
	case LessThan:
		return value < r.Threshold
	case LessThanOrEqual:
		return value <= r.Threshold
	case Equals:
		return value == r.Threshold
	}
	return value != r.Threshold
}

// projected returns what a value becomes if the same load is served by another
// number of units. A total of the location stays the same.
func (r *Rule) projected(value float64, from, to int) float64 {
	if !r.PerUnit && (r.Statistic == Total || r.Statistic == Count) {
		return value
	}
	return value * float64(from) / float64(to)
}
