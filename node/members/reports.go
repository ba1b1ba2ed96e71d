package members

import (
	"time"

	"meridian/cluster"
	"meridian/node/replica"
)

// ContactTime is the maximum age of a node's last report for the node to count as in
// contact.
const ContactTime = 5 * time.Second

// Report is a node's report together with the time it was written, on this node's
// clock.
type Report struct {
	replica.Report
	LastSeen time.Time
	Version  cluster.Version
}

// Reports returns the last report of every node.
func (m *Members) Reports() map[cluster.NodeID]Report {
	now := time.Now()
	out := map[cluster.NodeID]Report{}
	for _, e := range m.tables.Reports.Entries() {
		out[cluster.NodeID(e.Record.Key)] = Report{e.Value, now.Add(-e.Record.Age), e.Record.Version}
	}
	return out
}
