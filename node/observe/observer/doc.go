// Package observer runs a node's health probes and exchanges the results with other
// nodes.
//
//	this node's probes ─► its row of results ─► publisher and other nodes
//	other nodes' rows  ─► publisher, which decides the health status by quorum
//
// The observer saves the health status of all targets, so that it survives a restart.
// It also detects when its own node is overloaded or cannot reach most locations,
// because the node's results are unreliable then.
package observer
