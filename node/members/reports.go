package members

import (
	"encoding/json"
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

// Spread writes one of this node's own records and sends it to all nodes.
func (m *Members) Spread(kind cluster.Kind, key string, value any) {
	body, err := json.Marshal(value)
	if err == nil {
		err = m.Write(kind, key, body)
	}
	if err != nil {
		m.Log.Error("cluster state not updated", "kind", string(kind), "error", err)
	}
}

func (m *Members) Write(kind cluster.Kind, key string, body []byte) (err error) {
	var message []byte
	var earlier bool
	switch r := m.Replicas; kind {
	case replica.KindRow:
		message, earlier, err = replica.WriteOwn(r, r.Rows, key, body)
	case replica.KindReport:
		message, earlier, err = replica.WriteOwn(r, r.Reports, key, body)
	case replica.KindRegistry:
		message, earlier, err = replica.WriteOwn(r, r.Registry, key, body)
	}
	if err == nil {
		m.Broadcast(kind, message)
	}
	if earlier {
		m.Spawn(m.Register) // others may hold the registration with a later version too
	}
	return err
}
