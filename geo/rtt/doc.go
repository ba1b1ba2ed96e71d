// Package rtt learns from measured round-trip times which locations are fastest
// for which clients.
//
//	gateways, posted samples ─► Batch ─► Estimator ─► Table ─► geo.Source.Table ─► routing
//
// The package is pure: it has no clock, randomness, lock or log. node/latency
// moves batches and tables between the nodes.
package rtt
