package members

import (
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/replica"
)

// ContactTime is the maximum age of a node's last report for the node to count as in
// contact.
const ContactTime = 5 * time.Second

// Report is a node's report together with the time it was last renewed or written, on
// this node's clock.
type Report struct {
	replica.Report
	LastSeen time.Time
	Version  cluster.Version
	Renewed  time.Duration // see cluster.Record
}

// Reports returns the last report of every node.
func (m *Members) Reports() map[cluster.NodeID]Report {
	now := time.Now()
	out := make(map[cluster.NodeID]Report, len(m.currentDirectory().registered))
	for e := range m.tables.Reports.All() {
		out[cluster.NodeID(e.Record.Key)] = Report{e.Value, now.Add(-e.Record.SinceRenewal()), e.Record.Version, e.Record.Renewed}
	}
	return out
}

// CanRenew reports whether all registered nodes accept renewals. Until they do, this node
// has to write its probe results and its report every second.
func (m *Members) CanRenew() bool {
	return !slices.ContainsFunc(m.currentDirectory().registered, func(r Registration) bool { return !r.Supports(intent.FeatureRenewals) })
}
