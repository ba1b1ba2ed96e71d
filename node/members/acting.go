package members

import (
	"cmp"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/replica"
)

const (
	// goneAfter is the age of a node's last report at which another one goes on in its
	// place.
	goneAfter = 2 * ContactTime
	// settleTime is how long after its start a node waits for reports and records of
	// others.
	settleTime = 15 * time.Second
)

// Candidates lists the nodes that can do something, as their reports say, and still send
// reports, the one that runs longest first: it acts for the service. None as long as this
// node cannot know that.
func (m *Members) Candidates(now time.Time, can func(*replica.Report) bool) []cluster.NodeID {
	type candidate struct {
		id      cluster.NodeID
		started time.Time
	}
	var out []candidate
	reports, registered := m.Reports(), m.Registered()
	// In a new cluster the others are known as soon as they have started too.
	complete := len(registered) > 1 || !m.Clustered() || len(m.Config.Cluster.Join) == 0
	for _, n := range registered {
		report, known := reports[n.ID]
		age := now.Sub(report.LastSeen)
		complete = complete && (n.State != intent.Active || known && age < ContactTime)
		if known && age < goneAfter && can(&report.Report) {
			out = append(out, candidate{n.ID, report.Started})
		}
	}
	if !complete && now.Sub(m.Started) < settleTime {
		return nil
	}
	slices.SortFunc(out, func(a, b candidate) int { return cmp.Or(a.started.Compare(b.started), cmp.Compare(a.id, b.id)) })
	ids := make([]cluster.NodeID, len(out))
	for i := range out {
		ids[i] = out[i].id
	}
	return ids
}
