package admin

import (
	"cmp"
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"meridian/admin/api"
)

// LatencySource shows the learned table. A client is an address, a network, a geographic
// code, or empty for all (api.Invalid otherwise).
type LatencySource interface {
	Latency(ctx context.Context) (api.Latency, error)
	LatencyEntries(ctx context.Context, client string, limit int) (api.LatencyEntries, error)
	ExportLatency(ctx context.Context, all bool) (api.LatencyExport, error)
}

// LatencyWriter changes the learned table. AddSamples uses name in error messages. It
// adds nothing if the file has an error (api.Invalid) or learning is off (api.Conflict).
// ResetLatency returns when the reachable nodes have the empty table.
type LatencyWriter interface {
	AddSamples(ctx context.Context, name string, csv []byte, dryRun bool) (api.AcceptedSamples, error)
	ResetLatency(ctx context.Context, t api.ChangeOptions) (api.Change, error)
}

type latencyEntriesInput struct {
	Client string `query:"client" maxLength:"64" doc:"Address, network or geographic code; default: all entries" example:"198.51.100.7"`
	Limit  int    `query:"limit" default:"100" minimum:"1" maximum:"10000" doc:"Maximum number of entries"`
}

type exportLatencyInput struct {
	All bool `query:"all" doc:"Include every measured time, even if the result is not suitable for geo.latency"`
}

type csvResponse struct {
	ContentType string `header:"Content-Type"`
	OmittedRows int    `header:"Meridian-Omitted-Rows" doc:"Number of additional rows that all=true would return"`
	Body        []byte
}

// LatencyWriteInput has the parameters of a change to the learned table. The type is
// exported because huma looks at exported fields only.
type LatencyWriteInput struct {
	DryRun bool   `query:"dryRun" doc:"Check the request and report its effect without changing anything"`
	Key    string `header:"Idempotency-Key" maxLength:"128" pattern:"^[!-~]*$" doc:"If a caller repeats a request with the same key at the same node, it is executed once"`
}

// audit adds the request's details to its entry in the audit log, and returns the entry.
func (in *LatencyWriteInput) audit(ctx context.Context, reason string) *api.AuditEntry {
	e := auditOf(ctx)
	e.Target, e.Reason, e.DryRun = "latency", reason, in.DryRun
	return e
}

type samplesInput struct {
	LatencyWriteInput
	Name    string `query:"name" maxLength:"255" doc:"File name to use in error messages"`
	Reason  string `query:"reason" maxLength:"1024" doc:"Reason for the audit log"`
	RawBody []byte `contentType:"text/csv"`
}

type resetLatencyInput struct {
	LatencyWriteInput
	Body *api.Reason
}

func (r *routes) addLatency() {
	table := r.sources.Latency
	add(r, spec{
		method: http.MethodGet, path: "/v1/latency", id: "getLatency", summary: "Summarize learned latency",
		detail: "Reports the measurements by location and country, and the time that routing by them saves or would save.",
	}, func(ctx context.Context, _ *struct{}) (api.Latency, error) { return table.Latency(ctx) })
	add(r, spec{
		method: http.MethodGet, path: "/v1/latency/entries", id: "listLatencyEntries", summary: "List entries of the learned table",
	}, func(ctx context.Context, in *latencyEntriesInput) (api.LatencyEntries, error) {
		return table.LatencyEntries(ctx, in.Client, in.Limit)
	})
	serve(r, spec{
		method: http.MethodGet, path: "/v1/latency/export", id: "exportLatency", summary: "Export the learned table as CSV",
		detail: "The result can be used as geo.latency. It omits times with too few samples, and is limited to the 20,000 busiest networks and 6 MiB.",
		responses: okResponse("Rows of client, location, ms, samples and updated",
			"text/csv", &huma.Schema{Type: huma.TypeString}),
	}, func(ctx context.Context, in *exportLatencyInput) (*csvResponse, error) {
		e, err := table.ExportLatency(ctx, in.All)
		return &csvResponse{ContentType: "text/csv; charset=utf-8", OmittedRows: e.OmittedRows, Body: []byte(e.CSV)}, err
	})
	r.addLatencyWrites()
}

func (r *routes) addLatencyWrites() {
	writer := r.sources.LatencyEdit
	post := spec{
		method: http.MethodPost, path: "/v1/latency/samples", id: "addLatencySamples", summary: "Add round-trip time samples", role: api.Operator, large: true,
		detail: "The body is CSV with the columns client, location and ms, and one sample per row: at most 16 MiB and 1,000,000 rows. " +
			"A client is an address, a network or a geographic code. If any row is invalid, nothing is added.",
	}
	add(r, post, func(ctx context.Context, in *samplesInput) (api.AcceptedSamples, error) {
		entry := in.audit(ctx, in.Reason)
		accepted, err := once(ctx, r.replays, post, in, in.Key, func() (api.AcceptedSamples, error) {
			return writer.AddSamples(ctx, cmp.Or(in.Name, "samples"), in.RawBody, in.DryRun)
		})
		if err == nil {
			entry.Note = api.Counted(accepted.Samples, "sample") + " for " + api.Counted(accepted.Clients, "client")
		}
		return accepted, err
	})
	reset := spec{
		method: http.MethodPost, path: "/v1/latency/reset", id: "resetLatency", summary: "Delete the learned table", role: api.Operator,
		detail: "Deletes all measurements in the cluster. With geo.learn: apply, clients that had moved return to their default locations immediately.",
	}
	add(r, reset, func(ctx context.Context, in *resetLatencyInput) (api.Change, error) {
		t := api.ChangeOptions{By: PrincipalOf(ctx).Name, Reason: orNone(in.Body).Reason, DryRun: in.DryRun}
		in.audit(ctx, t.Reason)
		return once(ctx, r.replays, reset, in, in.Key, func() (api.Change, error) { return writer.ResetLatency(ctx, t) })
	})
}
