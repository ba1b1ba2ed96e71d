package members

import (
	"context"
	"errors"
	"sync"
	"time"

	"meridian/cluster"
	"meridian/internal/backoff"
	"meridian/node/base/members/rpc"
)

// livenessInterval is how often CallAlive checks the gossip state of the node it calls.
const livenessInterval = 250 * time.Millisecond

// refuteTimeout is how long a call waits for a suspected node. Most suspected nodes are
// only busy or have just restarted, and refute the suspicion.
const refuteTimeout = 2 * time.Second

var errUnreachable = errors.New("the node is not responding to gossip")

// CallAlive is like Call, for methods that may take a long time. It gives up when
// gossip reports the node as unreachable, because a frozen process keeps its streams
// open and never replies.
func (t *Transport) CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		awaitLoss(ctx, func() cluster.MemberState { return t.Gossip()[to].State })
		cancel(errUnreachable)
	})
	return t.Call(ctx, to, method, body)
}

// awaitLoss waits until a node is gone, has been suspected for refuteTimeout, or ctx is
// canceled. state returns the node's gossip state, or "" if gossip has not seen it yet.
func awaitLoss(ctx context.Context, state func() cluster.MemberState) {
	alive := time.Now()
	for range backoff.Polls(ctx.Done(), livenessInterval) {
		switch s := state(); {
		case s == cluster.Alive || s == "":
			alive = time.Now()
		case s != cluster.Suspect || time.Since(alive) >= refuteTimeout:
			return
		}
	}
}

// Call calls a method on another node.
func (t *Transport) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	if t.cluster.Load() == nil {
		return nil, cluster.ErrStopped
	}
	return t.cluster.Load().Call(ctx, to, method, body)
}

// Caller calls methods on other nodes. Transport implements it.
type Caller interface {
	ID() cluster.NodeID
	Gossip() map[cluster.NodeID]cluster.Member
	Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
}

// CallAll calls a method on several nodes concurrently.
// If nodes includes this node, the local handler is called for it, and must not modify
// the request. Otherwise local may be nil. A node that gossip
// reports as dead or left fails immediately. Both results are keyed by node name.
func CallAll[Req, Resp any](
	ctx context.Context, c Caller, nodes []Registration, method rpc.Method[Req, Resp], request Req, timeout time.Duration, local rpc.Handler[Req, Resp],
) (replies map[string]Resp, failed map[string]error) {
	gossip := c.Gossip()
	return collect(ctx, nodes, timeout, func(ctx context.Context, id cluster.NodeID) (none Resp, err error) {
		switch state := gossip[id].State; {
		case id == c.ID():
			return local(ctx, id, request)
		case state == cluster.Dead || state == cluster.Left:
			return none, errUnreachable
		}
		return method.Call(ctx, c.Call, id, request)
	})
}

// collect runs call for each node concurrently.
func collect[T any](ctx context.Context, nodes []Registration, timeout time.Duration, call func(context.Context, cluster.NodeID) (T, error)) (replies map[string]T, failed map[string]error) {
	replies, failed = map[string]T{}, map[string]error{}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	values, errs := rpc.Each(nodes, func(r Registration) (T, error) { return call(ctx, r.ID) })
	for i, r := range nodes {
		if errs[i] != nil {
			failed[r.Name] = errs[i]
		} else {
			replies[r.Name] = values[i]
		}
	}
	return replies, failed
}
