// Package healthprobe finds out which targets are healthy.
//
// It owns the probers (HTTP, HTTPS, TCP), the schedule, the tracker that turns
// results into verdicts, the references by which a prober checks its own
// network, the rows in which observers exchange their verdicts, and the quorum
// that makes one verdict of many rows. It imports routing for its types and
// nothing else of this module: names are looked up through a Resolver that is
// passed in.
//
// Data flows one way:
//
//	schedule ─► Prober.Probe ─► Result ─► Tracker.Observe ─► Transition    on this node
//	trackers + references ─► Row ─► (gossip) ─► Quorum.Receive             between nodes
//	rows ─► Votes ─► Decide, resolve ─► Decision                           what answers follow
//
// A vote is what the probes find now. An observer that delays the return of a
// target (rise, hold-down, manual failback) votes up and sets Entry.Holding.
// Monitor.Follow is the only feedback from the quorum to the trackers: it ends
// holds and discards flap history that the other observers do not share.
//
// Tracker, Decide and Quorum are pure: now is an argument, changes are return
// values. Monitor is the shell around them; it owns every goroutine and waits
// for each in Shutdown, and while it holds its lock calls no other code but
// Options.Changed.
//
// Three rules apply everywhere. Every failure has a named cause (Reason). An
// unknown result is never a failure: a lookup that fails, or a fault of this
// machine, keeps the last verdict. And a prober suspects itself first: a
// failure without any packet from the target is checked against references
// before it counts.
package healthprobe
