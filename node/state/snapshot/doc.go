// Package snapshot compiles plans and defines the state that a node serves.
//
// The Compiler turns a service document into a Generation. A Live combines that with the
// overrides, the health statuses and the resolved addresses. Both are immutable.
//
//	service document ─► Compiler ─► Generation ┐
//	overrides, health statuses, addresses ─────┴► publisher ─► Live ─► DNS, gateway, admin API
//
// Live.Assess says how far a location can be used, and why (assessment.go). It is the only place
// outside package routing that combines health, overrides and drills.
//
// Package publisher builds each new Live, and package safety examines a plan before it is
// applied.
//
// The package does not talk to other nodes and keeps no state files.
package snapshot
