// Package drillrunner starts, monitors and measures drills. A drill takes a location
// out of service for a limited time, and its report shows the effect on clients.
// Package drill has the calculations; this package runs them on a node.
//
// A drill is an override that expires (start.go). Every node records its measurements
// in a log (drills.go). While the drill runs, the node that receives a request for the
// report combines the logs of all nodes (collect.go). After the drill has ended, one
// node does so in the background and stores the report (archive.go). The report is
// rebuilt when there are more measurements or a missing node has returned.
//
// Before it starts, the autoscaled locations that will receive its traffic are scaled (prescale.go).
//
// A drill of one profile is judged by that profile's counters (counts.go). Every drill
// records which profiles have left the location (profiles.go).
//
// Stored reports reach the other nodes through the history (share.go). The versions of a
// report are totally ordered by summary.compare, so all nodes keep the same one, and a
// conclusive result is never lost because a node is gone.
//
// The traffic counts of the history cannot replace the logs. They cover a service in steps of
// about two minutes if 200 services have traffic, and of five if 500 do, and lack its latency and
// the location of the backends that responded. A drill needs all of that by the second, and
// exact counts at its start and end.
package drillrunner
