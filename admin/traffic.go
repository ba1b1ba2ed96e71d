package admin

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"meridian/admin/api"
)

// TrafficParams select a period of the stored traffic.
type TrafficParams struct {
	Since   time.Time `query:"since" doc:"Start of the period. The default is an hour before its end"`
	Until   time.Time `query:"until" doc:"End of the period. The default is now"`
	Profile string    `query:"profile" maxLength:"255" doc:"Include only this profile. Required for a token that is limited to profiles" example:"contoso"`
}

type incidentReportInput struct {
	TrafficParams
	Location string `query:"location" maxLength:"255" doc:"Include only the faults and requests in this location" example:"westus2"`
	Format   string `query:"format" default:"json" enum:"json,markdown,html"`
}

// trafficQuery authorizes a request, and converts its parameters.
func (r *routes) trafficQuery(ctx context.Context, in TrafficParams) (api.TrafficQuery, error) {
	if in.Profile != "" {
		in.Profile = r.sources.Owners.ProfileName(in.Profile)
	}
	return api.TrafficQuery{Since: in.Since, Until: in.Until, Profile: in.Profile}, r.mustOwnProfile(ctx, in.Profile)
}

func (r *routes) traffic(ctx context.Context, in *TrafficParams) (api.Traffic, error) {
	q, err := r.trafficQuery(ctx, *in)
	switch {
	case err != nil:
		return api.Traffic{}, err
	case *in == TrafficParams{}:
		return r.sources.Traffic.Traffic(ctx)
	}
	return r.sources.Incidents.PastTraffic(ctx, q)
}

func (r *routes) incidentReport(ctx context.Context, in *incidentReportInput) (*rawAnswer, error) {
	q, err := r.trafficQuery(ctx, in.TrafficParams)
	if err != nil {
		return nil, err
	}
	if in.Location != "" {
		q.Location = cmp.Or(r.sources.Names.LocationID(in.Location), in.Location)
	}
	q.Visible = r.visibleEvents(ctx)
	report, err := r.sources.Incidents.IncidentReport(ctx, q, in.Format)
	return &rawAnswer{ContentType: report.ContentType, Body: report.Body}, err
}

func (r *routes) addTraffic() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/traffic", id: "getTraffic", summary: "Get DNS answers, requests, errors and latency by location",
		detail:  "Without parameters, returns the last hour, based on the reports that this node has received from all nodes. With any parameter, reads the stored history.",
		limited: checked,
	}, r.traffic)
	serve(r, spec{
		method: http.MethodGet, path: "/v1/report", id: "getIncidentReport", summary: "Get a report of the incidents in a period",
		limited: checked, responses: reportResponses(),
	}, r.incidentReport)
	add(r, spec{
		method: http.MethodGet, path: "/v1/places", id: "listPlaces", summary: "List client places and the locations that they are sent to",
		limited: checked,
	}, func(ctx context.Context, in *struct {
		Profile string `query:"profile" maxLength:"255" doc:"Profile whose routing to show" example:"contoso"`
	},
	) (api.Places, error) {
		if in.Profile != "" {
			if err := r.mustOwnProfile(ctx, in.Profile); err != nil {
				return api.Places{}, err
			}
		}
		all, err := r.sources.Places.Places(ctx, in.Profile)
		return api.Places{Places: all}, err
	})
}
