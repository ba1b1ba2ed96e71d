package main

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"meridian/routing/geo/internal/compact"
)

func TestMergerLeavesGapsAndJoinsNeighbours(t *testing.T) {
	var m merger
	m.add(1<<40, 24, 1)  // 0.0.1.0/24
	m.add(2<<40, 24, 1)  // next to it, the same country
	m.add(5<<40, 24, 2)  // after a gap
	m.add(6<<40, 24, 0)  // of no country
	m.add(255<<56, 8, 3) // the end of the space
	want := []compact.Range{{Start: 1 << 40, Area: 1}, {Start: 3 << 40}, {Start: 5 << 40, Area: 2}, {Start: 6 << 40}, {Start: 255 << 56, Area: 3}}
	if diff := cmp.Diff(want, m.close()); diff != "" {
		t.Errorf("ranges (-want +got):\n%s", diff)
	}
}
