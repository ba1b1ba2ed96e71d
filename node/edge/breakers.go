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
	"meridian/gateway/breaker"
	"meridian/node/members"
	"meridian/node/replica"
)

// breakersEvery is the least time between two reports of changed breakers: the
// first change is sent at once, many changes together ten times a second.
const breakersEvery = 100 * time.Millisecond

// breakerChanged records that a breaker has changed, and has a report sent. It
// does not block, because it is called while serving the request that made the
// breaker change.
func (ed *Edge) breakerChanged(t backend.Transition) {
	ed.breakersTurned()
	text := ""
	if t.Cause != "" {
		text = ": " + t.Cause
	}
	if !t.Until.IsZero() {
		text += ", until " + t.Until.UTC().Format(time.RFC3339)
	}
	ed.Journal.Event("breaker_"+t.To.String(), "backend/"+t.Backend, "the breaker of %s is %s, before it was %s%s", t.Backend, t.To, t.From, text)
}

// breakersTurned has a report sent before the next tick.
func (ed *Edge) breakersTurned() {
	select {
	case ed.turned <- struct{}{}:
	default: // a report is due already, and will include this change
	}
}

// BreakerRow is the state of this gateway's breakers, encoded for reports; nil
// without a gateway.
func (ed *Edge) BreakerRow(now time.Time) []byte {
	if ed.APIs == nil {
		return nil
	}
	return breaker.EncodeRow(ed.APIs.Backends().Breakers(now), breaker.MaxRow, now)
}

// Breakers lists the breakers that are not closed, from the reports of all
// nodes.
func (ed *Edge) Breakers(context.Context) (api.Breakers, error) {
	if _, err := ed.current.Serving(); err != nil {
		return api.Breakers{}, err
	}
	now := time.Now()
	reports := ed.members.Reports()
	reports[ed.members.Replicas.Id()] = members.Report{Report: replica.Report{Breakers: ed.BreakerRow(now)}, LastSeen: now}
	var out api.Breakers
	for _, r := range ed.members.Registered() {
		if !r.Has(intent.RoleGateway) || r.State == intent.Left {
			continue
		}
		received, known := reports[r.ID]
		news, open := BreakersIn(&received, now, known)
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

// BreakersIn are the breakers in a report, with their ages as of now.
func BreakersIn(h *members.Report, now time.Time, known bool) (news api.BreakerNews, open []api.OpenBreaker) {
	if !known || len(h.Breakers) == 0 {
		news.Problem = "it has not reported its breakers"
		return news, nil
	}
	news.At, news.AgeSeconds = api.Instant(h.LastSeen), max(0, now.Sub(h.LastSeen).Seconds())
	row, err := breaker.DecodeRow(h.Breakers, h.LastSeen)
	switch {
	case err != nil:
		news.Problem = err.Error()
	case now.Sub(h.LastSeen) >= members.ContactTime:
		news.Problem = "it is unreachable: this is its last report"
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

// RuleText describes in a sentence what trips a breaker.
func RuleText(r *breaker.Rule) string {
	switch {
	case r == nil:
		return ""
	case r.Percentage > 0:
		return fmt.Sprintf("%d%% failures in %v, open for %v", r.Percentage, r.Interval, r.TripDuration)
	}
	return fmt.Sprintf("%s in %v, open for %v", api.Counted(r.Count, "failure"), r.Interval, r.TripDuration)
}
