package main

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"meridian/routing/geo/internal/compact"
)

// totalCost returns the cost of replacing ranges by a subset of them.
func totalCost(ranges, subset []compact.Range, c costs) int64 {
	var cost int64
	assigned := ranges[0].Area
	for i := 1; i < len(ranges)-1; i++ {
		r := ranges[i]
		if slices.Contains(subset, r) {
			assigned = r.Area
			cost += c.perRange
		}
		cost += c.weight(r.Start, ranges[i+1].Start-r.Start) * int64(c.errors[r.Area][assigned])
	}
	return cost
}

// TestSimplifyFindsTheCheapestSubset compares simplify with trying every subset.
func TestSimplifyFindsTheCheapestSubset(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := costs{
			perRange: rapid.Int64Range(1, 40).Draw(t, "cost of a range"),
			weight:   func(_, size uint64) int64 { return int64(size) },
			errors:   [][]int32{{0, 9, 9, 9}, {9, 0, 1, 5}, {9, 1, 0, 4}, {9, 5, 4, 0}},
		}
		in := []compact.Range{{Start: 1, Area: 1}}
		for range rapid.IntRange(0, 9).Draw(t, "ranges") {
			in = push(in, in[len(in)-1].Start+rapid.Uint64Range(1, 12).Draw(t, "size"), rapid.Uint16Range(0, 3).Draw(t, "area"))
		}
		got := simplify(in, c)
		if got[0] != in[0] || got[len(got)-1].Area != in[len(in)-1].Area {
			t.Fatalf("got %v, want the first and the last area of %v", got, in)
		}
		for mask := range 1 << len(in) {
			var subset []compact.Range
			for i, r := range in {
				if mask>>i&1 == 1 {
					subset = append(subset, r)
				}
			}
			if totalCost(in, subset, c) < totalCost(in, got, c) {
				t.Fatalf("got %v for %v, but %v is cheaper", got, in, subset)
			}
		}
	})
}
