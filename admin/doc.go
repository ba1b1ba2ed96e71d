// Package admin serves a node's admin API: liveness, readiness and metrics, and the
// operations under /v1 that explain DNS answers, show state and make changes. The wire
// types are in admin/api and the client is in admin/client.
//
// A request passes through these steps in order: connection limit, TLS and timeouts,
// audit trail (written when the response is ready), panic recovery, metrics,
// authentication (gate), Host and path checks, cross-origin check, rejection of
// unauthenticated callers, rate limit for changes, concurrency limit, body size limit,
// ServeMux, role and profile check, huma's validation, handler and source. Every error response is
// a problem document (RFC 9457), and api.Kind.Status maps its kind to an HTTP status.
//
// Options determines when callers must authenticate. They always must on a non-loopback
// address. This package does not import node; it gets its data and operations from
// Sources, which node implements. New binds the listeners, Start serves them and
// Shutdown drains them. One process can run several servers.
package admin
