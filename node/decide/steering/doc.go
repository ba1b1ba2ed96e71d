// Package steering runs automatic steering in a cluster. The rules are in routing/steering.
//
//	gateway ─► Gates ─► usage, every second ─► the owner's steering.Controller
//	gateway, name server ◄─ decisions, in the response ◄┘
//
// The owner is chosen by members.Owners, so each side of a partition has its own. A node that
// takes over continues from the last decisions that it or its callers received. Decisions are never
// stored, and a node drops them if it gets no new ones for half a minute. An idle cluster makes no calls.
//
// Reports of DNS-only locations travel with the usage (probes.go, reports.go). Each node puts the
// decisions into words once (findings.go), for its status, events, traces and metrics.
package steering
