package roster

import (
	"context"
	"slices"
	"time"

	"meridian/node/members"
	"meridian/node/replica"
)

// restTime is the part of the time to stop that is reserved for everything but
// late clients.
const restTime = 10 * time.Second

// Leave takes this node out of answers before anything stops, and relays
// requests that still arrive until its clients' caches have expired.
func (r *Roster) Leave(ctx context.Context) {
	if !r.joined.Load() {
		return
	}
	r.members.Departing.Store(true)
	r.announce(ctx)
	r.closeGateway(ctx)
	if r.members.Cluster.Load() == nil {
		return
	}
	if err := r.members.Cluster.Load().Leave(ctx); err != nil {
		r.members.Log.Debug("leave message not acknowledged", "error", err)
	}
}

// closeGateway drains the gateway while everything else still runs: DNS queries
// are answered, and status reports the remaining requests.
func (r *Roster) closeGateway(ctx context.Context) {
	if r.edge.Gateway == nil {
		return
	}
	most, cancel := allBut(ctx, restTime)
	defer cancel()
	if l := r.current.Load(); l != nil && r.members.Cluster.Load() != nil && r.relieved() {
		relaying, done := allBut(most, restTime) // requests in progress need some time after it
		if err := r.edge.Gateway.Leave(relaying, l.Index.LargestTTL); err != nil {
			r.members.Log.Warn("gateway stopped before client caches expired", "error", err)
		}
		done()
	}
	r.edge.CloseListeners(most)
	c := r.edge.Gateway.Counts()
	r.members.Log.Info("gateway draining", "requests", c.InFlight-c.Tunnels, "tunnels", c.Tunnels, "connections", c.Connections)
	_ = r.edge.Gateway.Shutdown(most) // the gateway's own stop step returns the error again
}

// announce publishes that this node is leaving. Its gateways are taken out of its
// own answers first, then out of those of other nodes, so that clients relayed
// from here are not sent back.
func (r *Roster) announce(ctx context.Context) {
	r.Update()
	r.current.Flush()
	r.members.Register()
	r.Update()
	if r.members.Cluster.Load() == nil {
		return
	}
	for _, e := range r.members.Replicas.Registry.Of(string(r.members.Replicas.Id())) {
		r.delivery.PushAll(ctx, replica.KindRegistry, [][]byte{e.Message()})
	}
}

// relieved reports whether the gateway of another node can take this one's
// clients.
func (r *Roster) relieved() bool {
	return slices.ContainsFunc(r.members.Reachable(), members.Registration.Relieves)
}

// allBut returns a context that ends some time before ctx does, but not before
// half of the remaining time has passed.
func allBut(ctx context.Context, rest time.Duration) (context.Context, context.CancelFunc) {
	end, limited := ctx.Deadline()
	if !limited {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, end.Add(-min(rest, time.Until(end)/2)))
}
