package drillrunner

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"meridian/internal/drill"
	"meridian/internal/storage/store"
)

// TestSummaryOrder lists versions of a report from worst to best.
func TestSummaryOrder(t *testing.T) {
	later := time.Unix(1, 0)
	versions := []summary{
		{Verdict: drill.NotMeasurable, Logs: 2, Missing: 1, Lifted: true, Tail: afterDrill},
		{Verdict: drill.NotMeasurable, Logs: 3, Lifted: true, Tail: afterDrill},
		{Verdict: drill.Met, Logs: 3, Complete: true, Lifted: true},
		{Verdict: drill.NotMet, Logs: 2, Missing: 1, Lifted: true, Tail: afterDrill},
		{Verdict: drill.NotMet, Logs: 3, Lifted: true, Tail: afterDrill},
		{Verdict: drill.NotMet, Logs: 3, Complete: true, Lifted: true},
		{Verdict: drill.Met, Logs: 3, Complete: true, Lifted: true, Tail: 30 * time.Second, Built: later},
		{Verdict: drill.Met, Logs: 3, Complete: true, Lifted: true, Tail: 7 * time.Second},
		{Verdict: drill.Met, Logs: 3, Complete: true, Lifted: true, Tail: afterDrill, Built: later},
	}
	for i := range versions {
		for j := range versions {
			if got := versions[i].replaces(&versions[j]); got != (i > j) {
				t.Errorf("version %d replaces version %d: got %t", i, j, got)
			}
		}
	}
}

// TestRebuildBacksOff checks that a report that cannot be completed causes little work,
// and that it is rebuilt as soon as a node returns.
func TestRebuildBacksOff(t *testing.T) {
	var s rebuildSchedule
	now, attempts := time.Unix(0, 0), 0
	for range 3600 {
		if now = now.Add(time.Second); s.due(now, stageComplete, 2, 0) {
			s.postpone(now)
			attempts++
		}
	}
	if attempts != 12 || !s.due(now, stageComplete, 3, 0) {
		t.Errorf("got %d attempts in an hour, want 12, and another when a node returns", attempts)
	}
}

func TestOldestDrillsAreEvicted(t *testing.T) {
	var d Runner
	for i := range maxDrills + 2 {
		at := time.Unix(int64(i+1), 0)
		d.add(&drillRun{spec: drill.Spec{ID: fmt.Sprint(i)}, Began: at, Ended: at})
	}
	if want := []string{"0", "1"}; len(d.runs) != maxDrills || !slices.Equal(d.evicted, want) {
		t.Errorf("got %d drills, evicted %q, want %d and %q", len(d.runs), d.evicted, maxDrills, want)
	}
	if d.hasRoomFor(time.Unix(2, 0)) {
		t.Error("an evicted report would be fetched again")
	}
}

func TestFilesOfLongIDs(t *testing.T) {
	disk, err := store.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer disk.Close()
	id := strings.Repeat("a", 63)
	for _, name := range []string{logFile(id), reportFile(id)} {
		for range 2 { // the second one makes a previous generation
			if err := disk.Save(name, []byte("{}")); err != nil {
				t.Fatal(err)
			}
		}
		if err := disk.Remove(name); err != nil {
			t.Fatal(err)
		}
		if _, err := disk.Load(name); err == nil {
			t.Errorf("%s is still there after its removal", name)
		}
	}
}
