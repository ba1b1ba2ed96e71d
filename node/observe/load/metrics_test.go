package load

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/autoscale"
)

// TestMetrics checks that shares are exported as ratios, and that unknown values are omitted.
func TestMetrics(t *testing.T) {
	t.Parallel()
	r := prometheus.NewRegistry()
	own := map[string]float64{autoscale.Capacity: 50, autoscale.MemoryPercent: 50, autoscale.QueueLength: 7}
	if err := r.Register(newCollector(func() map[string]float64 { return own })); err != nil {
		t.Fatal(err)
	}
	families, err := r.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			name := f.GetName()
			for _, l := range m.GetLabel() {
				name += " " + l.GetValue()
			}
			got[name] = m.GetGauge().GetValue()
		}
	}
	want := map[string]float64{"meridian_gateway_load_ratio capacity": 0.5, "meridian_gateway_load_ratio memory": 0.5, "meridian_gateway_queue_length": 7}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("metrics (-want +got):\n%s", diff)
	}
}
