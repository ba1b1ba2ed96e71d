// Package failovercheck finds out beforehand whether clients would leave a location that is lost.
//
// For each location in turn, it runs the real quorum on the rows that the other nodes have really
// sent, as if that location had gone silent, and builds the snapshot that DNS would then answer from:
//
//	rows ─► Quorum.IfLost ─► decisions ─► Live.Obstacles ─► status, metric, drills
//
// It has no rules of its own about health, and changes nothing.
package failovercheck
