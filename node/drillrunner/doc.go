// Package drillrunner starts, watches and measures drills: a location is taken out
// of service on purpose, for a time, and a report shows the effect on its
// clients.
//
// A drill is an override that expires. Every node measures it in a log of its own
// (drills.go). While the drill runs, the node that is asked for the report combines the
// logs of all nodes (collect.go). After the drill has ended, one node does so in the
// background and stores the report (archive.go). It does so again when the measurements
// have progressed or a missing node has returned.
//
// Stored reports are sent to all nodes, and nodes periodically fetch the ones they lack
// (replicate.go). The versions of a report are totally ordered by summary.compare, so all
// nodes keep the same one, and a conclusive result is never lost because a node is gone.
package drillrunner
