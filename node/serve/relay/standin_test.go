package relay

import (
	"math/rand/v2"
	"slices"
	"testing"

	"meridian/node/nodetest"
	"meridian/routing"
)

// TestBackupStaysWithinBoundaries checks on random plans that a location may stand in for another
// exactly if it is in all of that one's boundaries.
func TestBackupStaysWithinBoundaries(t *testing.T) {
	results := map[bool]int{}
	for seed := range uint64(40) {
		document, m := randomPlan(rand.New(rand.NewPCG(seed, 1)), "shop")
		structure := nodetest.Compile(t, document).Structure
		for _, original := range regions() {
			for _, backup := range regions() {
				want := true
				for code := range m {
					b := m.boundary(code)
					want = want && (!slices.Contains(b, original) || slices.Contains(b, backup))
				}
				results[want]++
				if got := structure.MayStandIn(routing.LocationName(backup), routing.LocationName(original)); got != want {
					t.Fatalf("%s for %s: got %t, want %t\n%s", backup, original, got, want, document)
				}
			}
		}
	}
	if results[true] == 0 || results[false] == 0 {
		t.Errorf("got the results %v, want both", results)
	}
}
