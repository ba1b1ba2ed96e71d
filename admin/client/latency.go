package client

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"meridian/admin/api"
)

// Latency summarizes the learned table.
func (c *Client) Latency(ctx context.Context) (api.Latency, error) {
	return get[api.Latency](ctx, c, "/v1/latency", nil)
}

// LatencyEntries lists the entries for an address, a network or a geographic code, or all
// entries if client is empty. A limit of 0 means the server's default.
func (c *Client) LatencyEntries(ctx context.Context, client string, limit int) (api.LatencyEntries, error) {
	return get[api.LatencyEntries](ctx, c, "/v1/latency/entries", queryOf("client", client, "limit", nonZero(limit)))
}

// ExportLatency returns the learned table as CSV. Unless all is set, it is limited to
// what is suitable for geo.latency.
func (c *Client) ExportLatency(ctx context.Context, all bool) (api.LatencyExport, error) {
	query := queryOf("all", strconv.FormatBool(all))
	csv, header, err := c.doRaw(ctx, call{method: http.MethodGet, path: "/v1/latency/export", query: query})
	if err != nil {
		return api.LatencyExport{}, err
	}
	omitted, _ := strconv.Atoi(header.Get(api.OmittedRowsHeader)) // 0 if it is missing
	return api.LatencyExport{CSV: string(csv), OmittedRows: omitted}, nil
}

// samplesWait is added to the timeout when posting samples. It is as long as a node may
// work on them, because giving up earlier would leave a large file partly added.
const samplesWait = 25 * time.Second

// AddSamples posts a CSV file of samples. The name appears in error messages. Of the
// terms, only Reason, DryRun and Key apply.
func (c *Client) AddSamples(ctx context.Context, name string, csv []byte, t api.ChangeOptions) (api.AcceptedSamples, error) {
	return mutate[api.AcceptedSamples](ctx, c, call{
		method: http.MethodPost, path: "/v1/latency/samples", query: queryOf("name", name, "reason", t.Reason),
		header: http.Header{"Content-Type": {"text/csv"}}, body: rawBody(csv), wait: samplesWait,
	}, api.ChangeOptions{DryRun: t.DryRun, Key: t.Key})
}

// ResetLatency deletes the learned table in the whole cluster. Of the terms, only
// Reason, DryRun and Key apply.
func (c *Client) ResetLatency(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
	return c.change(ctx, http.MethodPost, "/v1/latency/reset", api.Reason{Reason: t.Reason}, api.ChangeOptions{DryRun: t.DryRun, Key: t.Key})
}
