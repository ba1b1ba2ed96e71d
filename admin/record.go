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
		do := withArgs(records.SetRecord, in.Name, in.Body)
		return ordered[api.Change]{"record/" + in.Name, in.Body.Reason, nil, do}
	})
	order(r, spec{
		method: http.MethodDelete, path: "/v1/records/{name}", id: "deleteRecord", summary: "Delete a temporary TXT record", role: api.RecordWriter,
	}, func(in *deleteRecordInput) ordered[api.Change] {
		do := withArgs(records.DeleteRecord, in.Name, in.Text)
		return ordered[api.Change]{"record/" + in.Name, in.Reason, in.Bypass, do}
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
		record := api.RecordOrder{Text: in.Body.Value, TTL: new(challengeTTL)}
		return challengeChange(in.Body, withArgs(records.SetRecord, in.Body.FQDN, record))
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/httpreq/cleanup", id: "cleanUpChallenge", summary: "Delete the record of an ACME challenge", role: api.RecordWriter,
	}, func(in *orderOf[api.Challenge]) ordered[api.ChallengeChange] {
		return challengeChange(in.Body, withArgs(records.DeleteRecord, in.Body.FQDN, in.Body.Value))
	})
}

// challengeChange describes a change whose response repeats the challenge.
func challengeChange(c api.Challenge, do changeFunc[api.Change]) ordered[api.ChallengeChange] {
	repeating := func(ctx context.Context, t api.ChangeOptions) (api.ChallengeChange, error) {
		change, err := do(ctx, t)
		change.Value = c.Value
		return api.ChallengeChange{Change: change, FQDN: c.FQDN}, err
	}
	return ordered[api.ChallengeChange]{target: "record/" + strings.TrimSuffix(c.FQDN, "."), do: repeating}
}

// challengeTTL is the TTL of challenge records in seconds. It is short so that
// resolvers do not cache an old challenge.
const challengeTTL = 5
