package main

import (
	"strings"
	"testing"
	"time"

	"meridian/configs/yamldoc"
	"meridian/internal/autoscale"
)

// TestDrawUnits checks that the chart always fits 80 columns and ten rows, and shows a
// peak that is shorter than one column.
func TestDrawUnits(t *testing.T) {
	from := instant("2026-12-21T00:00:00Z")
	p := &autoscale.Simulation{From: from, To: from.Add(72 * time.Hour), Units: 1, Steps: []autoscale.Step{
		{At: from.Add(36*time.Hour + time.Minute), From: 1, To: 1000}, {At: from.Add(36*time.Hour + 2*time.Minute), From: 1000, To: 101},
	}}
	var b strings.Builder
	drawUnits(&b, summarize("s", p), p)
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	if len(lines) != drawnRows+2 {
		t.Errorf("got %d lines, want %d", len(lines), drawnRows+2)
	}
	for _, line := range lines {
		if yamldoc.Columns(line) > 80 {
			t.Errorf("got %d columns, want at most 80: %q", yamldoc.Columns(line), line)
		}
	}
	for i, want := range map[int]string{
		0: "1000 |" + strings.Repeat(" ", 36) + "#",
		8: " 200 |" + strings.Repeat(" ", 36) + strings.Repeat("#", 36),
		9: " 100 |" + strings.Repeat("#", 72),
	} {
		if lines[i] != want {
			t.Errorf("line %d: got %q, want %q", i, lines[i], want)
		}
	}
}

func TestSummarize(t *testing.T) {
	from := instant("2026-12-21T00:00:00Z")
	got := summarize("s", &autoscale.Simulation{From: from, To: from.Add(4 * time.Hour), Units: 2, Steps: []autoscale.Step{{At: from.Add(time.Hour), From: 2, To: 6}}})
	if got.Average != 5 || got.Least != 2 || got.Most != 6 {
		t.Errorf("got %+v, want 5 units on average, 2 to 6", got)
	}
}
