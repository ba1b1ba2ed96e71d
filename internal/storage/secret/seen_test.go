package secret

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// after returns the deletion that an author writes after receiving the given versions.
func after(author string, received ...Secret) Secret {
	o := Origin{Version: 1, At: time.Unix(1, 0), Author: author, Seen: SeenOf(received...)}
	for _, s := range received {
		o.Version = max(o.Version, s.Version+1)
	}
	return Delete("key", o)
}

// TestReplacesFollowsHistory compares Replaces with the ancestors of each version in random histories.
// In half of them, some authors run a release without version vectors.
func TestReplacesFollowsHistory(t *testing.T) {
	for seed := range uint64(100) {
		random, mixed := rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
		var all []Secret
		var ancestors [][]int
		last := map[int]int{}
		for i := range 16 {
			author := random.IntN(4)
			var parents, known []int
			if own, wrote := last[author]; wrote {
				parents = append(parents, own)
			}
			if i > 0 && random.IntN(2) == 0 {
				parents = append(parents, random.IntN(i))
			}
			var received []Secret
			for _, p := range parents {
				received, known = append(received, all[p]), slices.Concat(known, ancestors[p], []int{p})
			}
			s := after(fmt.Sprint(author), received...)
			if mixed && author == 0 {
				s.Seen = nil
			}
			slices.Sort(known)
			all, ancestors, last[author] = append(all, s), append(ancestors, slices.Compact(known)), i
		}
		for i, a := range all {
			for j, b := range all {
				got, want := a.Replaces(b), slices.Contains(ancestors[i], j)
				if got != want && (want || !mixed) {
					t.Fatalf("seed %d: %+v replaces %+v: got %t, want %t", seed, a, b, got, want)
				}
				if got && slices.ContainsFunc(all, func(c Secret) bool { return b.Replaces(c) && !a.Replaces(c) }) {
					t.Fatalf("seed %d: %+v replaces %+v, but not all that it replaces", seed, a, b)
				}
			}
		}
	}
}

func TestManyAuthorsFitIntoARecord(t *testing.T) {
	first := after("first")
	s := first
	for i := range 1000 {
		s = after(fmt.Sprintf("%032d", i), s)
	}
	s.Deleted, s.By = false, strings.Repeat("x", maxText)
	s.Box, s.Previous = make(Box, boxOverhead+MaxClear), make(Box, boxOverhead+8<<10)
	body, err := s.Encode()
	if err == nil {
		s, err = Decode(body)
	}
	if err != nil || !s.Replaces(first) {
		t.Errorf("got %v and %d authors, want a valid record that replaces the first version", err, len(s.Seen))
	}
}
