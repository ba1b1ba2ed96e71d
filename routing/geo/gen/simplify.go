package main

import (
	"math"
	"slices"

	"meridian/routing/geo/internal/compact"
)

// costs defines the total cost that simplify minimizes. Each address range in the output costs
// perRange. Each input range that is assigned to the wrong geographic area costs its penalty from
// errors, multiplied by the result of weight.
type costs struct {
	perRange int64
	// weight returns how important it is to locate an address range correctly. start and size refer
	// to the upper 64 bits of the addresses.
	weight func(start, size uint64) int64
	// errors[a][b] is the penalty, in km, for assigning area b to a range that is really in area a.
	errors [][]int32
}

// candidate is one possible simplification of the ranges read so far, with its cost.
type candidate struct {
	cost int64
	last *chain
}

// chain is a linked list of address ranges in reverse order.
type chain struct {
	compact.Range
	previous *chain
}

// simplify returns the subset of ranges with the lowest total cost, as defined by c. A range that
// is left out becomes part of the range before it. The first and the last range are kept.
//
// It uses the Viterbi algorithm. For each area, it tracks the cheapest candidate whose last range
// is in that area. Tracking only the cheapest candidate overall would not be enough. Another one
// may become cheaper later, if its last range can absorb the following ranges with little error.
func simplify(ranges []compact.Range, c costs) []compact.Range {
	if len(ranges) < 2 {
		return ranges
	}
	best := candidate{last: &chain{Range: ranges[0]}}
	open := []candidate{best}
	for i := 1; i < len(ranges)-1; i++ {
		r := ranges[i]
		limit := best.cost + c.perRange
		open = slices.DeleteFunc(open, func(o candidate) bool {
			// Also drop candidates that are so expensive that adding to their cost could overflow.
			return o.last.Area == r.Area && o.cost >= limit || o.cost > math.MaxInt64/2
		})
		if !slices.ContainsFunc(open, func(o candidate) bool { return o.last.Area == r.Area }) {
			open = append(open, candidate{limit, &chain{r, best.last}})
		}
		weight := c.weight(r.Start, ranges[i+1].Start-r.Start)
		for j := range open {
			open[j].cost += weight * int64(c.errors[r.Area][open[j].last.Area])
			if j == 0 || open[j].cost < best.cost {
				best = open[j]
			}
		}
	}
	var out []compact.Range
	for r := best.last; r != nil; r = r.previous {
		out = append(out, r.Range)
	}
	slices.Reverse(out)
	last := ranges[len(ranges)-1]
	return push(out, last.Start, last.Area)
}
