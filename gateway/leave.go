package gateway

import (
	"context"
	"fmt"
	"time"
)

const (
	// If no request arrives for lateQuietTime, the clients are assumed to have left. Java keeps an
	// address for that long.
	lateQuietTime = 30 * time.Second
	// lateRecycleInterval is how often the connections of late clients are closed, so that they
	// resolve the name again.
	lateRecycleInterval = 5 * time.Second
)

// Leave takes the node out of service while clients move to other nodes. The status
// paths report "leaving", new requests are relayed as the Router decides, and open
// connections are gradually closed, each with a response.
//
// This lasts for ttl, the largest TTL of the service's names, plus Limits.Linger, and then for up to
// Limits.LateRequests while clients still arrive. It ends early if ctx is done. Leave then closes the
// client listeners and returns. Call Shutdown next.
func (g *Gateway) Leave(ctx context.Context, ttl time.Duration) error {
	wait := ttl + g.opts.Limits.Linger
	limit := time.Now().Add(wait + g.opts.Limits.LateRequests)
	g.leave(wait)
	g.NoteClient()
	defer func() {
		for _, f := range g.frontends {
			f.stop()
		}
	}()
	for wait > 0 {
		select {
		case <-time.After(wait):
		case <-g.closing:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("waiting for clients to leave the gateway: %w", ctx.Err())
		}
		quiet := g.availability.lastClient.Load().Add(lateQuietTime)
		if wait = min(time.Until(limit), time.Until(quiet), lateRecycleInterval); wait > 0 {
			g.recycler.schedule(time.Now(), 0, lateRecycleInterval)
		}
	}
	g.handOver(ctx)
	return nil
}

// NoteClient records that a client has sent a request or opened a connection, for Leave.
func (g *Gateway) NoteClient() {
	if s := g.availability.current.Load(); s != nil && s.leaving {
		g.availability.lastClient.Store(new(time.Now()))
	}
}
