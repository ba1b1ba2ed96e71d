//go:build linux

package rig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"os"
	"slices"
	"time"
)

// Rounds calls run for every trial of every server once per round: the servers
// of a trial one after the other, with a different one first in each round.
func Rounds[T, S any](ctx context.Context, rounds int, trials []T, servers []S, run func(round int, t T, s S) error) error {
	for round := range rounds {
		for _, t := range trials {
			for i := range servers {
				if ctx.Err() != nil {
					return errors.New("interrupted")
				}
				if err := run(round, t, servers[(i+round)%len(servers)]); err != nil {
					return err
				}
			}
		}
		fmt.Fprintf(os.Stderr, "round %d of %d done, load %s\n", round+1, rounds, loadAverage())
	}
	return nil
}

// Spread is the minimum, median and maximum of some values.
type Spread[T cmp.Ordered] struct{ Least, Middle, Most T }

// SpreadOf returns the Spread of one value over all samples; without samples it
// is zero.
func SpreadOf[S any, T cmp.Ordered](samples []S, value func(S) T) Spread[T] {
	if len(samples) == 0 {
		return Spread[T]{}
	}
	v := make([]T, 0, len(samples))
	for _, s := range samples {
		v = append(v, value(s))
	}
	slices.Sort(v)
	return Spread[T]{v[0], v[len(v)/2], v[len(v)-1]}
}

// Ratio formats a divided by b, "-" if either is zero.
func Ratio[N ~int64](a, b N) string {
	if a <= 0 || b <= 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", float64(a)/float64(b))
}

// Histogram counts durations in buckets of one sixteenth of a power of two of
// nanoseconds: a quantile is accurate to 6 %.
type Histogram struct {
	counts [64 * 16]uint64
	total  uint64
}

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) {
	h.counts[bucket(uint64(max(d, 1)))]++
	h.total++
}

// Total returns the number of durations.
func (h *Histogram) Total() uint64 { return h.total }

func bucket(ns uint64) int {
	if ns < 16 {
		return int(ns)
	}
	shift := bits.Len64(ns) - 5
	return (shift+1)*16 + int(ns>>shift&15)
}

// floor returns the smallest duration in a bucket.
func floor(b int) time.Duration {
	if b < 16 {
		return time.Duration(b)
	}
	return time.Duration(16+b%16) << (b/16 - 1)
}

// Quantile returns the duration that a share q of all durations does not
// exceed, with q in 0 .. 1.
func (h *Histogram) Quantile(q float64) time.Duration {
	want, seen := uint64(q*float64(h.total)), uint64(0)
	for b, n := range h.counts {
		if seen += n; seen > want {
			return floor(b)
		}
	}
	return 0
}
