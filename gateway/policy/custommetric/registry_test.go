package custommetric

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestLabelName(t *testing.T) {
	for name, want := range map[string]string{
		"API ID": "api_id", "__name__": "name", "Job": "dimension_job", "2nd": "dimension_2nd", "\"\n": "dimension_", "部門": "u90e8u9580",
	} {
		if got := LabelName(name); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
}

func TestCardinality(t *testing.T) {
	for _, test := range []struct{ names, values, series int }{
		{1, 1500, maxSeriesPerMetric + 1},
		{300, 300, maxMetrics + 1},
		{20, 11_000, maxSeries + 20},
	} {
		var r Registry
		for i := range test.values {
			r.Observe("shop", strconv.Itoa(i%test.names), Labels{"user": strconv.Itoa(i) + "\xff" + strings.Repeat("é", 100)}, 1)
		}
		registry := prometheus.NewRegistry()
		registry.MustRegister(&r)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		sum := 0
		for _, m := range families[0].Metric {
			sum += int(m.GetSummary().GetSampleSum())
		}
		if got := len(families[0].Metric); got != test.series || sum != test.values {
			t.Errorf("got %d series with a sum of %d, want %d and %d", got, sum, test.series, test.values)
		}
		if got := r.active(time.Now().Add(2 * maxIdle)); len(got) != 0 {
			t.Errorf("got %d idle series, want none", len(got))
		}
	}
}
