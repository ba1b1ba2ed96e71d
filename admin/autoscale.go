package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"meridian/admin/api"
)

type scalingsInput struct {
	Limit    int    `query:"limit" default:"100" minimum:"1" maximum:"1000" doc:"Maximum number of entries to return"`
	Location string `query:"location" maxLength:"255" doc:"Return only changes for this location, given by ID or name"`
}

func (r *routes) addAutoscale() {
	scaled := r.sources.Autoscale
	add(r, spec{
		method: http.MethodGet, path: "/v1/autoscale", id: "listAutoscale", summary: "List the scaling state of all locations",
		detail: "A unit is a node with the gateway role. The result includes the latest rule evaluation from the node that scales each location.",
	}, func(ctx context.Context, _ *struct{}) (api.AutoscaleList, error) {
		all, err := scaled.Autoscale(ctx, "")
		for i := range all {
			all[i].History = nil
		}
		return api.AutoscaleList{Locations: all}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/autoscale/{id}", id: "getAutoscale", summary: "Get the scaling state of a location",
	}, func(ctx context.Context, in *LocationPath) (api.Autoscale, error) {
		all, err := scaled.Autoscale(ctx, r.sources.Names.LocationID(in.ID))
		if err != nil || len(all) == 0 {
			return api.Autoscale{}, err
		}
		return all[0], nil
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/scalings", id: "listScalings", summary: "List scaling operations, newest first",
		detail: "Up to 50 operations are stored for each location.",
	}, r.scalings)
	order(r, spec{
		method: http.MethodPut, path: "/v1/autoscale/{id}/units", id: "orderUnits", summary: "Set the number of units in a location", role: api.Operator,
		detail: "Any node accepts the request, and a node in the location that has a scaling driver executes it. The number stays until an autoscale rule fires or it is outside the autoscale limits.",
	}, func(in *locationInput[api.UnitsOrder]) ordered[api.Change] {
		id := r.sources.Names.LocationID(in.ID)
		return ordered[api.Change]{"location/" + id, in.Body.Reason, nil, withArgs(scaled.OrderUnits, id, in.Body.Units)}
	})
}

// scalings lists the scaling operations of one location or of all locations.
func (r *routes) scalings(_ context.Context, in *scalingsInput) (out api.Scalings, err error) {
	location := ""
	if in.Location != "" {
		location = r.sources.Names.LocationID(in.Location)
	}
	out.Scalings, err = r.sources.Autoscale.Scalings(location)
	slices.SortStableFunc(out.Scalings, func(a, b api.Scaling) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Location, b.Location)) })
	out.Scalings, out.Page = firstPage(out.Scalings, in.Limit)
	return out, err
}
