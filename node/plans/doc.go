// Package plans loads, checks, distributes and stores plans. A plan is a version of the
// service document together with the files that it references.
//
//	file or admin API ─► compile ─► safety checks ─► compile on peers ─► commit ─► save ─► apply ─► announce
//
// One node, the primary, commits plans. Each promotion of another node starts a new
// term. The other nodes learn of a plan through its head, a small signed record with
// the version and hash, and then fetch and apply it (follow.go). A plan that does not
// compile is rejected, and one that fails a safety check is held (held.go). In both
// cases the last good plan stays active indefinitely, including after a restart
// (lastgood.go).
//
// A plan may also kill a node. The primary holds a plan if a node is lost while checking it
// (peers.go), and a node refuses a plan on which it has died twice (trials.go).
//
// Writing the head commits a plan, so every step that can fail comes before it
// (commit.go). The head lists the plan's ancestors, which lets a node detect that a
// plan in its history was superseded by a promotion. All nodes then copy and report
// that plan (superseded.go). Sequence numbers double as SOA serials, so each promoted
// node takes them from a separate range (serial.go). The primary applies its service
// document only when the file changes (file.go). A plan from a backup keeps its version, so
// it cannot replace a newer one (backup.go).
//
// Only one plan is loaded at a time. Comments call the semaphore that ensures this the
// load lock.
package plans
