package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"meridian/node/clocks"
	"meridian/node/members"
	"meridian/node/observer"
	"meridian/node/support/startup"
)

// IsClone reports whether err says that the node's data directory was copied from a running node.
// The caller must shut it down, and can then create it again with a new identity.
func IsClone(err error) bool { return errors.Is(err, members.ErrCloned) }

// Cloned delivers an error if the node finds out after Start that it is a clone, and must stop.
func (n *Node) Cloned() <-chan error { return n.self.Cloned() }

func (n *assembly) newClocks() error {
	n.clocks = clocks.New(n.config.Name, n.members)
	return nil
}

func (n *Node) stopCluster(ctx context.Context) error {
	if c := n.members.Cluster(); c != nil {
		return c.Shutdown(ctx)
	}
	return n.relays.Close()
}

func (n *Node) bindCluster() error {
	if err := n.members.Bind(n.options.system.Network, n.registry); err != nil {
		return err
	}
	return n.relays.Bind(func() (net.Listener, error) { return n.members.Cluster().Relays(), nil })
}

// startCluster registers this node, starts its periodic tasks and joins the cluster.
func (n *Node) startCluster() error {
	if err := n.self.CheckIdentity(n.group.Context()); err != nil {
		return err
	}
	n.roster.Join()
	n.records.Start()
	n.sendReport() // the admin API needs this node's own report too
	n.group.Every("reports", observer.Interval, n.tick)
	n.group.Every("challenges", time.Second, n.challenges.Expire)
	n.group.Every("drills", observer.Interval, n.drills.Measure)
	n.scaling.Start()
	if n.records.Standalone() {
		return nil
	}
	return n.startup.Start(startup.Component{Subject: "cluster", Consequence: "this node is disconnected from the cluster and receives no changes", Start: n.joinCluster})
}

// joinCluster starts gossip and begins to follow the cluster's plan.
func (n *Node) joinCluster() error {
	if !n.members.Connected() {
		if err := n.bindCluster(); err != nil {
			return err
		}
		if n.group.Context().Err() != nil { // the node is stopping, and stopCluster may already have run
			return n.stopCluster(context.Background())
		}
		n.self.Register() // the registration now includes the bound addresses
	}
	if err := n.members.Cluster().Start(); err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	n.group.Go(func() { n.self.WatchIdentity(n.group.Context()) })
	n.group.Go(func() { n.plans.Follow(n.group.Context()) })
	n.group.Every("clocks", time.Second, func() { n.clocks.Measure(n.group.Context()) })
	n.group.Go(func() { n.load.CatchUp(n.group.Context()) })
	return nil
}

// catchUpPlanTimeout limits how long a starting node waits for a newer plan.
const catchUpPlanTimeout = 2 * time.Second

// catchUp applies the changes made while this node was stopped, so that its first
// answers are current. Queries and connections wait in their sockets in the meantime.
// If no other node responds, this node serves its stored state.
func (n *Node) catchUp() error {
	if !n.members.Connected() {
		return nil
	}
	n.records.CatchUp(n.group.Context())
	ctx, cancel := context.WithTimeout(n.group.Context(), catchUpPlanTimeout)
	defer cancel()
	if err := n.plans.Follower.ApplyNewest(ctx); err != nil {
		n.log.Warn("newest plan not applied before serving", "error", err)
	}
	n.dnssec.AwaitFirst(n.group.Context())
	n.current.Flush()
	return nil
}
