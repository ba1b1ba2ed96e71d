package node

import (
	"context"
	"time"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/node/current"
	"meridian/node/latency"
	"meridian/node/members"
	"meridian/routing/geo/rtt"
)

// catchUpTableTimeout limits how long a starting node waits for a newer learned table.
const catchUpTableTimeout = 250 * time.Millisecond

// newLatency makes the service that keeps the learned table. It must run before the
// first plan is compiled, so that the first answers use the stored table.
func (n *assembly) newLatency() (err error) {
	n.latency, err = latency.New(latency.Options{
		Self: n.members.ID(), Cluster: latencyCluster{n.members}, RPC: n.members, Owners: n.owners, Samples: n.samples,
		NewEstimator: func(previous *rtt.Table) latency.Estimator { return rtt.NewEstimator(previous) },
		Settings:     n.learningSettings, Conditions: n.learningConditions, Apply: n.applyLearned, Announce: n.sendReport,
		Disk: n.state.Disk(), Restore: n.state.Restore,
		Now: time.Now, Event: n.journal.StateEvent, Logger: n.log.With("component", "latency"), Registerer: n.registry,
		Random: n.options.system.Random("latency"),
	})
	return err
}

// startLatency starts learning. It waits briefly for a table that was published while
// this node was stopped.
func (n *Node) startLatency() error {
	ctx, cancel := context.WithTimeout(n.group.Context(), catchUpTableTimeout)
	defer cancel()
	n.group.Go(func() {
		n.latency.CatchUp(n.group.Context())
		cancel()
		n.latency.Run(n.group.Context())
	})
	<-ctx.Done()
	return nil
}

func (n *Node) learningSettings() latency.Settings {
	l := n.current.Load()
	if l == nil {
		return latency.Settings{}
	}
	return latency.Settings{Learning: l.Service.Learning, Paused: current.Frozen(l.Outcome) || len(current.Drills(l.Outcome)) > 0}
}

func (n *Node) learningConditions(now time.Time) (rtt.Conditions, bool) {
	l := n.current.Load()
	if l == nil {
		return rtt.Conditions{}, false
	}
	return l.Conditions(now), true
}

// latencyCluster implements latency.Cluster with the registry and the reports.
type latencyCluster struct{ members *members.Members }

func (c latencyCluster) Nodes() []latency.Node {
	var nodes []latency.Node
	reports := c.members.Reports()
	for _, r := range c.members.Registered() {
		report, known := reports[r.ID]
		nodes = append(nodes, latency.Node{
			ID: r.ID, Name: r.Name, Location: r.Place, NameServer: r.Has(intent.RoleDNS),
			Supported: r.Supports(intent.FeatureLearnedLatency), Leaving: r.State != intent.Active,
			Reachable: known && time.Since(report.LastSeen) < members.ContactTime, Latency: report.Latency,
		})
	}
	return nodes
}

func (c latencyCluster) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	return c.members.CallAlive(ctx, to, method, body)
}
