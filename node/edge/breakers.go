package edge

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend"
	"meridian/gateway/backend/breaker"
	"meridian/node/members"
	"meridian/node/members/nodereport"
)

// breakerReportInterval is the minimum time between two reports caused by circuit
// breaker changes. The first change is reported immediately, and a burst of changes ten
// times a second.
const breakerReportInterval = 100 * time.Millisecond

// breakerChanged records a circuit breaker transition as an event and schedules a
// report. It must not block, because it runs on the request that caused the transition.
func (ed *Edge) breakerChanged(t backend.Transition) {
	ed.scheduleReport()
	text := ""
	if t.Cause != "" {
		text = ": " + t.Cause
	}
	if !t.Until.IsZero() {
		text += ", until " + t.Until.UTC().Format(time.RFC3339)
	}
	ed.opts.Event("breaker_"+t.To.String(), "backend/"+t.Backend, "the circuit breaker of backend %s changed from %s to %s%s", t.Backend, t.From, t.To, text)
}

// scheduleReport requests a report without waiting for the next tick.
func (ed *Edge) scheduleReport() {
	select {
	case ed.reportDue <- struct{}{}:
	default: // a report is already pending and will include this change
	}
}

// BreakerRow returns the state of this gateway's circuit breakers, encoded for the
// node's report. It returns nil if the node has no gateway.
func (ed *Edge) BreakerRow(now time.Time) []byte {
	if ed.apis == nil {
		return nil
	}
	return breaker.EncodeRow(ed.apis.Backends().Breakers(now), breaker.MaxRow, now)
}

// Breakers lists the circuit breakers that are open or half-open at any gateway,
// according to the nodes' reports.
func (ed *Edge) Breakers(context.Context) (api.Breakers, error) {
	if _, err := ed.opts.Snapshots.Serving(); err != nil {
		return api.Breakers{}, err
	}
	now := time.Now()
	reports := ed.opts.Registry.Reports()
	reports[ed.opts.Transport.ID()] = members.Report{Report: nodereport.Report{Breakers: ed.BreakerRow(now)}, LastSeen: now}
	var out api.Breakers
	for _, r := range ed.opts.Registry.Registered() {
		if !r.Has(intent.RoleGateway) || r.State == intent.Left {
			continue
		}
		received, known := reports[r.ID]
		news, open := breakersIn(&received, now, known)
		news.Node, news.Location = r.Name, string(r.Place)
		for i := range open {
			open[i].Node, open[i].Location = news.Node, news.Location
		}
		out.Nodes, out.Breakers = append(out.Nodes, news), append(out.Breakers, open...)
	}
	slices.SortFunc(out.Nodes, func(a, b api.BreakerNews) int {
		return cmp.Or(strings.Compare(a.Location, b.Location), strings.Compare(a.Node, b.Node))
	})
	slices.SortFunc(out.Breakers, func(a, b api.OpenBreaker) int {
		return cmp.Or(strings.Compare(strings.ToLower(a.Backend), strings.ToLower(b.Backend)), strings.Compare(a.Location, b.Location), strings.Compare(a.Node, b.Node))
	})
	return out, nil
}

// breakersIn decodes the circuit breakers in a node's report and computes their ages at
// now. known is false if the node has not sent a report.
func breakersIn(h *members.Report, now time.Time, known bool) (news api.BreakerNews, open []api.OpenBreaker) {
	if !known || len(h.Breakers) == 0 {
		news.Problem = "the node has not reported its circuit breakers yet"
		return news, nil
	}
	news.At, news.AgeSeconds = api.Instant(h.LastSeen), max(0, now.Sub(h.LastSeen).Seconds())
	row, err := breaker.DecodeRow(h.Breakers, h.LastSeen)
	switch {
	case err != nil:
		news.Problem = err.Error()
	case now.Sub(h.LastSeen) >= members.ContactTime:
		news.Problem = "the node is unreachable, so its last report is shown"
	}
	news.Shown, news.Omitted = len(row.Entries), row.Omitted
	for i := range row.Entries {
		e := &row.Entries[i]
		open = append(open, api.OpenBreaker{
			Backend: e.Backend, Disabled: e.Disabled, AgeSeconds: news.AgeSeconds, Breaker: showBreaker(&e.Status),
		})
	}
	return news, open
}

func showBreaker(s *breaker.Status) api.Breaker {
	out := api.Breaker{
		State: s.State.String(), Since: api.Instant(s.Since), Until: api.Instant(s.Until), Cause: s.Cause,
		Failures: s.Failures, Attempts: s.Attempts, Probes: s.Probes, Share: s.Share,
	}
	if e := s.LastError; !e.At.IsZero() {
		out.LastError = &api.BackendError{At: e.At.UTC(), Status: e.Status, Reason: e.Reason.String(), Text: e.Detail}
	}
	return out
}

// RuleText describes the condition that trips a circuit breaker, and how long it stays
// open.
func RuleText(r *breaker.Rule) string {
	switch {
	case r == nil:
		return ""
	case r.Percentage > 0:
		return fmt.Sprintf("%d%% failures in %v, open for %v", r.Percentage, r.Interval, r.TripDuration)
	}
	return fmt.Sprintf("%s in %v, open for %v", api.Counted(r.Count, "failure"), r.Interval, r.TripDuration)
}
