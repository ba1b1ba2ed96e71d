package members

import (
	"cmp"
	"slices"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/members/nodereport"
)

const (
	// takeoverAge is how old a node's last report must be before another node takes over
	// its work.
	takeoverAge = 2 * ContactTime
	// startupGrace is how long a starting node waits for the reports of the other nodes.
	startupGrace = 15 * time.Second
)

// Candidates lists the nodes that are still reporting and whose report satisfies can,
// longest-running first. The first one performs the task for the whole cluster. The list
// is empty while a starting node is still waiting for reports.
func (m *Members) Candidates(now time.Time, can func(*nodereport.Report) bool) []cluster.NodeID {
	type candidate struct {
		id      cluster.NodeID
		started time.Time
	}
	var out []candidate
	reports, registered := m.Reports(), m.currentDirectory().registered
	// A node that is configured to join others does not assume that it is the only one.
	complete := len(registered) > 1 || m.o.Cluster == nil || len(m.o.Cluster.Join) == 0
	for _, n := range registered {
		report, known := reports[n.ID]
		age := now.Sub(report.LastSeen)
		complete = complete && (n.State != intent.Active || known && age < ContactTime)
		if known && age < takeoverAge && can(&report.Report) {
			out = append(out, candidate{n.ID, report.Started})
		}
	}
	if !complete && now.Sub(m.o.Group.Started()) < startupGrace {
		return nil
	}
	slices.SortFunc(out, func(a, b candidate) int { return cmp.Or(a.started.Compare(b.started), cmp.Compare(a.id, b.id)) })
	ids := make([]cluster.NodeID, len(out))
	for i := range out {
		ids[i] = out[i].id
	}
	return ids
}
