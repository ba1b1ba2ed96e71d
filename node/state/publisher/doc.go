// Package publisher keeps the state that a node serves up to date.
//
// The Publisher combines the plan with the overrides, the health statuses and the resolved
// addresses into a snapshot.Live, which readers load from an atomic pointer.
//
// Only its goroutine publishes. Other packages queue updates through its methods
// (updates.go). When a geo database or the learned latency table changes, it rebuilds the
// client table in the background (rebuild.go).
package publisher
