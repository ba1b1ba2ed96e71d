package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addTraffic() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/traffic", id: "getTraffic", summary: "Get the last hour of DNS answers, requests, errors and latency by location",
		detail: "Covers all nodes, based on the reports that this node has received.", needs: source{"traffic", r.sources.Traffic != nil},
	}, func(ctx context.Context, _ *struct{}) (api.Traffic, error) { return r.sources.Traffic.Traffic(ctx) })
	add(r, spec{
		method: http.MethodGet, path: "/v1/places", id: "listPlaces", summary: "List client places and the locations that they are sent to",
		limited: checked,
		needs:   source{"DNS server", r.sources.Places != nil},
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
