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

// object returns the name of the backend in package intent.
func (p BackendPath) object() string { return "backend/" + strings.ToLower(p.Name) }

// backendInput is the input of an operation that changes a backend or its breaker.
type backendInput[B any] struct {
	MutationParams
	BackendPath
	Body B
}

func (r *routes) addBackends() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/backends", id: "listBackends", summary: "List backends and their state at each gateway",
		limited: filtered,
	}, func(ctx context.Context, in *PeerTimeout) (api.Backends, error) {
		ctx, cancel := in.limit(ctx)
		defer cancel()
		all, err := r.sources.Backends.Backends(ctx)
		return api.Backends{Backends: owned(ctx, r, all, func(v *api.Backend) string { return "backend/" + v.Name })}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/backends/{name}", id: "getBackend", summary: "Get a backend and its state at each gateway",
		limited: ownerOf("backend/{name}"),
	}, func(ctx context.Context, in *BackendPath) (api.Backend, error) {
		return r.sources.Backends.Backend(ctx, in.Name)
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/breakers", id: "listBreakers", summary: "List circuit breakers that are not closed",
		limited: filtered,
		detail:  "The result is built from the reports that gateways send within a second of each change. If a gateway is unreachable, its last report is returned with its age.",
	}, func(ctx context.Context, _ *struct{}) (api.Breakers, error) {
		out, err := r.sources.Backends.Breakers(ctx)
		out.Breakers = owned(ctx, r, out.Breakers, func(v *api.OpenBreaker) string { return "backend/" + v.Backend })
		return out, err
	})
	order(r, spec{
		method: http.MethodPatch, path: "/v1/backends/{name}", id: "patchBackend", summary: "Disable or enable a backend", role: api.Operator,
		limited: ownerOf("backend/{name}"),
		detail:  "Applies to every gateway and does not affect circuit breakers. Set disabled to null to remove the override.",
	}, func(in *backendInput[api.BackendPatch]) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "backendStatus", value: oneOf(b.Disabled, "Disabled", "Enabled"), lease: b.For, closeConnections: b.CloseConnections}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/breakers/{name}/trip", id: "tripBreaker", summary: "Open a backend's breaker at every gateway", role: api.Operator,
		limited: ownerOf("backend/{name}"),
		detail:  "The breaker stays open for the given time, and then recovers as it would after a normal trip. This also works for a backend without a circuit breaker rule.",
	}, func(in *backendInput[api.BreakerTrip]) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "breaker", value: new("open"), lease: b.For}, b.Reason, b.Bypass)
	})
	order(r, spec{
		method: http.MethodPost, path: "/v1/breakers/{name}/reset", id: "resetBreaker", summary: "Close a backend's breaker at every gateway", role: api.Operator,
		limited: ownerOf("backend/{name}"),
		detail:  "Closes the breaker, whether it was opened by failures or by an operator. It cannot trip during the given time, and afterwards its failure count starts from zero.",
	}, func(in *backendInput[api.BreakerReset]) ordered[api.Change] {
		b := in.Body
		return r.set(setting{object: in.object(), property: "breaker", value: new("closed"), lease: cmp.Or(b.For, resetFor.String())}, b.Reason, b.Bypass)
	})
}
