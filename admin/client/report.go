package client

import (
	"context"
	"net/http"
	"net/url"

	"meridian/admin/api"
)

// IncidentReport returns the report of a period. The format is json, markdown or html.
func (c *Client) IncidentReport(ctx context.Context, q api.TrafficQuery, format string) (api.DrillReport, error) {
	pairs := append(periodFilters(q.Since, q.Until), "profile", q.Profile, "location", q.Location, "format", format)
	return c.report(ctx, "/v1/report", queryOf(pairs...))
}

func (c *Client) report(ctx context.Context, path string, query url.Values) (api.DrillReport, error) {
	req := call{method: http.MethodGet, path: path, query: query, header: http.Header{"Accept": {"*/*"}}}
	body, header, err := c.doRaw(ctx, req)
	return api.DrillReport{Body: body, ContentType: header.Get("Content-Type")}, err
}
