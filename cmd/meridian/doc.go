// Command meridian runs a node of a service, and is the client of running
// nodes.
//
// It owns flags, signals, output and exit codes; everything else is node's.
// newRoot lists the verbs.
package main
