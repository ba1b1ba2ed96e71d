// Package dns tests the name server with real resolvers and clients: zones, DNSSEC, health checks,
// learned latency and the query log.
package dns
