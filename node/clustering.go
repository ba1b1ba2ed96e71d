package node

import (
	"context"
	"fmt"
	"net"
	"time"

	"meridian/cluster"
	"meridian/node/delivery"
	"meridian/node/observer"
	"meridian/node/plans"
	"meridian/node/replica"
	"meridian/node/support/startup"
)

func (n *Node) stopCluster(ctx context.Context) error {
	if c := n.members.Transport(); c != nil {
		return c.Shutdown(ctx)
	}
	return n.relays.Close()
}

func (n *Node) bindCluster() error {
	if err := n.members.Bind(n.options.system.Network, n.stateChanged, n.registry); err != nil {
		return err
	}
	return n.relays.Bind(func() (net.Listener, error) { return n.members.Transport().Relays(), nil })
}

// startCluster registers this node, starts its periodic tasks and joins the cluster.
func (n *Node) startCluster() error {
	n.roster.Join()
	n.sendReport() // the admin API needs this node's own report too
	n.group.Every("reports", observer.Interval, n.tick)
	n.group.Every("challenges", time.Second, n.challenges.Expire)
	n.group.Every("drills", observer.Interval, n.drills.Measure)
	n.scaling.Start(n.audit)
	if n.members.Standalone() {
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
		n.members.Register() // the registration now includes the bound addresses
	}
	if err := n.members.Transport().Start(); err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	n.group.Go(func() { n.plans.Follow(n.group.Context()) })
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
	n.members.CatchUp(n.group.Context())
	n.subscriptions.Reload()
	n.group.Go(func() { n.members.FetchSubscriptions(n.group.Context()) })
	ctx, cancel := context.WithTimeout(n.group.Context(), catchUpPlanTimeout)
	defer cancel()
	if err := n.plans.ApplyNewest(ctx); err != nil {
		n.log.Warn("newest plan not applied before serving", "error", err)
	}
	n.dnssec.AwaitFirst(n.group.Context())
	n.current.Flush()
	return nil
}

// stateChanged is called when replicated records have changed. It runs on the cluster's
// only worker goroutine, so it must not do slow work itself.
func (n *Node) stateChanged(kind cluster.Kind) {
	switch kind {
	case replica.KindPlan:
		n.plans.Wake()
	case replica.KindIntent:
		n.current.Republish()
		n.members.StoreLater(kind)
	case replica.KindRegistry:
		if replica.RaiseVersion(n.members.Tables(), n.members.Tables().Registry, string(n.members.ID())) { // another node had a newer registration of this node than the one on disk
			n.group.Go(n.members.Register)
		}
		n.roster.Update()
		n.members.StoreLater(kind)
	case replica.KindRow:
		n.observer.RowsChanged()
	case replica.KindSubscription:
		n.subscriptions.Reload()
		n.members.StoreLater(kind)
	case replica.KindSecret:
		n.secrets.Changed()
		n.members.StoreLater(kind)
	case replica.KindChallenge, replica.KindZoneKeys:
		n.current.Republish()
		n.members.StoreLater(kind)
	case replica.KindCertificate:
		n.certs.Changed()
		n.members.StoreLater(kind)
	case replica.KindNotice:
		n.members.StoreLater(kind)
	}
}

// applyPush implements delivery.Apply.
func (n *Node) applyPush(ctx context.Context, kind cluster.Kind, changed bool) delivery.Reply {
	switch kind {
	case replica.KindPlan:
		if err := n.plans.ApplyNewest(ctx); err != nil {
			return delivery.Reply{Why: plans.Reason(err)}
		}
		n.current.Flush() // the plan may also have arrived by gossip and not have reached the gateway yet
		l := n.current.Load()
		return delivery.Reply{Applied: true, Durable: l != nil && l.Durable}
	case replica.KindRegistry:
		n.roster.Update()
		n.current.Flush()
		return delivery.Reply{Applied: true, Durable: n.members.Store(replica.KindRegistry) == nil}
	case replica.KindSubscription:
		n.subscriptions.Reload()
		return delivery.Reply{Applied: true, Durable: n.members.Store(kind) == nil}
	case replica.KindSecret:
		if changed {
			n.secrets.Changed()
		}
		n.secrets.ReloadTokens()
		reply := delivery.Reply{Applied: n.plans.SyncSecrets(ctx), Durable: n.members.Store(replica.KindSecret) == nil}
		if !reply.Applied {
			reply.Why = "the plan has not been recompiled with the new secret yet"
		}
		return reply
	case replica.KindZoneKeys:
		return delivery.Reply{Applied: true, Durable: n.dnssec.Apply() == nil}
	case replica.KindChallenge:
		n.challenges.Publish()
		return delivery.Reply{Applied: n.current.Load() != nil, Durable: n.members.Store(kind) == nil}
	}
	err := n.overrides.Apply()
	return delivery.Reply{Applied: n.current.Load() != nil, Durable: err == nil}
}
