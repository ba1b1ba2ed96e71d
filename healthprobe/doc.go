// Package healthprobe probes targets and decides which of them are healthy.
//
// It contains the probers (protocol.go) and their schedule. A Tracker turns the
// probe results for one target into this node's view of its health (a Verdict). Each
// probing node, called an observer, sends its view of all targets to the other nodes as
// a Row. A Quorum combines the rows into the health status that DNS answers follow.
//
// Data flows one way:
//
//	schedule ─► Prober.Probe ─► Result ─► Tracker.Observe ─► Transition    on this node
//	trackers + references ─► Row ─► (gossip) ─► Quorum.Receive             between nodes
//	rows ─► Votes ─► Decide, resolve ─► Decision                           on every node
//
// A vote reflects the current probe results. An observer that is delaying a target's
// recovery (because of rise, hold-down or manual failback) votes up and sets
// Entry.Holding. Monitor.Follow is the only feedback from the quorum to the trackers.
// It ends holds and discards flap history that the other observers do not share.
//
// Tracker, Decide and Quorum are pure: they take the current time as an argument and
// return any changes. Monitor drives them. It owns all goroutines and waits for them in
// Shutdown. The only callback that it invokes while holding its lock is
// Options.Changed. Its parts (watchSet, vantage, congestion and notifier) share that lock.
//
// Three rules apply throughout:
//
//   - Every failure has a named cause (Reason).
//   - An inconclusive result, such as a failed lookup or a local fault, is not a
//     failure and leaves the health status unchanged.
//   - If a target does not respond at all, the prober first checks its own network
//     against the references, which are hosts that are expected to be reachable.
//
// Locations that are out of contact do not count towards a quorum (electors.go), so any
// number of them can be lost. A status that a minority has decided is provisional: it is
// served, but not passed on. A suspected failure is confirmed without waiting for the
// schedule if the check allows that (confirm.go). backlog.go keeps that from overloading
// a server that has many targets.
//
// A node does not vote on failures that its own position may explain (vantage.go). A target
// that nobody can probe follows those around it (unchecked.go). Quorum.IfLost shows what the
// loss of a location would lead to.
//
// A target is compared with its peers if it is new (added.go), or if its responses get worse in a way that
// the check tolerates (features.go).
//
// Targets with identical probes share them (share.go). One probe of a gateway also gives
// the health of every service behind it (services.go), and stands for those with other host
// names (hostgroup.go). Many different checks of one gateway share connections (reuse.go).
// A node can leave a target to the probes of others (standby.go). In a large cluster,
// only a few probe a healthy target (assignment.go).
//
// Of this module, it imports only routing, arrivals, tlsclient, redact, backoff and panics.
// Names are looked up through a Resolver that the caller provides.
package healthprobe
