package drill

import (
	"cmp"
	"math"
	"slices"
)

// Quantile is a quantile estimated from histogram buckets. The true value is in (Low, High], or
// anywhere above Low if Open is set. N is the number of observations. If N is 0, the quantile is
// unknown.
type Quantile struct {
	N    uint64  `json:"n"`
	Low  float64 `json:"low"`
	High float64 `json:"high"`
	Open bool    `json:"open,omitempty"`
}

// bucket counts the values in (low, high].
type bucket struct {
	low, high float64
	n         uint64
}

// buckets combines the buckets of several histograms. They may overlap.
type buckets []bucket

// add appends the non-empty buckets of a histogram.
func (p buckets) add(bounds []float64, counts []uint64) buckets {
	low := 0.0
	for i, n := range counts {
		high := math.Inf(1)
		if i < len(bounds) {
			high = bounds[i]
		}
		if n > 0 {
			p = append(p, bucket{low, high, n})
		}
		low = high
	}
	return p
}

func (p buckets) total() uint64 {
	var n uint64
	for _, b := range p {
		n += b.n
	}
	return n
}

// quantile returns a range that contains the q-quantile. Each end of the range is computed
// separately, because the buckets of different nodes may overlap.
func (p buckets) quantile(q float64) Quantile {
	out := Quantile{N: p.total()}
	if out.N == 0 {
		return out
	}
	rank := max(1, min(out.N, uint64(math.Ceil(q*float64(out.N)))))
	out.Low = p.valueAtRank(rank, func(b bucket) float64 { return b.low })
	out.High = p.valueAtRank(rank, func(b bucket) float64 { return b.high })
	if math.IsInf(out.High, 1) {
		out.High, out.Open = 0, true
	}
	return out
}

// valueAtRank returns the value with the given rank, where rank 1 is the smallest. A histogram does
// not store exact values, so each value is approximated by the lower or upper bound of its bucket,
// as selected by edge.
func (p buckets) valueAtRank(rank uint64, edge func(bucket) float64) float64 {
	sorted := slices.SortedFunc(slices.Values(p), func(a, b bucket) int { return cmp.Compare(edge(a), edge(b)) })
	for _, b := range sorted {
		if b.n >= rank {
			return edge(b)
		}
		rank -= b.n
	}
	return math.Inf(1)
}

// MaxBuckets is the maximum number of buckets in a stored histogram.
const MaxBuckets = 128

// risingBounds reports whether the bounds of a histogram are few enough, non-negative and ascending.
func risingBounds(bounds []float64) bool {
	return len(bounds) < MaxBuckets && rising(bounds, func(next, before float64) bool { return next >= before })
}

// combineBuckets is like Sample.combine for two histograms. It omits the empty buckets at the end.
func combineBuckets(a, b []uint64, f func(a, b uint64) uint64) []uint64 {
	out, other := make([]uint64, max(len(a), len(b))), make([]uint64, max(len(a), len(b)))
	copy(out, a)
	copy(other, b)
	used := 0
	for i := range out {
		if out[i] = f(out[i], other[i]); out[i] > 0 {
			used = i + 1
		}
	}
	return out[:used]
}

func total(counts []uint64) uint64 {
	var n uint64
	for _, c := range counts {
		n += c
	}
	return n
}
