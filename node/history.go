package node

import (
	"path/filepath"

	"meridian/admin/api"
	"meridian/cluster/intent"
	"meridian/node/history"
	"meridian/node/history/audit"
)

func (n *assembly) openHistory() {
	c := n.config
	n.history = history.New(history.Options{
		Node: c.Name, Dir: filepath.Join(c.DataDir, "history"), MaxBytes: c.History.MaxBytes, Retention: c.History.Retention,
		Location: string(c.Location), Clustered: c.Cluster != nil, Logger: n.log, AuditBytes: c.History.AuditBytes,
		Random: n.options.system.Random("history"),
	})
}

func (n *assembly) newHistoryReplicator() error {
	n.historyPeers = history.NewReplicator(n.history, n.members)
	return n.history.Register(n.registry)
}

// sendLastHistory makes the node send its last records after it has stopped serving, but before it
// leaves the cluster.
func (n *assembly) sendLastHistory() error {
	n.group.OnStop("history", n.historyPeers.Stop)
	return nil
}

func (n *assembly) newAuditCopies() error {
	n.auditCopies = audit.New(audit.Options{
		Node: n.config.Name, Chain: string(n.members.ID()), Log: n.auditLog, Store: n.history,
		Replicator: n.historyPeers, States: n.auditNodeStates, Group: n.group, Logger: n.log,
	})
	return nil
}

// auditNodeStates returns the state of each known node, by name.
func (n *Node) auditNodeStates() map[string]string {
	states := map[string]string{}
	for _, p := range n.members.Known() {
		states[p.Name] = api.AuditNodeGone
	}
	for _, p := range n.members.Registered() {
		states[p.Name] = api.AuditNodeUnreachable
	}
	for _, p := range n.members.Reachable() {
		states[p.Name] = api.AuditNodeReachable
	}
	for _, p := range n.members.Registered() {
		if !p.Supports(intent.FeatureAuditCopies) {
			states[p.Name] = api.AuditNodeOlderRelease
		}
	}
	states[n.config.Name] = api.AuditNodeReachable
	return states
}
