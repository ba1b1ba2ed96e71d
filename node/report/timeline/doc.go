// Package timeline stores a node's events in the history, and lists those of the whole cluster.
//
// Every node records what it sees, tagged with the profiles and locations concerned (scope.go). A
// query reads the records of all nodes (query.go), and combines those that describe the same
// occurrence (merge.go). Recording therefore needs no leader, and continues on both sides of a
// partition. What a node believed while it was cut off is marked as its own view (contact.go).
package timeline
