package admin

import (
	"cmp"
	"context"
	"net/http"

	"meridian/admin/api"
)

// CacheSource purges the caches of all gateways. The server has validated the selection. An
// unknown API is api.NotFound. A failure at a gateway is part of the result, not an error.
type CacheSource interface {
	PurgeCache(ctx context.Context, p api.CachePurge) (api.CachePurged, error)
}

func (r *routes) addCache() {
	add(r, spec{
		method: http.MethodPost, path: "/v1/cache/purge", id: "purgeCache", summary: "Purge cached responses and values on all gateways",
		limited: checked,
		role:    api.Operator,
		detail:  "A gateway that cannot be reached applies the purge when it is back, and complete is false.",
	}, func(ctx context.Context, in *struct{ Body api.CachePurge }) (api.CachePurged, error) {
		p := in.Body
		if err := p.Validate(); err != nil {
			return api.CachePurged{}, err
		}
		switch e := auditOf(ctx); {
		case p.All:
			e.Target = "cache"
		case p.Key != "":
			e.Target = "cache/value" // the key may contain a credential
		default:
			e.Target = "cache/responses/" + cmp.Or(p.API, "*") + p.Path
		}
		if err := r.mustOwn(ctx, "api/"+p.API); err != nil {
			return api.CachePurged{}, err
		}
		return r.sources.Cache.PurgeCache(ctx, p)
	})
}
