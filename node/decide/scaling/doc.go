// Package scaling adjusts the number of units in each location. A unit is a node with a
// gateway.
//
//	autoscale rules and metrics ─┐
//	meridian scale NAME N ───────┴► scaling request ─► stored on all nodes
//	pending request ─► driver of the acting node ─► result in that node's report
//
// # Requests
//
// A scaling request is stored as an override (intent.Units). Its detail holds the time
// of the last rule action and the recent history, so that any node can take over. Each
// request is executed once. After that, the driver's own count is the current number of
// units, so an external change such as kubectl scale lasts until a rule fires or a
// limit is exceeded.
//
// # The acting node
//
// One node executes the requests of each location: the longest-running one that has a
// driver and is sending reports. A node that was suspended counts as restarted. Its
// report names the last request that it executed, and all nodes in the location save
// that. If it dies during a request, the next node sees that the request is pending and
// executes it. A failed attempt is retried with exponential backoff until it succeeds.
// A newer request cancels the one in progress.
//
// After a scale-in, the acting node removes the stopped units from the registry
// (removal.go).
//
// A drill requests units in the same way, and rules do not remove them until its clients have
// returned (reservation.go).
//
// # When rules are suspended
//
// Operators' requests are always executed. Rules replace a pending request only after
// it has failed several times, and they are suspended in these cases:
//
//   - The acting node has no reports from another node in its location, nor from
//     most locations, so it may be isolated. A location whose nodes all reach each
//     other continues to scale when other locations are lost, because it is then
//     serving their clients too.
//   - The location is disabled by an operator or a drill. It keeps its units for
//     the clients that will return, and metrics from that period are ignored later.
//     A location is disabled before it is removed from the plan, and operators
//     stop its units.
//   - A freeze is active, so only operators may change how clients are served.
//   - The autoscale setting is disabled.
package scaling
