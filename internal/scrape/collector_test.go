package scrape

import (
	"errors"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestCollector(t *testing.T) {
	c := &Collector{}
	units := c.Gauge("units", "Units.", "location")
	c.Read = func(out chan<- prometheus.Metric) { out <- units(2, "eu") }
	const want = "# HELP units Units.\n# TYPE units gauge\nunits{location=\"eu\"} 2\n"
	if err := testutil.CollectAndCompare(c, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}

func TestStoredMetrics(t *testing.T) {
	c := &Collector{}
	c.CounterVec("calls_total", "Calls.", "result").WithLabelValues("ok").Inc()
	c.GaugeVec("depth", "Depth.").WithLabelValues().Set(3)
	c.Histogram("wait_seconds", "Wait.", 1).Observe(2)
	r := prometheus.NewPedanticRegistry()
	if err := errors.Join(c.Register(nil), c.Register(r)); err != nil {
		t.Fatal(err)
	}
	const want = `# HELP calls_total Calls.
# TYPE calls_total counter
calls_total{result="ok"} 1
# HELP depth Depth.
# TYPE depth gauge
depth 3
# HELP wait_seconds Wait.
# TYPE wait_seconds histogram
wait_seconds_bucket{le="1"} 0
wait_seconds_bucket{le="+Inf"} 1
wait_seconds_sum 2
wait_seconds_count 1
`
	if err := testutil.GatherAndCompare(r, strings.NewReader(want)); err != nil {
		t.Error(err)
	}
}
