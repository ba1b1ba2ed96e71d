// Package neverpassed reports health checks that have never passed on any node. Such a check cannot tell
// a working server from a failed one, so failover is off.
//
// Each node saves which checks it has seen pass. Before it reports one, it asks all other nodes. If the
// history is incomplete, it reports nothing, so that a real outage is not blamed on the check.
package neverpassed
