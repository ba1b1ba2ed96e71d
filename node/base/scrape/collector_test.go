package scrape

import (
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
