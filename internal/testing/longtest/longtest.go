package longtest

import (
	"hash/crc32"
	"os"
	"strconv"
	"testing"
)

// Mark skips the test if -short is given. It is for CPU-bound tests that add no concurrency coverage,
// because the race detector makes them ten to twenty times slower.
func Mark(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipping a long test in short mode")
	}
}

// MarkUnlessRace is like Mark, but the test still runs under the race detector. It is for load tests,
// and for others that take long and have concurrency.
func MarkUnlessRace(t *testing.T) {
	t.Helper()
	if !raceEnabled {
		Mark(t)
	}
}

// SampleUnderRace is like MarkUnlessRace, for simulations that take minutes under the race detector. If the
// variable SAMPLE has a number, as in CI, only the fifth of them that it selects run there.
func SampleUnderRace(t *testing.T) {
	t.Helper()
	MarkUnlessRace(t)
	sample, err := strconv.ParseUint(os.Getenv("SAMPLE"), 10, 32)
	if raceEnabled && err == nil && uint64(crc32.ChecksumIEEE([]byte(t.Name())))%5 != sample%5 {
		t.Skip("skipping a simulation that is not in the sample")
	}
}

// SkipUnderRace skips the test only under the race detector. It is for tests without concurrency that
// are quick enough for `make test`, but slow when instrumented, such as those that validate a
// configuration with the built-in geolocation table.
func SkipUnderRace(t *testing.T) {
	t.Helper()
	if raceEnabled {
		t.Skip("skipping a sequential test under the race detector")
	}
}
