//go:build linux

package disaster

import (
	"slices"
	"testing"
)

const (
	// allRows is the value of -sample that selects the whole suite.
	allRows = -1
	// sampleCount is the number of different samples.
	sampleCount = 5
)

// essentialRows returns the titles of the rows that are part of every sample.
func essentialRows() []string {
	return []string{
		"readme/primary-dark", "readme/region-disabled", "gateways-3/partition", "load-3/errors-100", "postgres/power-cut",
	}
}

// selectRows returns the rows of a sample, in their original order. The rows that are not essential
// are assigned to the samples in turn, so that similar rows end up in different samples.
func selectRows[Row interface{ title() string }](rows []Row, sample int) (selected []Row) {
	if sample == allRows {
		return rows
	}
	optional := 0
	for _, r := range rows {
		if slices.Contains(essentialRows(), r.title()) {
			selected = append(selected, r)
			continue
		}
		if optional%sampleCount == sample%sampleCount {
			selected = append(selected, r)
		}
		optional++
	}
	return selected
}

// TestSamplesCoverAllRows checks that consecutive samples run each essential row every time, and
// each other row once.
func TestSamplesCoverAllRows(t *testing.T) {
	all := rows()
	for _, r := range append(steeringRows(), relayRows()...) {
		all = append(all, r.row)
	}
	for _, r := range activeRows() {
		all = append(all, r.row)
	}
	if got := len(selectRows(all, allRows)); got != len(all) {
		t.Errorf("without a sample: got %d rows, want %d", got, len(all))
	}
	want := map[string]int{}
	for _, r := range all {
		want[r.title()] = 1
	}
	for _, title := range essentialRows() {
		want[title] = sampleCount
	}
	for _, first := range []int{0, 3, 1234} {
		runs := map[string]int{}
		for i := range sampleCount {
			for _, r := range selectRows(all, first+i) {
				runs[r.title()]++
			}
		}
		for title, count := range want {
			if runs[title] != count {
				t.Errorf("samples from %d: got %d runs of %s, want %d", first, runs[title], title, count)
			}
		}
	}
}
