package load

import (
	"math"
	"runtime/metrics"
	"time"

	"meridian/gateway/stats"
	"meridian/internal/autoscale"
)

// gauge measures the load on a gateway and its machine.
type gauge struct {
	meter   *meter
	latency stats.Histogram // the cumulative histogram at the last reading
}

func newGauge(root string) *gauge { return &gauge{meter: newMeter(root)} }

// read returns the metrics for the time since the last call, keyed by their names in
// package autoscale. Metrics that cannot be measured are omitted. The first call
// returns nil.
func (g *gauge) read(now time.Time, c stats.Counts) map[string]float64 {
	first := g.meter.at.IsZero()
	out := map[string]float64{}
	put := func(metric string, value float64, known bool) {
		if known {
			out[metric] = math.Round(value*10) / 10 // round to keep the reports small
		}
	}
	cpu, cpuKnown := g.meter.cpu(now)
	memory, memoryKnown := g.meter.memory()
	put(autoscale.CPUPercent, cpu, cpuKnown)
	put(autoscale.MemoryPercent, memory, memoryKnown)
	connections := 100 * c.ConnectionShare
	put(autoscale.ConnectionsPercent, connections, true)
	put(autoscale.Capacity, max(cpu, memory, connections), true)
	latency, latencyKnown := g.latency95(c)
	put(autoscale.Latency95, latency, latencyKnown)
	put(autoscale.QueueLength, runnableGoroutines(), true)
	if first {
		return nil
	}
	return out
}

// latency95 returns the 95th percentile, in milliseconds, of the requests that
// were served here since the last call.
func (g *gauge) latency95(c stats.Counts) (ms float64, known bool) {
	all := c.Outcomes[stats.OutcomeHere].Latency.Plus(c.Outcomes[stats.OutcomeRelayedIn].Latency)
	since := all.Minus(g.latency)
	g.latency = all
	return float64(since.Quantile(0.95).Microseconds()) / 1000, since.Count() > 0
}

// runnableGoroutines returns the number of goroutines that are waiting for a processor.
// It approximates the number of queued requests, because each request has a goroutine.
func runnableGoroutines() float64 {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return float64(sample[0].Value.Uint64())
}
