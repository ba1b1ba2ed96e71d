package world

// candidates is the number of seeds from which PairwiseSeeds chooses. Their worlds contain every valid pair.
const candidates = 20000

// pair is two choices of one world.
type pair [2]string

// PairwiseSeeds returns seeds whose worlds contain every valid pair of choices, including every pair of kinds of
// fault. It repeatedly takes the world that adds the most pairs, so the list is short and always the same.
func PairwiseSeeds() []uint64 {
	ids := map[pair]int{}
	contents := make([][]int, candidates)
	for seed := range contents {
		for p := range New(uint64(seed)).pairs() {
			if _, known := ids[p]; !known {
				ids[p] = len(ids)
			}
			contents[seed] = append(contents[seed], ids[p])
		}
	}
	var seeds []uint64
	covered := make([]bool, len(ids))
	for {
		best, bestGain := 0, 0
		for seed, content := range contents {
			if gain := countMissing(content, covered); gain > bestGain {
				best, bestGain = seed, gain
			}
		}
		if bestGain == 0 {
			return seeds
		}
		seeds = append(seeds, uint64(best))
		for _, id := range contents[best] {
			covered[id] = true
		}
	}
}

func countMissing(ids []int, covered []bool) int {
	n := 0
	for _, id := range ids {
		if !covered[id] {
			n++
		}
	}
	return n
}

// pairs returns the set of pairs of the world's choices. The order of the faults does not matter.
func (w World) pairs() map[pair]bool {
	choices := w.setup()
	for _, f := range w.Faults {
		choices = append(choices, string(f.Kind))
	}
	pairs := map[pair]bool{}
	for i, a := range choices {
		for _, b := range choices[:i] {
			pairs[pair{min(a, b), max(a, b)}] = true
		}
	}
	return pairs
}
