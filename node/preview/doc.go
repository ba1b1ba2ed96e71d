// Package preview answers what a change would do to clients:
//
//	who asked every name server ─► clients ┐
//	orders and plan as they would be ──────┴► package forecast ─► admin API
//
// The snapshot after the change is made as that of a dry run. Nothing is changed.
package preview
