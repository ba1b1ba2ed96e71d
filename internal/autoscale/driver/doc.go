// Package driver changes the number of units of a location: the replicas of a
// Kubernetes workload, what a webhook or a command looks after, or processes on
// this machine.
//
//	Order ─► Driver.Scale ─► done, or an error and when to try again
//
// Drivers do what they are asked, once for each call. When to ask, and again
// after an error, is decided by who owns them.
package driver
