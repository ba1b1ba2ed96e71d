package roster

import (
	"context"
	"slices"
	"time"

	"meridian/gateway"
	"meridian/gateway/stats"
	"meridian/internal/backoff"
	"meridian/node/base/members"
	"meridian/node/state/election"
)

// Gateway is the HTTP gateway of this node.
type Gateway interface {
	Leave(ctx context.Context, ttl time.Duration) error
	AwaitOpenRequests(context.Context)
	Counts() stats.Counts
	Shutdown(context.Context) error
}

const (
	// shutdownReserve is the part of the shutdown timeout that a step leaves for later steps.
	shutdownReserve = 10 * time.Second
	// peerRestartTime leaves this node time to restart while gateways still hold requests, which is 15 s by default.
	peerRestartTime = 12 * time.Second
)

// Leave withdraws this node from DNS before any component stops, relays the requests
// that still arrive until clients' DNS caches have expired, and then leaves gossip.
func (r *Roster) Leave(ctx context.Context) {
	if !r.joined.Load() {
		return
	}
	r.o.Membership.MarkLeaving()
	r.announce(ctx)
	r.drainGateway(ctx)
	if err := r.o.Membership.LeaveGossip(ctx); err != nil {
		r.o.Logger.Debug("leave message not acknowledged", "error", err)
	}
}

// announce withdraws this node's gateway from its own answers first and then from those
// of the other nodes, so that the clients it relays are not sent back to it.
func (r *Roster) announce(ctx context.Context) {
	r.Update()
	r.o.Publisher.Flush()
	r.o.Membership.Register()
	r.Update()
	r.o.Push(ctx, string(r.o.Registrations.Any.ID()))
}

// drainGateway stops the gateway while the rest of the node is still running, so that DNS
// queries are answered and the status shows the remaining requests.
//
// The last gateway of a single active location leaves a gap from when it closes its listeners until it has
// restarted or been replaced. It therefore finishes its long requests first, while it still serves.
func (r *Roster) drainGateway(ctx context.Context) {
	gw := r.o.Gateway
	if gw == nil {
		return
	}
	drain, cancel := allBut(ctx, shutdownReserve)
	defer cancel()
	serve, done := allBut(drain, shutdownReserve) // in-flight requests need time to finish afterwards
	defer done()
	if l := r.o.Publisher.Load(); l != nil && slices.ContainsFunc(r.o.Registry.Reachable(), members.Registration.CanTakeOver) {
		if err := gw.Leave(serve, l.Index.DrainTTL); err != nil {
			r.o.Logger.Warn("gateway stopped before client caches expired", "error", err)
		}
	}
	if r.o.IsLastGateway() {
		r.o.Logger.Info("last active gateway finishing its open requests")
		gw.AwaitOpenRequests(serve)
	}
	drain, cutShort := context.WithCancelCause(drain)
	defer cutShort(nil)
	r.o.Group.Go(func() {
		if r.gapLastsTooLong(drain) {
			cutShort(gateway.ErrDrainCutShort)
		}
	})
	r.o.CloseListeners(drain)
	c := gw.Counts()
	r.o.Logger.Info("gateway draining", "requests", c.InFlight-c.Tunnels, "tunnels", c.Tunnels, "connections", c.Connections)
	_ = gw.Shutdown(drain) // the gateway's stop hook returns the same error
}

// gapLastsTooLong returns true once this gateway has been the last one of an active location for
// DrainTime, or false when ctx ends. If another gateway stops later, it gets peerRestartTime to return.
func (r *Roster) gapLastsTooLong(ctx context.Context) bool {
	for deadline := time.Now().Add(election.DrainTime); backoff.Sleep(ctx.Done(), 250*time.Millisecond); {
		if !r.o.IsLastGateway() {
			deadline = time.Now().Add(peerRestartTime)
		} else if !time.Now().Before(deadline) {
			return true
		}
	}
	return false
}

// allBut returns a context that expires earlier than ctx by reserve, or by half of the
// remaining time if that is less.
func allBut(ctx context.Context, reserve time.Duration) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, deadline.Add(-min(reserve, time.Until(deadline)/2)))
}
