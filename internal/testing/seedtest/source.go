package seedtest

import (
	"hash/fnv"
	mathrand "math/rand"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/cryptotest"
	"time"

	"meridian/internal/random"
)

// Source returns numbers that depend only on the seed, the name, the fake time, and the number of earlier draws
// at that time. If a run makes one more draw than another, their later draws are therefore still the same.
func Source(seed uint64, name string) random.Source {
	hash := fnv.New64a()
	hash.Write([]byte(name))
	stream := rand.NewPCG(seed, hash.Sum64()).Uint64()
	origin := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // the start of fake time
	var (
		mu        sync.Mutex
		last      time.Duration = -1
		generator rand.PCG
	)
	return func() uint64 {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Since(origin); now != last {
			last = now
			generator.Seed(stream, uint64(now))
		}
		return generator.Uint64()
	}
}

// Sources returns a function that returns the Source for each component of a node.
func Sources(seed uint64, node string) func(component string) random.Source {
	return func(component string) random.Source { return Source(seed, node+"/"+component) }
}

// SetGlobal seeds the generators that libraries use: crypto/rand, and math/rand for memberlist.
// The test must not be parallel.
func SetGlobal(t *testing.T, seed uint64) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, seed)
	t.Setenv("GODEBUG", "randseednop=0")
	mathrand.Seed(int64(seed)) //nolint:staticcheck // memberlist has no other way to set its generator
}
