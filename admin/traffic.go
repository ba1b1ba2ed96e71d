package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addTraffic() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/traffic", id: "getTraffic", summary: "Answers, requests, errors and latency of the last hour, by location",
		detail: "Of all nodes, as reported to the node that is asked.", needs: source{"traffic", r.sources.Traffic != nil},
	}, func(ctx context.Context, _ *struct{}) (api.Traffic, error) { return r.sources.Traffic.Traffic(ctx) })
	add(r, spec{
		method: http.MethodGet, path: "/v1/places", id: "listPlaces", summary: "Places of clients, and where they are sent",
		needs: source{"DNS server", r.sources.Places != nil},
	}, func(ctx context.Context, in *struct {
		Profile string `query:"profile" maxLength:"255" doc:"Name of the profile that sends them" example:"contoso"`
	},
	) (api.Places, error) {
		all, err := r.sources.Places.Places(ctx, in.Profile)
		return api.Places{Places: all}, err
	})
}
