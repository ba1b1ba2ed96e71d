// Package history stores what has happened in the cluster, and copies it to every node.
//
// Each node appends records to its own segments of a few streams (store.go). It sends new records
// to a few other nodes every second, and fetches whatever it has missed from any of them
// (replicate.go). So a node can answer from its own disk after a region is gone.
//
// History is too large for package replica, which keeps its tables in memory, and it may be lost
// without harm: nothing that serves traffic waits for it or reads it. Each stream has a share of
// the size limit, so a busy one cannot displace the others. The audit and drill streams have limits of
// their own. The response to a change waits briefly until another node has its audit record (deliver.go).
//
// Packages audit, timeline, incident, replay and drillrunner define the records, and answer questions from them.
package history
