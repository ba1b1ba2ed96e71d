package inspection

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/gateway/backend/breaker"
	"meridian/node/base/members"
)

// BreakerRow returns the state of this gateway's circuit breakers, encoded for the
// node's report. It returns nil if the node has no gateway.
func (in *Inspector) BreakerRow(now time.Time) []byte {
	if in.opts.APIs.Pipeline() == nil {
		return nil
	}
	return breaker.EncodeRow(in.opts.APIs.Pipeline().Backends().Breakers(now), breaker.MaxRow, now)
}

// Breakers lists the circuit breakers that are open or half-open at any gateway,
// according to the nodes' reports.
func (in *Inspector) Breakers(context.Context) (api.Breakers, error) {
	if _, err := in.opts.Serving(); err != nil {
		return api.Breakers{}, err
	}
	now := time.Now()
	reports := in.opts.Peers.Reports()
	var out api.Breakers
	for _, r := range in.opts.Peers.Registered() {
		if !r.Has(intent.RoleGateway) {
			continue
		}
		received, known := reports[r.ID]
		news, open := breakersIn(&received, now, known)
		if r.ID == in.opts.Peers.ID() && in.opts.APIs.Pipeline() != nil {
			news, open = in.ownBreakers(now)
		}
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
	case !h.InContact(now):
		news.Problem = "the node is unreachable, so its last report is shown"
	}
	news.Shown, news.Omitted = len(row.Entries), row.Omitted
	return news, showEntries(row.Entries, news.AgeSeconds)
}

// ownBreakers is like breakersIn for this gateway. It includes those that do not fit into its report.
func (in *Inspector) ownBreakers(now time.Time) (api.BreakerNews, []api.OpenBreaker) {
	all := slices.DeleteFunc(in.opts.APIs.Pipeline().Backends().Breakers(now), func(e breaker.Entry) bool { return e.Normal() })
	return api.BreakerNews{At: api.Instant(now), Shown: len(all)}, showEntries(all, 0)
}

func showEntries(entries []breaker.Entry, ageSeconds float64) (out []api.OpenBreaker) {
	for i := range entries {
		e := &entries[i]
		out = append(out, api.OpenBreaker{Backend: e.Backend, Disabled: e.Disabled, AgeSeconds: ageSeconds, Breaker: showBreaker(&e.Status)})
	}
	return out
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
