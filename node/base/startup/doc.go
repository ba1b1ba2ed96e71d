// Package startup decides what happens when a component fails while a node starts.
//
// On a node's first start an operator is present, so any failure is fatal. A node
// that has had a plan before may be restarting unattended, and it is more useful
// if it serves what it can. Such a node starts without the failed component,
// reports the failure in the log, the events and the status, and retries every
// second. The same applies to listen addresses that are not available yet.
package startup
