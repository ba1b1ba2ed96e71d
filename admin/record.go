package admin

import (
	"context"
	"net/http"
	"strings"

	"meridian/admin/api"
)

// RecordPath names a record.
type RecordPath struct {
	Name string `path:"name" minLength:"1" maxLength:"1024" doc:"Record name. The trailing dot is optional" example:"_acme-challenge.www.example.com"`
}

type setRecordInput struct {
	MutationParams
	RecordPath
	Body api.RecordOrder
}

type deleteRecordInput struct {
	MutationParams
	ReasonInput
	RecordPath
	Text string `query:"text" maxLength:"1024" doc:"Delete only the record with this text. By default, all temporary records at the name are deleted"`
}

func (r *routes) addRecords() {
	records := r.sources.Records
	add(r, spec{
		method: http.MethodGet, path: "/v1/records", id: "listRecords", summary: "List temporary TXT records",
	}, func(ctx context.Context, _ *struct{}) (api.TextRecords, error) {
		all, err := records.Records(ctx)
		return api.TextRecords{Records: all}, err
	})
	order(r, spec{
		method: http.MethodPut, path: "/v1/records/{name}", id: "setRecord", summary: "Set a temporary TXT record", role: api.RecordWriter,
		detail: "All name servers serve the record alongside those in the plan until it expires. A name can have several records.",
	}, func(in *setRecordInput) ordered[api.Change] {
		return ordered[api.Change]{"record/" + in.Name, in.Body.Reason, nil, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return records.SetRecord(ctx, in.Name, in.Body, t)
		}}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/records/{name}", id: "deleteRecord", summary: "Delete a temporary TXT record", role: api.RecordWriter,
	}, func(in *deleteRecordInput) ordered[api.Change] {
		return ordered[api.Change]{"record/" + in.Name, in.Reason, in.Bypass, func(ctx context.Context, t api.ChangeOptions) (api.Change, error) {
			return records.DeleteRecord(ctx, in.Name, in.Text, t)
		}}
	})
	r.addChallenges()
}

// addChallenges registers the endpoints of lego's httpreq DNS provider, which many ACME
// clients support. These clients send the token as the basic authentication password.
func (r *routes) addChallenges() {
	records := r.sources.Records
	order(r, spec{
		method: http.MethodPost, path: "/v1/httpreq/present", id: "presentChallenge", summary: "Set the record of an ACME challenge", role: api.RecordWriter,
		detail: "For clients that speak the protocol of lego's httpreq provider or Caddy's acmeproxy module.",
	}, func(in *orderOf[api.Challenge]) ordered[api.ChallengeChange] {
		return ordered[api.ChallengeChange]{"record/" + strings.TrimSuffix(in.Body.FQDN, "."), "", nil, func(ctx context.Context, t api.ChangeOptions) (api.ChallengeChange, error) {
			change, err := records.SetRecord(ctx, in.Body.FQDN, api.RecordOrder{Text: in.Body.Value, TTL: new(challengeTTL)}, t)
			return challengeChange(change, in.Body), err
		}}
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/httpreq/cleanup", id: "cleanUpChallenge", summary: "Delete the record of an ACME challenge", role: api.RecordWriter,
	}, func(in *orderOf[api.Challenge]) ordered[api.ChallengeChange] {
		return ordered[api.ChallengeChange]{"record/" + strings.TrimSuffix(in.Body.FQDN, "."), "", nil, func(ctx context.Context, t api.ChangeOptions) (api.ChallengeChange, error) {
			change, err := records.DeleteRecord(ctx, in.Body.FQDN, in.Body.Value, t)
			return challengeChange(change, in.Body), err
		}}
	})
}

func challengeChange(change api.Change, c api.Challenge) api.ChallengeChange {
	change.Value = c.Value
	return api.ChallengeChange{Change: change, FQDN: c.FQDN}
}

// challengeTTL is the TTL of challenge records in seconds. It is short so that
// resolvers do not cache an old challenge.
const challengeTTL = 5
