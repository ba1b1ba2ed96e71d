// Package admin serves the admin API of a node: liveness, readiness, metrics,
// and under /v1 the node's answers with explanations, its state, and orders.
// Package admin/api has the wire types, admin/client the client.
//
// A request passes, in this order: connection limit, TLS and timeouts, audit
// trail (which writes when the answer is made), panic guard, metrics,
// authentication (gate), Host and path check, cross-origin check, admission,
// rate of changes, concurrency limit, body limit, ServeMux, least role of the
// operation, huma's validation, handler, source. Every error answer is a
// problem document (RFC 9457); api.Kind.Status is the table to statuses.
//
// Options defines when a caller has to authenticate; beyond loopback always.
// The package does not import node: its data and operations come from Sources,
// which node implements. New binds, Start serves, Shutdown drains; several
// servers may run in one process.
package admin
