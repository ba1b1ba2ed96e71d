package stats

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const numLatencyBounds = 14

// latencyBounds returns the inclusive upper bounds of the buckets, in milliseconds. They include the
// thresholds of common latency objectives.
func latencyBounds() [numLatencyBounds]time.Duration {
	return [...]time.Duration{1, 5, 10, 25, 50, 100, 250, 300, 500, 1000, 2500, 5000, 10000, 30000}
}

// latencyHistogram counts the durations of requests for Prometheus. Drills and other nodes need the
// finer buckets of Histogram, none of which ends at a round number. The zero value is ready to use.
type latencyHistogram struct {
	counts [numLatencyBounds + 1]atomic.Uint64
	micros atomic.Uint64 // sum of all durations in microseconds
}

func (h *latencyHistogram) observe(d time.Duration) {
	bounds := latencyBounds()
	i, _ := slices.BinarySearch(bounds[:], (d+time.Millisecond-1)/time.Millisecond)
	h.counts[i].Add(1)
	h.micros.Add(uint64(max(0, d.Microseconds())))
}

func (h *latencyHistogram) metric(d *prometheus.Desc, labels ...string) prometheus.Metric {
	buckets, total := make(map[float64]uint64, numLatencyBounds), uint64(0)
	for i, ms := range latencyBounds() {
		total += h.counts[i].Load()
		buckets[float64(ms)/1000] = total
	}
	total += h.counts[numLatencyBounds].Load()
	return prometheus.MustNewConstHistogram(d, total, float64(h.micros.Load())/1e6, buckets, labels...)
}
