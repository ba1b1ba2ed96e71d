// Package current is what a node serves: the compiled plan with operators'
// orders, verdicts of probes and addresses of names folded in, published as one
// immutable value.
//
//	Bundle ─► Compiler ─► Generation ┐
//	orders, verdicts, addresses ─────┴► Publisher (one goroutine) ─► Live ─► DNS, gateway, admin API
//
// Other packages send changes to the Publisher, and read the Live value that it
// stored last. The effects of a new plan are computed before it is published:
// what changes (Compare), and what must not happen by accident (Dangers).
//
// A new learned table or geo database changes only the client table of a
// generation. The Publisher rebuilds that in the background (rebuild.go).
//
// It does not depend on the node, the cluster or the disk: functions and values
// are passed in.
package current
