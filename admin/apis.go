package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

func (r *routes) addAPIs() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/apis", id: "listAPIs", summary: "List APIs with their routes, backends and policies",
		limited: filtered,
		detail:  "Policies are listed by element name and position. Their attributes and text are left out, because they may contain secrets.",
	}, func(ctx context.Context, _ *struct{}) (api.APIs, error) {
		out, err := r.sources.APIs.APIs(ctx)
		out.APIs = owned(ctx, r, out.APIs, func(v *api.API) string { return "api/" + v.Name })
		return out, err
	})
}
