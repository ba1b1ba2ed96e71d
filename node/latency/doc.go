// Package latency learns the round-trip times between clients and locations, and
// keeps one learned table for the whole cluster.
package latency
