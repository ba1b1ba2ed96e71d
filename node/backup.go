package node

import (
	"meridian/node/backup"
	"meridian/node/plans/planstore"
)

// backups returns the source of this node's backups. Replicated tables are included
// automatically. Files lists the other state that is still valid on another machine.
func (n *Node) backups() *backup.Source {
	c := n.config
	return backup.New(backup.Options{
		Node: c.Name, Release: n.options.Version, Joins: c.Cluster != nil && len(c.Cluster.Join) > 0,
		Records: n.records, Plan: n.plans.Archive.Snapshot, Disk: n.state.Disk(),
		Files: []string{planstore.HistoryFiles, "drills", "report-*", "latency", "quotas", "frozen"},
	})
}
