// Package plans reads, checks, distributes and keeps plans.
//
//	file, API or another node ─► compiled ─► dangers checked, compiled by other nodes ─► in service ─► kept on disk ─► announced
//
// One node writes the plan, under a term; promoting another begins the next
// term. A plan that cannot be used, or would do something that must not happen
// by accident, changes nothing: the last good plan stays in service without
// limit, also after a restart.
//
// Writing the head commits a plan (commit.go): whatever can fail happens before.
// The head names the plan's ancestors, so a node can tell that a plan in its
// history was superseded by a promotion; all nodes then copy and report that plan
// (superseded.go). Sequence numbers are SOA serials, and each promoted node takes
// them from its own range (serial.go). The primary applies its file only when the
// file changes (file.go).
package plans
