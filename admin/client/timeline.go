package client

import (
	"context"
	"time"

	"meridian/admin/api"
)

// Timeline lists the newest events of the cluster that match q.
func (c *Client) Timeline(ctx context.Context, q api.EventQuery) (api.Events, error) {
	query := queryOf(append(eventFilters(q), "timeline", "true", "limit", nonZero(q.Limit))...)
	return get[api.Events](ctx, c, "/v1/events", query)
}

// eventFilters returns the arguments of queryOf for the filters of q.
func eventFilters(q api.EventQuery) []string {
	return append(periodFilters(q.Since, q.Until), "profile", q.Profile, "location", q.Location, "type", q.Type)
}

// periodFilters returns the arguments of queryOf for the times that are not zero.
func periodFilters(since, until time.Time) (pairs []string) {
	for name, t := range map[string]time.Time{"since": since, "until": until} {
		if !t.IsZero() {
			pairs = append(pairs, name, t.UTC().Format(time.RFC3339Nano))
		}
	}
	return pairs
}
