// Package playbook defines a playbook, which is a list of steps that move services out of a location and
// back, and the log of a run. It does no I/O.
//
// A run has no state other than its log. Each node adds entries for what it does, and Run.Head chooses the
// same latest entry on every node. Every command of an operator begins a new turn, which makes the node that
// received it the one that executes the steps. Nodes never take over on their own, so a partition or a restart
// can stop a run, but cannot repeat a step.
package playbook
