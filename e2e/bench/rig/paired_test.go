//go:build linux

package rig

import (
	"slices"
	"testing"
	"time"
)

func TestPairedRatio(t *testing.T) {
	rounds := func(repeat int, costs ...time.Duration) (out []Sample) {
		for _, cost := range slices.Repeat(costs, repeat) {
			out = append(out, Sample{Cost: cost})
		}
		return out
	}
	for _, c := range []struct {
		name string
		a, b []Sample
		want string
	}{
		{"shared noise cancels", rounds(20, 30, 90), rounds(20, 20, 60), "1.50 ± 0.00 (1.50 to 1.50)"},
		{"other noise is shown", rounds(20, 10, 40), rounds(40, 20), "1.00 ± 0.25 (0.50 to 2.00)"},
		{"rare work counts", rounds(1, 10, 10, 10, 160), rounds(4, 10), "2.00 (1.00 to 1.00)"},
		{"a round without responses", rounds(1, 10, 0), rounds(2, 10), "-"},
		{"no rounds", nil, nil, "-"},
	} {
		if got := PairedRatio(c.a, c.b); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
