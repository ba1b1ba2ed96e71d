package members

import (
	"time"

	"meridian/cluster"
	"meridian/node/replica"
)

// ContactTime is the greatest age of a node's last report at which this node
// counts as in contact with it.
const ContactTime = 5 * time.Second

// Report is a node's report with the time it was written, by our clock.
type Report struct {
	replica.Report
	LastSeen time.Time
	Version  cluster.Version
}

// Reports returns the last report of every node.
func (m *Members) Reports() map[cluster.NodeID]Report {
	now := time.Now()
	out := map[cluster.NodeID]Report{}
	for _, e := range m.Replicas.Reports.Entries() {
		out[cluster.NodeID(e.Record.Key)] = Report{e.Value, now.Add(-e.Record.Age), e.Record.Version}
	}
	return out
}
