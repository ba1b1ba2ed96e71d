// Package current compiles plans and publishes the state that a node serves.
//
// The Compiler turns a service document into a Generation. The Publisher combines that
// with the overrides, the health statuses and the resolved addresses into an immutable
// Live, which readers load from an atomic pointer:
//
//	service document ─► Compiler ─► Generation ┐
//	overrides, health statuses, addresses ─────┴► Publisher ─► Live ─► DNS, gateway, admin API
//
// Only the Publisher's goroutine builds a Live. Other packages queue updates through
// its methods (updates.go). When a geo database or the learned latency table changes,
// it rebuilds the client table in the background (rebuild.go).
//
// A plan can be examined before it is applied. Compare lists the answers that would
// change, and CheckSafety runs the safety checks.
//
// The package does not talk to other nodes and keeps no state files.
package current
