package drill

import (
	"cmp"
	"math"
	"slices"
)

// Quantile is a quantile as far as buckets show it: it is above Low and, unless
// Open, at most High. N is the number of values; with none it is unknown.
type Quantile struct {
	N    uint64  `json:"n"`
	Low  float64 `json:"low"`
	High float64 `json:"high"`
	Open bool    `json:"open,omitempty"` // it is above all bounds
}

// pile is the number of values in one bucket.
type pile struct {
	low, high float64
	n         uint64
}

// piles are buckets of any number of histograms.
type piles []pile

// add appends the buckets of a histogram that are not empty.
func (p piles) add(bounds []float64, counts []uint64) piles {
	low := 0.0
	for i, n := range counts {
		high := math.Inf(1)
		if i < len(bounds) {
			high = bounds[i]
		}
		if n > 0 {
			p = append(p, pile{low, high, n})
		}
		low = high
	}
	return p
}

func (p piles) total() uint64 {
	var n uint64
	for _, b := range p {
		n += b.n
	}
	return n
}

// quantile bounds the value of rank ⌈q·N⌉: histograms of different nodes may
// have different bounds.
func (p piles) quantile(q float64) Quantile {
	out := Quantile{N: p.total()}
	if out.N == 0 {
		return out
	}
	rank := max(1, min(out.N, uint64(math.Ceil(q*float64(out.N)))))
	out.Low = p.ranked(rank, func(b pile) float64 { return b.low })
	out.High = p.ranked(rank, func(b pile) float64 { return b.high })
	if math.IsInf(out.High, 1) {
		out.High, out.Open = 0, true
	}
	return out
}

// ranked returns the value of a rank if every value were at its bucket's edge.
func (p piles) ranked(rank uint64, edge func(pile) float64) float64 {
	sorted := slices.SortedFunc(slices.Values(p), func(a, b pile) int { return cmp.Compare(edge(a), edge(b)) })
	for _, b := range sorted {
		if b.n >= rank {
			return edge(b)
		}
		rank -= b.n
	}
	return math.Inf(1)
}

// Limits of a histogram.
const (
	maxSource  = 1024 // buckets of a histogram that is read
	MaxBuckets = 128  // buckets of a stored one
)

// Bounds of stored histograms: four buckets for each power of two, from a
// millisecond on. A log of hours has thousands of them.
const (
	finest   = 1e-3 // s
	coarsest = 1.18 // between bounds; a bit less than the fourth root of two
)

// usable reports whether a histogram is consistent.
func (h Histogram) usable() bool {
	return len(h.Counts) == len(h.Bounds)+1 && risingBounds(h.Bounds, maxSource)
}

// coarse returns a histogram with some of h's bounds; its counts are exact. One
// that is small enough is returned as it is.
func (h Histogram) coarse() Histogram {
	if len(h.Counts) <= MaxBuckets {
		return h
	}
	var out Histogram
	var n uint64
	last := 0.0
	for i, b := range h.Bounds {
		n += h.Counts[i]
		if b >= finest && b >= last*coarsest && len(out.Bounds) < MaxBuckets-1 {
			out.Bounds, out.Counts = append(out.Bounds, b), append(out.Counts, n)
			last, n = b, 0
		}
	}
	out.Counts = append(out.Counts, n+h.Counts[len(h.Bounds)])
	return out
}

// risingBounds reports whether bounds are finite, not negative, rising and of
// fewer buckets than limit.
func risingBounds(bounds []float64, limit int) bool {
	if len(bounds) >= limit {
		return false
	}
	last := math.Inf(-1)
	for _, b := range bounds {
		if !(b > last) || b < 0 || math.IsInf(b, 1) {
			return false
		}
		last = b
	}
	return true
}

// minus returns a minus b, by bucket; a missing bucket is zero.
func minus(a, b []uint64) []uint64 {
	out := slices.Clone(a)
	for i := range min(len(out), len(b)) {
		out[i] -= b[i]
	}
	return out
}

// trim cuts empty buckets off the end.
func trim(counts []uint64) []uint64 {
	n := len(counts)
	for n > 0 && counts[n-1] == 0 {
		n--
	}
	return counts[:n]
}

func total(counts []uint64) uint64 {
	var n uint64
	for _, c := range counts {
		n += c
	}
	return n
}
