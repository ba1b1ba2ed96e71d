package admin

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
)

// OpenAPI returns the OpenAPI 3.1 document of the API, indented.
func OpenAPI() ([]byte, error) {
	m, err := newMetrics(nil)
	if err != nil {
		return nil, err
	}
	r := newRoutes(Options{}.withDefaults(), m, nil, http.NewServeMux())
	document, err := json.MarshalIndent(r.huma.OpenAPI(), "", "  ")
	return append(document, '\n'), err
}

// Monitors and Public report whether a request needs no authentication.
var Monitors, Public = monitors, public

// NewHandler returns the handler of a server. Its streams end after the stored events.
func NewHandler(s Sources) (http.Handler, error) {
	registry := prometheus.NewRegistry()
	m, err := newMetrics(registry)
	if err != nil {
		return nil, err
	}
	closing := make(chan struct{})
	close(closing)
	o := Options{Gatherer: registry, Sources: s}.withDefaults()
	return newHandler(o, m, closing, newGate(o, nil)), nil
}

// WithCaller returns a copy of a request that has arrived from the given address.
func WithCaller(r *http.Request, remote string, beyond bool) *http.Request {
	return r.Clone(context.WithValue(r.Context(), callerKey{}, &caller{remote: remote, source: remote, beyond: beyond}))
}
