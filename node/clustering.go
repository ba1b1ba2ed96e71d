package node

import (
	"context"
	"fmt"
	"net"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/observer"
	"meridian/node/plans"
	"meridian/node/replica"
)

func (n *Node) endCluster(ctx context.Context) error {
	if c := n.members.Cluster.Load(); c != nil {
		return c.Shutdown(ctx)
	}
	return n.edge.Relayed.Close()
}

func (n *Node) bindCluster() error {
	c := n.Config.Cluster
	keys, err := configs.ReadGossipKeys(c.KeyFile)
	if err != nil {
		return err
	}
	var proved []cluster.Kind
	if c.Pinned { // the ages of these records end leases, votes and challenges
		proved = []cluster.Kind{replica.KindIntent, replica.KindRow, replica.KindReport, replica.KindChallenge}
	}
	bound, err := cluster.New(cluster.Options{
		Label: c.Label, Identity: n.members.Replicas.Self, Name: n.Config.Name,
		Bind: c.Bind, Advertise: c.Advertise, Join: c.Join, Keys: keys, Streams: c.Streams,
		Network: n.Startup.Network(n.System.Network),
		States:  n.members.Replicas.States(), Proved: proved, Changed: n.stateChanged, Trusted: n.members.StreamsFrom, Roster: n.members.Roster,
		Handlers: n.members.Handlers(),
		Logger:   n.Component("cluster"), Registerer: n.Registry,
	})
	if err != nil {
		return fmt.Errorf("binding the cluster: %w", err)
	}
	n.members.Cluster.Store(bound)
	return n.edge.Relayed.Bind(func() (net.Listener, error) { return bound.Relays(), nil })
}

// startCluster registers this node, starts gossip and follows the records it
// receives.
func (n *Node) startCluster() error {
	n.roster.Join()
	n.spreadReport() // the admin API reads the reports of all nodes, this one too
	n.Every("reports", observer.Interval, n.tick)
	n.Every("challenges", time.Second, n.challenges.Expire)
	n.Every("drills", observer.Interval, n.drills.Measure)
	n.Every("scaling", observer.Interval, n.scaling.Step)
	if !n.Clustered() || n.members.Apart {
		return nil
	}
	return n.Spare(base.Part{Subject: "cluster", Without: "this node receives no changes and reaches no other node", Get: n.joinCluster})
}

// joinCluster starts gossip, and follows the plan of the cluster.
func (n *Node) joinCluster() error {
	if n.members.Cluster.Load() == nil {
		if err := n.bindCluster(); err != nil {
			return err
		}
		if n.Running().Err() != nil { // it is stopping, and endCluster may have run already
			return n.endCluster(context.Background())
		}
		n.members.Register() // with its addresses
	}
	if err := n.members.Cluster.Load().Start(); err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	n.Spawn(func() { n.plans.Follow(n.Running()) })
	n.Spawn(n.load.CatchUp)
	return nil
}

// catchUpPlanTimeout limits how long a starting node waits for a newer plan.
const catchUpPlanTimeout = 2 * time.Second

// catchUp applies what has changed while this node was stopped, so that its first
// answers are current. Queries and connections wait in their sockets meanwhile.
// If no other node responds, this node serves what it has stored.
func (n *Node) catchUp() error {
	if n.members.Cluster.Load() == nil {
		return nil
	}
	n.members.CatchUp(n.Running())
	ctx, cancel := context.WithTimeout(n.Running(), catchUpPlanTimeout)
	defer cancel()
	if err := n.plans.ApplyNewest(ctx); err != nil {
		n.Log.Warn("newest plan not applied before serving", "error", err)
	}
	n.current.Flush()
	return nil
}

// stateChanged is notified when records of a kind have changed. The cluster's
// single worker calls it, so it hands all work on.
func (n *Node) stateChanged(kind cluster.Kind) {
	switch kind {
	case replica.KindPlan:
		n.plans.Wake()
	case replica.KindIntent:
		n.current.Do((*current.Publisher).IntentsChanged)
		n.members.StoreLater(kind)
	case replica.KindRegistry:
		if replica.Outlive(n.members.Replicas, n.members.Replicas.Registry, string(n.members.Replicas.Id())) { // others had a later registration of this node than its disk
			n.Spawn(n.members.Register)
		}
		n.roster.Update()
		n.members.StoreLater(kind)
	case replica.KindRow:
		n.observer.RowsChanged()
	case replica.KindSecret:
		n.secrets.Changed()
		n.members.StoreLater(kind)
	case replica.KindChallenge:
		n.current.Do((*current.Publisher).TextsChanged)
		n.members.StoreLater(kind)
	case replica.KindCertificate:
		n.certs.Changed()
		n.members.StoreLater(kind)
	case replica.KindNotice:
		n.members.StoreLater(kind)
	}
}

// applyPush puts records received from another node into service. news is false
// if this node already had all of them; they may not be in service yet.
func (n *Node) applyPush(ctx context.Context, kind cluster.Kind, news bool) delivery.Reply {
	switch kind {
	case replica.KindPlan:
		if err := n.plans.ApplyNewest(ctx); err != nil {
			return delivery.Reply{Why: plans.Reason(err)}
		}
		n.current.Flush() // it may have come by gossip too, and be on its way to the gateway
		l := n.current.Load()
		return delivery.Reply{Applied: true, Durable: l != nil && l.Durable}
	case replica.KindRegistry:
		n.roster.Update()
		n.current.Flush()
		return delivery.Reply{Applied: true, Durable: n.members.Store(replica.KindRegistry) == nil}
	case replica.KindSecret:
		if news {
			n.secrets.Changed()
		}
		n.secrets.ReloadTokens()
		reply := delivery.Reply{Applied: n.plans.SyncSecrets(ctx), Durable: n.members.Store(replica.KindSecret) == nil}
		if !reply.Applied {
			reply.Why = "the plan is not yet compiled with it"
		}
		return reply
	case replica.KindChallenge:
		n.challenges.Publish()
		return delivery.Reply{Applied: n.current.Load() != nil, Durable: n.members.Store(kind) == nil}
	}
	err := n.orders.Apply()
	return delivery.Reply{Applied: n.current.Load() != nil, Durable: err == nil}
}
