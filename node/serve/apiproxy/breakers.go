package apiproxy

import (
	"time"

	"meridian/gateway/backend"
	"meridian/internal/catalogue"
	"meridian/node/base/lifecycle"
)

// breakerReportInterval is the minimum time between two reports caused by circuit
// breaker changes. The first change is reported immediately, and a burst of changes ten
// times a second.
const breakerReportInterval = 100 * time.Millisecond

// breakerChanged records a circuit breaker transition as an event and schedules a
// report. It must not block, because it runs on the request that caused the transition.
func (s *Server) breakerChanged(t backend.Transition) {
	s.scheduleReport()
	text := ""
	if t.Cause != "" {
		text = ": " + t.Cause
	}
	if !t.Until.IsZero() {
		text += ", until " + t.Until.UTC().Format(time.RFC3339)
	}
	s.opts.Event("breaker_"+t.To.String(), "backend/"+t.Backend, "the circuit breaker of backend %s changed from %s to %s%s", t.Backend, t.From, t.To, text)
}

// outlierChanged records a decision about a pool member as an event.
func (s *Server) outlierChanged(o *backend.Outlier) {
	s.scheduleReport()
	kind := catalogue.BackendOutlierEnded
	if o.Avoided() {
		kind = catalogue.BackendOutlier
	}
	s.opts.Event(kind, "backend/"+o.Backend, "%s", o)
}

// scheduleReport requests a report without waiting for the next tick.
func (s *Server) scheduleReport() { lifecycle.Signal(s.reportDue) }
