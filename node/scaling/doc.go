// Package scaling gives each location the number of units that it needs: nodes
// with a gateway.
//
//	setting, samples, units ─► autoscale.Evaluate ─┐
//	meridian scale NAME N ─────────────────────────┴► order ─► all nodes, on their disks
//	order that is not carried out yet ─► driver of the acting node ─► its report: done, or the error
//
// What is wanted is an order like any other (intent.Units), with the time of the last
// rule action and the latest changes in its detail: any node can go on from there. It is carried
// out once. After that the driver's own count is the present number, so that what
// others change (kubectl scale) stays until a rule acts or a limit is broken.
//
// Of the nodes of a location that have a driver and send reports, the one that
// runs longest acts; one that was suspended counts as restarted. Its report says which order
// was carried out last, and all nodes of the location keep that on disk. If it dies
// in the middle, the next one sees that the order is open, and carries it out. An
// attempt that fails is repeated with growing pauses until it succeeds. A newer order
// ends what is under way.
//
// After a scale-in, the acting node removes the units that have stopped from the
// registry (removal.go).
//
// Orders of people are always carried out, and rules replace one that is open only
// after it has failed a few times. Rules wait while
//
//   - the acting node lacks the reports of another one of its location and those of
//     most locations: it may be the one that is cut off. A location whose own nodes all
//     reach each other goes on while others are lost, for then it has their clients too;
//   - the location is disabled, by an operator or a drill: it keeps its units for the
//     clients that come back, and what is measured in that time does not count later.
//     One that leaves the plan is disabled first, and people stop its units;
//   - verdicts are frozen: then only operators change what clients get;
//   - the setting is not enabled.
package scaling
