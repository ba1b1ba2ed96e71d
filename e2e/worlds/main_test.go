//go:build linux

package worlds

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"meridian/internal/testing/envtest"
	"meridian/internal/testing/hosttest"
	"meridian/internal/testing/world"
)

const (
	root = "../.." // the top of the source tree

	// unset is the default of -seed and -sample.
	unset = -1

	sampleSize = 14 // the largest number of worlds in a sample

	// concurrentWorlds leaves two cores partly idle. On a saturated machine, healthy requests time out.
	concurrentWorlds = 5
)

var (
	seed     = flag.Int64("seed", unset, "run only the world of this seed")
	sampleID = flag.Int("sample", unset, "run only the part of the pairwise worlds that this number selects")
	clusters = flag.Int("clusters", concurrentWorlds, "number of worlds that run at the same time")
)

func TestWorlds(t *testing.T) {
	hosttest.NeedRoot(t)
	seeds := selectedSeeds(t)
	binary := os.Getenv("MERIDIAN_BINARY")
	envtest.Clear()
	if err := hosttest.Install(t.TempDir(), root, binary); err != nil {
		t.Fatal(err)
	}
	hosttest.Need(t, "ip", "nft", "mount", "unbound")

	// The worlds mostly wait, so -clusters applies instead of -parallel.
	var group errgroup.Group
	group.SetLimit(*clusters)
	for _, s := range seeds {
		group.Go(func() error {
			t.Run(fmt.Sprint("seed-", s), func(t *testing.T) { runWorld(t, world.New(s)) })
			return nil
		})
	}
	group.Wait()
}

func selectedSeeds(t *testing.T) []uint64 {
	switch {
	case *clusters < 1:
		t.Fatalf("-clusters=%d: must be 1 or greater", *clusters)
	case *seed < unset || *sampleID < unset:
		t.Fatalf("-seed=%d -sample=%d: must be 0 or greater", *seed, *sampleID)
	case *seed != unset && *sampleID != unset:
		t.Fatal("-seed cannot be combined with -sample")
	case *seed != unset:
		return []uint64{uint64(*seed)}
	case *sampleID != unset:
		return sampleOf(world.PairwiseSeeds(), *sampleID)
	}
	return world.PairwiseSeeds()
}

// sampleCount returns the number of different samples of the seeds.
func sampleCount(seeds []uint64) int { return (len(seeds) + sampleSize - 1) / sampleSize }

// sampleOf assigns the seeds to the samples in turn, and returns those of one sample.
func sampleOf(seeds []uint64, sample int) (selected []uint64) {
	count := sampleCount(seeds)
	for i := sample % count; i < len(seeds); i += count {
		selected = append(selected, seeds[i])
	}
	return selected
}

func TestSamplesCoverAllWorlds(t *testing.T) {
	seeds := world.PairwiseSeeds()
	want := slices.Sorted(slices.Values(seeds))
	for _, first := range []int{0, 3, 1234} {
		var got []uint64
		for i := range sampleCount(seeds) {
			sample := sampleOf(seeds, first+i)
			if len(sample) > sampleSize {
				t.Errorf("sample %d: got %d worlds, want at most %d", first+i, len(sample), sampleSize)
			}
			got = append(got, sample...)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("samples from %d: got seeds %v, want %v", first, got, want)
		}
	}
}
