package admin

import (
	"context"
	"net/http"

	"meridian/admin/api"
)

// ListenerPath names a listener.
type ListenerPath struct {
	Name string `path:"name" minLength:"1" maxLength:"63" doc:"Name of the listener" example:"mqtt"`
}

func (r *routes) addListeners() {
	add(r, spec{
		method: http.MethodGet, path: "/v1/listeners", id: "listListeners", summary: "List TCP and UDP listeners and their state at each gateway",
	}, func(ctx context.Context, in *PeerTimeout) (api.Listeners, error) {
		ctx, cancel := in.limit(ctx)
		defer cancel()
		all, err := r.sources.Listeners.Listeners(ctx)
		return api.Listeners{Listeners: all}, err
	})
	add(r, spec{
		method: http.MethodGet, path: "/v1/listeners/{name}", id: "getListener", summary: "Get a listener and its state at each gateway",
	}, func(ctx context.Context, in *ListenerPath) (api.Listener, error) {
		return r.sources.Listeners.Listener(ctx, in.Name)
	})
}
