package random

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// draws holds one result of each kind.
type draws struct {
	Float    float64
	Int      int
	Duration time.Duration
	Perm     []int
	Shuffled []int
	Bytes    [16]byte
}

func draw(s Source) draws {
	d := draws{Float: s.Float64(), Int: s.IntN(1 << 30), Duration: s.Duration(time.Hour), Perm: s.Perm(30)}
	d.Shuffled = slices.Sorted(slices.Values(d.Perm))
	Shuffle(s, d.Shuffled)
	s.Fill(d.Bytes[:])
	return d
}

func TestEqualSourcesDrawTheSame(t *testing.T) {
	if diff := cmp.Diff(draw(rand.NewPCG(1, 2).Uint64), draw(rand.NewPCG(1, 2).Uint64)); diff != "" {
		t.Error(diff)
	}
}

func TestNilSourceIsRandom(t *testing.T) {
	a, b := draw(nil), draw(nil)
	if a.Float == b.Float || a.Duration == b.Duration || a.Bytes == b.Bytes || slices.Equal(a.Shuffled, b.Shuffled) {
		t.Errorf("two draws have equal parts:\n%v\n%v", a, b)
	}
}

func TestShuffleIsUniform(t *testing.T) {
	source, counts := Source(rand.NewPCG(1, 2).Uint64), map[string]int{}
	for range 6000 {
		items := []byte("abc")
		Shuffle(source, items)
		counts[string(items)]++
	}
	for _, order := range []string{"abc", "acb", "bac", "bca", "cab", "cba"} {
		if n := counts[order]; n < 900 || n > 1100 {
			t.Errorf("%s: got %d times, want about 1000", order, n)
		}
	}
}
