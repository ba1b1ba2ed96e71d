// Package causes groups problems by their common cause, and describes the effect of each cause on clients.
//
//	health of targets, silent nodes ─► failures.go ─► the cause of each failing target and backend
//	problems ────────────────────────► group.go ────► one api.Cause for each, with effects.go
//
// The status, notifications and the history all use a Finder, so they agree. It only reads the
// published state, and never decides whether something is down.
//
// A failure gets the widest cause that the evidence supports: its location, the address that it shares
// with others, or its service. The ID of a cause changes when it becomes wider.
package causes
