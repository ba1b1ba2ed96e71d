package state

import (
	"errors"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/node/state/snapshot"
)

// TestProcessMetrics checks that nodes export process metrics with both separate and shared
// registries.
func TestProcessMetrics(t *testing.T) {
	shared := prometheus.NewRegistry()
	for range 2 {
		own := prometheus.NewRegistry()
		if err := errors.Join(registerMetrics(own, "test", func() *snapshot.Live { return nil }), registerProcess(shared)); err != nil {
			t.Fatal(err)
		}
		for _, r := range []*prometheus.Registry{own, shared} {
			got := map[string]float64{}
			families, err := r.Gather()
			if err != nil {
				t.Fatal(err)
			}
			for _, family := range families {
				got[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
			}
			for _, name := range []string{"process_resident_memory_bytes", "process_open_fds", "process_max_fds", "go_goroutines"} {
				if got[name] < 1 {
					t.Errorf("%s: got %v, want 1 or more", name, got[name])
				}
			}
		}
	}
}
