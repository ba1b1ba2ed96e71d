// Package apiproxy runs the request pipeline of a gateway. It applies the APIs, backends
// and overrides of the active plan, probes the backends, and provides the identities,
// loggers and cache that the node file defines for policies.
package apiproxy
