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

// Limits of a histogram.
const (
	maxInputBuckets = 1024 // maximum number of buckets in an input histogram
	MaxBuckets      = 128  // maximum number of buckets in a stored histogram
)

// These constants define the coarser buckets to which large histograms are reduced. There are four
// buckets per power of two, starting at one millisecond. This saves space, because a long log
// stores thousands of histograms.
const (
	// minBound is the smallest bucket bound, in seconds.
	minBound = 1e-3
	// minBoundRatio is the smallest ratio of adjacent bounds. It is just under the fourth root of
	// two.
	minBoundRatio = 1.18
)

// usable reports whether h has valid bounds, and one count per bound plus an overflow bucket.
func (h Histogram) usable() bool {
	return len(h.Counts) == len(h.Bounds)+1 && risingBounds(h.Bounds, maxInputBuckets)
}

// coarse merges adjacent buckets so that at most MaxBuckets remain. The counts stay exact.
func (h Histogram) coarse() Histogram {
	if len(h.Counts) <= MaxBuckets {
		return h
	}
	var out Histogram
	var n uint64
	last := 0.0
	for i, b := range h.Bounds {
		n += h.Counts[i]
		if b >= minBound && b >= last*minBoundRatio && len(out.Bounds) < MaxBuckets-1 {
			out.Bounds, out.Counts = append(out.Bounds, b), append(out.Counts, n)
			last, n = b, 0
		}
	}
	out.Counts = append(out.Counts, n+h.Counts[len(h.Bounds)])
	return out
}

// risingBounds reports whether bounds are finite, non-negative and strictly ascending. It returns
// false if there are limit or more of them.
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

// trim removes trailing empty buckets.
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
