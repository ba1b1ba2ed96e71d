package stats

import (
	"math/bits"
	"slices"
	"sync/atomic"
	"time"
)

// The bucket layout of a Histogram: one bucket per microsecond below 8 µs, then eight
// per power of two up to 2^38 µs (76 hours). The error of a quantile is at most 12.5
// %.
const (
	subBuckets = 8
	topBit     = 38
)

// Buckets is the number of buckets of a Histogram.
const Buckets = subBuckets * (topBit - 2)

// Histogram counts durations in fixed buckets, so that the histograms of
// several nodes can be added. Trailing empty buckets are omitted.
type Histogram struct {
	Buckets []uint64 `json:"buckets,omitempty"`
	Even    bool     `json:"even,omitempty"` // each bucket covers one second, and the last of EvenBuckets holds all longer durations
}

// EvenBuckets is the number of buckets of an Even histogram: one for each second of an
// hour, and one for longer durations.
const EvenBuckets = 3601

// BucketOf returns the index of the bucket that counts d.
func BucketOf(d time.Duration) int {
	us := uint64(max(0, d.Microseconds()))
	if us < subBuckets {
		return int(us)
	}
	bit := bits.Len64(us) - 1 // at least 3
	if bit >= topBit {
		return Buckets - 1
	}
	return subBuckets*(bit-2) + int(us>>(bit-3)&(subBuckets-1))
}

// BucketStart returns the smallest duration counted in bucket i.
func BucketStart(i int) time.Duration {
	if i < subBuckets {
		return time.Duration(i) * time.Microsecond
	}
	bit := i/subBuckets + 2
	return time.Duration(uint64(subBuckets+i%subBuckets)<<(bit-3)) * time.Microsecond
}

// Start returns the smallest duration counted in bucket i.
func (h Histogram) Start(i int) time.Duration {
	if h.Even {
		return time.Duration(i) * time.Second
	}
	return BucketStart(i)
}

// Count returns the number of recorded durations.
func (h Histogram) Count() uint64 {
	n := uint64(0)
	for _, c := range h.Buckets {
		n += c
	}
	return n
}

// Plus returns the sum of h and o, which must have the same bucket layout.
func (h Histogram) Plus(o Histogram) Histogram {
	sum := make([]uint64, max(len(h.Buckets), len(o.Buckets)))
	copy(sum, h.Buckets)
	for i, c := range o.Buckets {
		sum[i] += c
	}
	return Histogram{Buckets: sum, Even: h.Even || o.Even}
}

// Minus returns the difference between h and o, an earlier snapshot of the same
// histogram.
func (h Histogram) Minus(o Histogram) Histogram {
	rest := slices.Clone(h.Buckets)
	for i, c := range o.Buckets {
		rest[i] -= c
	}
	return Histogram{Buckets: rest, Even: h.Even}
}

// Quantile returns the q-quantile for q between 0 and 1, interpolated within its
// bucket. It returns 0 for an empty histogram.
func (h Histogram) Quantile(q float64) time.Duration {
	rank := q * float64(h.Count())
	seen := 0.0
	last := 0
	for i, c := range h.Buckets {
		if c == 0 {
			continue
		}
		if seen+float64(c) >= rank {
			start := h.Start(i)
			return start + time.Duration(max(0, rank-seen)/float64(c)*float64(h.Start(i+1)-start))
		}
		seen += float64(c)
		last = i + 1
	}
	return h.Start(last)
}

// atomicHistogram is a Histogram that is safe for concurrent updates. The zero value is
// ready to use.
type atomicHistogram struct {
	counts [Buckets]atomic.Uint64
	micros atomic.Uint64 // sum of all durations in microseconds
}

func (h *atomicHistogram) observe(d time.Duration) {
	h.counts[BucketOf(d)].Add(1)
	h.micros.Add(uint64(max(0, d.Microseconds())))
}

func (h *atomicHistogram) snapshot() Histogram { return Histogram{Buckets: loadCounts(h.counts[:])} }

// loadCounts returns the values of counts, without trailing zeros.
func loadCounts(counts []atomic.Uint64) []uint64 {
	all := make([]uint64, len(counts))
	n := 0
	for i := range counts {
		all[i] = counts[i].Load()
		if all[i] > 0 {
			n = i + 1
		}
	}
	return all[:n:n]
}
