package admin

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"meridian/admin/api"
)

// resetFor is how long a breaker cannot trip after it was reset.
const resetFor = 10 * time.Second

// BackendPath names a backend.
type BackendPath struct {
	Name string `path:"name" minLength:"1" maxLength:"80" doc:"Name of the backend" example:"test1"`
}

// object is the backend as an object of package intent.
func (p BackendPath) object() string { return "backend/" + strings.ToLower(p.Name) }

type patchBackendInput struct {
	OrderInput
	BackendPath
	Body api.BackendPatch
}

type tripInput struct {
	OrderInput
	BackendPath
	Body api.BreakerTrip
}

type resetInput struct {
	OrderInput
	BackendPath
	Body api.BreakerReset
}

func (r *routes) addBackends() {
	backends, switches := source{"backends", r.sources.Backends != nil}, r.switches()
	add(r, spec{
		method: http.MethodGet, path: "/v1/backends", id: "listBackends", summary: "The plan's backends as every gateway sees them", needs: backends,
	}, func(ctx context.Context, in *PeerTimeout) (api.Backends, error) {
		ctx, cancel := in.limit(ctx)
		defer cancel()
		all, err := r.sources.Backends.Backends(ctx)
		return api.Backends{Backends: all}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/backends/{name}", id: "getBackend", summary: "One backend as every gateway sees it", needs: backends,
	}, func(ctx context.Context, in *BackendPath) (api.Backend, error) {
		return r.sources.Backends.Backend(ctx, in.Name)
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/breakers", id: "listBreakers", summary: "The breakers that are not closed, at every gateway", needs: backends,
		detail: "As the gateways have reported, within a second of each change; nobody is asked. A gateway's last report stays while it is unreachable, with its age.",
	}, func(ctx context.Context, _ *struct{}) (api.Breakers, error) { return r.sources.Backends.Breakers(ctx) })
	order(r, spec{
		method: http.MethodPatch, path: "/v1/backends/{name}", id: "patchBackend", summary: "Take a backend out of service, or put it back", role: api.Operator, needs: switches,
		detail: "At every gateway. Breakers go on by themselves; null removes the override.",
	}, func(in *patchBackendInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "backendStatus", value: oneOf(b.Disabled, "Disabled", "Enabled"), lease: b.For}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/breakers/{name}/trip", id: "tripBreaker", summary: "Open a backend's breaker at every gateway", role: api.Operator, needs: switches,
		detail: "For a time; then it recovers as after a trip of its own. A backend without a rule can be tripped too.",
	}, func(in *tripInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "breaker", value: new("open"), lease: b.For}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/breakers/{name}/reset", id: "resetBreaker", summary: "Close a backend's breaker at every gateway", role: api.Operator, needs: switches,
		detail: "Ends a trip, its own and an operator's. Nothing trips it for a while; then its rule counts from zero.",
	}, func(in *resetInput) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "breaker", value: new("closed"), lease: cmp.Or(b.For, resetFor.String())}, b.Reason, b.Bypass)
	})
}
