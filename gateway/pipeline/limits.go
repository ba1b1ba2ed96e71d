package pipeline

import (
	"io"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/gateway/membudget"
	"meridian/gateway/policy"
)

// At most limitLogLines lines about exceeded limits are logged in each limitLogPeriod.
const (
	limitLogLines  = 5
	limitLogPeriod = 10 * time.Second
)

// newHost returns the host for a run of policies, and opens the request's memory account.
// The caller must call finish.
func (x *exchange) newHost(y *policy.Exchange) *host {
	h := &host{x: *x, state: y, memory: x.p.o.Memory.Open(x.in.Context())}
	y.Memory, h.asked = &h.memory, h.first[:0]
	h.turn.host = h
	h.memory.Service = x.rec.Service
	y.CPU, h.memory.Busy = &h.turn, &h.turn
	return h
}

// finish releases the memory that the response does not need, and reports a limit that
// the policies have hit.
func (h *host) finish(y *policy.Exchange) {
	y.Finish()
	x, e := &h.x, y.Exceeded
	if e == nil || y.Relayed {
		return
	}
	x.p.metrics.exceeded.WithLabelValues(e.Kind).Inc()
	if skipped, ok := x.p.limitLog.Allow(limitLogLines, limitLogPeriod); ok {
		x.p.o.Logger.Warn("policy hit a limit", "limit", e.Kind, "reason", e.Message, "api", x.rec.API, "operation", x.rec.Operation,
			"element", e.Element, "position", e.Position, "request_id", y.RequestID, "lines_skipped", skipped)
	}
	// Many clients send the whole body before they read the response. If the connection
	// were closed first, they would see a reset instead of the status. A body of unknown
	// length may be an endless stream, unless a policy was already waiting for its end.
	n := x.in.ContentLength
	if x.rec.Attempts == 0 && (n > 0 && n <= policy.MaxBuffered || n < 0 && y.Request.PartlyRead()) {
		// Free the part that was read, because it no longer counts towards the budget.
		y.Request.HTTP.Body = http.NoBody
		_, _ = io.CopyN(io.Discard, x.in.Body, policy.MaxBuffered) // the response is the same if this fails
	}
}

func refuseMemory() *refusal {
	return &refusal{status: http.StatusServiceUnavailable, reason: ReasonMemory, kind: policy.ReasonMemory}
}

// memoryMetrics returns the gauges of a memory budget.
func memoryMetrics(b *membudget.Budget) []prometheus.Collector {
	gauge := func(o prometheus.GaugeOpts, value func(membudget.Stats) int64) prometheus.Collector {
		return prometheus.NewGaugeFunc(o, func() float64 { return float64(value(b.Stats())) })
	}
	return []prometheus.Collector{
		gauge(prometheus.GaugeOpts{Name: "meridian_body_memory_used_bytes", Help: "Memory that is reserved for buffered and parsed bodies."},
			func(s membudget.Stats) int64 { return s.Used }),
		gauge(prometheus.GaugeOpts{Name: "meridian_body_memory_limit_bytes", Help: "Size of the memory budget for buffered and parsed bodies."},
			func(s membudget.Stats) int64 { return s.Limit }),
		gauge(prometheus.GaugeOpts{Name: "meridian_body_memory_waiting_requests", Help: "Requests that are waiting for memory for a body."},
			func(s membudget.Stats) int64 { return int64(s.Waiting) }),
	}
}
