package load

import (
	"math"
	"runtime/metrics"
	"time"

	"meridian/gateway"
	"meridian/internal/autoscale"
)

// gauge measures a gateway and what it runs on.
type gauge struct {
	meter   *meter
	latency gateway.Histogram // of all requests up to the last reading
}

func newGauge(root string) *gauge { return &gauge{meter: newMeter(root)} }

// read returns the metrics of the time since the last call, by their names in
// package autoscale; nil the first time. What cannot be measured is left out.
func (g *gauge) read(now time.Time, c gateway.Counts) map[string]float64 {
	first := g.meter.at.IsZero()
	out := map[string]float64{}
	put := func(metric string, value float64, known bool) {
		if known {
			out[metric] = math.Round(value*10) / 10 // reports are sent every second: they are short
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
	queue, queueKnown := waiting()
	put(autoscale.QueueLength, queue, queueKnown)
	if first {
		return nil
	}
	return out
}

// latency95 returns the 95th percentile, in milliseconds, of the requests that
// were served here since the last call.
func (g *gauge) latency95(c gateway.Counts) (ms float64, known bool) {
	all := c.Outcomes[gateway.OutcomeHere].Latency.Plus(c.Outcomes[gateway.OutcomeRelayedIn].Latency)
	since := all.Minus(g.latency)
	g.latency = all
	return float64(since.Quantile(0.95).Microseconds()) / 1000, since.Count() > 0
}

// waiting returns how many goroutines could go on if there was a free processor.
// Each request has one.
func waiting() (n float64, known bool) {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0, false
	}
	return float64(sample[0].Value.Uint64()), true
}
