package gateway

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"meridian/internal/backoff"
)

const (
	// If no request arrives for lateQuietTime, the clients are assumed to have left. Java keeps an
	// address for that long.
	lateQuietTime = 30 * time.Second
	// lateRecycleInterval is how often the connections of late clients are closed, so that they
	// resolve the name again.
	lateRecycleInterval = 5 * time.Second
	// A stopping gateway closes connections with their responses for handOverTime, and then waits for
	// a moment without requests.
	handOverTime = 2 * time.Second
)

// Recycle makes clients resolve the service's name again, because DNS answers have changed.
// Connections that are opened before ttl has passed may stem from an old answer. Each of
// them is closed with a response, at a random time during the following ttl.
//
// The client's address plays no part, because DNS may have seen a different one.
func (g *Gateway) Recycle(ttl time.Duration) { g.conns.Recycle(ttl, ttl) }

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
			g.conns.Recycle(0, lateRecycleInterval)
		}
	}
	g.handOver(ctx)
	return nil
}

// handOver moves the address of a stopping gateway to its backup before the listeners close, so that
// late clients are not refused. While long requests are running, the address stays, and so do the
// listeners for as long as clients arrive.
func (g *Gateway) handOver(ctx context.Context) {
	if covered := g.opts.Routed.Covered; covered == nil || !covered() {
		return
	}
	g.conns.HandOver()
	for wait := handOverTime; backoff.Sleep(ctx.Done(), wait); wait = 10 * time.Millisecond {
		if g.inFlight.Load() <= g.stats.Tunnels.Load() {
			g.opts.Routed.Withdraw(ctx)
			return
		}
		if time.Since(*g.availability.lastClient.Load()) >= lateQuietTime {
			return
		}
	}
}

// awaitedRequests counts the open requests that began before AwaitOpenRequests was called.
type awaitedRequests struct {
	open   atomic.Int64
	closed atomic.Bool
}

// add reports whether it has counted a new request.
func (a *awaitedRequests) add() bool {
	if a.closed.Load() {
		return false
	}
	a.open.Add(1)
	return true
}

func (x *exchange) stopAwaiting() {
	if x.awaited {
		x.awaited = false
		x.g.awaited.open.Add(-1)
	}
}

// AwaitOpenRequests waits until the requests that are open now have ended, or ctx is done. It waits
// neither for tunnels nor for new requests, which the gateway continues to serve. Call it only once.
func (g *Gateway) AwaitOpenRequests(ctx context.Context) {
	g.awaited.closed.Store(true)
	for g.awaited.open.Load() > 0 && ctx.Err() == nil {
		backoff.Sleep(ctx.Done(), 10*time.Millisecond)
	}
}

// ErrDrainCutShort is the cause with which to cancel the context of Shutdown in order to abort the
// remaining requests deliberately.
var ErrDrainCutShort = errors.New("no other gateway serves the active location")

// drain implements Shutdown. It runs only once.
func (g *Gateway) drain(ctx context.Context) error {
	g.leave(0)
	close(g.closing)
	for _, f := range g.allFrontends() {
		f.stop()
	}
	g.drainKeepAlives(ctx)
	err := g.finishRequests(ctx)
	g.tunnels.Drain(ctx)
	err = errors.Join(err, g.conns.Flush(ctx))
	if err != nil && errors.Is(context.Cause(ctx), ErrDrainCutShort) {
		g.log.Warn("gateway drain cut short", "reason", ErrDrainCutShort, "error", err)
		err = nil
	}
	g.cancel()
	g.serving.Wait()
	for since := time.Now(); g.inFlight.Load() > 0 && time.Since(since) < abortGrace; {
		time.Sleep(10 * time.Millisecond)
	}
	if left := g.inFlight.Load(); left > 0 {
		err = errors.Join(err, fmt.Errorf("draining the gateway: %d requests are still running after they were cancelled", left))
	}
	return errors.Join(err, g.access.Stop(abortGrace))
}

// drainKeepAlives gives each keep-alive connection the chance to be closed with the
// response to its next request, because closing an idle connection could lose a request
// that the client is just sending. It returns when only tunnels are left, or when no
// connection has been closed for Limits.KeepAliveGrace.
func (g *Gateway) drainKeepAlives(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, maxKeepAliveGraces*g.opts.Limits.KeepAliveGrace)
	defer cancel()
	interval := max(1, g.opts.Limits.KeepAliveGrace/50)
	closes, since := g.conns.Recycled.Load(), time.Now()
	for g.conns.Open.Load() > g.stats.Tunnels.Load() && backoff.Sleep(ctx.Done(), interval) {
		if now := g.conns.Recycled.Load(); now != closes {
			closes, since = now, time.Now()
		}
		if time.Since(since) >= g.opts.Limits.KeepAliveGrace {
			return
		}
	}
}

// finishRequests waits for in-flight requests to complete, and aborts them when ctx is
// done.
func (g *Gateway) finishRequests(ctx context.Context) error {
	var group errgroup.Group
	for _, f := range g.allFrontends() {
		group.Go(func() error { return f.front.Shutdown(ctx) })
	}
	err := group.Wait()
	if err == nil {
		return nil
	}
	err = fmt.Errorf("draining the gateway: %d requests were aborted: %w", g.inFlight.Load()-g.stats.Tunnels.Load(), err)
	for _, f := range g.allFrontends() {
		err = errors.Join(err, f.front.Close())
	}
	return err
}

// maxKeepAliveGraces limits the total duration of drainKeepAlives, as a multiple of
// Limits.KeepAliveGrace.
const maxKeepAliveGraces = 6

// abortGrace is how long an aborted request may take to return.
const abortGrace = 5 * time.Second
