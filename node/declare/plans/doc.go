// Package plans loads, checks, commits and applies plans. A plan is a version of the
// service document together with the files that it references.
//
//	file or admin API ─► merge ─► compile ─► safety checks ─► compile on peers ─► trial ─► commit ─► save ─► apply ─► announce
//
// One node, the primary, commits plans. Each promotion of another node starts a new
// term. The other nodes learn of a plan through its head, a small signed record with
// the version and hash, and then fetch and apply it (follow.go). A plan that does not
// compile is rejected, and one that fails a safety check is held (checks.go). In both
// cases the last good plan stays active indefinitely, including after a restart
// (bootstrap.go).
//
// A plan may also kill a node. The primary holds a plan if a node is lost while checking it
// (peers.go), and a node refuses a plan on which it has died twice (package crashloop).
//
// Writing the head commits a plan, so every step that can fail comes before it
// (commit.go). If a promotion supersedes a plan, all nodes copy and report that plan. The
// primary applies its service document only when the file changes (file.go). A plan from a
// backup keeps its version, so it cannot replace a newer one (backup.go).
//
// A document is merged against the previous one from its source (documents.go, bases.go), and an undo is the
// merge of a change in reverse (undo.go).
//
// Only one plan is loaded at a time, under the load lock (lock.go).
//
// # Components
//
// [Plans] creates the components and runs their background tasks. They share the read-only
// [Options], and each uses only those that come after it in this list:
//
//	admin API          Status, Archive, Editor
//	changes            executor, resumer, remover, submitter
//	loading            Recompiler, Loader, Bootstrap, Follower
//	steps of a load    committer, Activator, checker, peerCompiler
//	state              serviceFile, merger, Failures, Ownership, loadLock
//	packages           merge, sources, plansync, primary, planstore, crashloop, planhead
package plans
