// Package planstore stores plans on disk: the last good plan, which a node restarts with, and the
// history. It does not call other nodes.
//
// A head lists its plan's ancestors, which lets the history detect that one of its plans was
// superseded by a promotion (superseded.go).
//
// The load lock in comments is that of package plans.
package planstore
