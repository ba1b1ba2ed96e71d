package members

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"meridian/cluster"
)

// aliveEvery is how often the gossip state of a node is checked during a call.
const aliveEvery = 250 * time.Millisecond

// refuteTime is how long a call waits for a suspected node. Most are only busy,
// or have just been started again, and refute the suspicion.
const refuteTime = 2 * time.Second

var errUnreachable = errors.New("node does not respond to gossip")

// Handle sets what answers a method that other nodes call. Parts do that in
// their constructors, before the cluster is bound.
func (m *Members) Handle(method string, h cluster.Handler) { m.handlers[method] = h }

// Handlers returns what Handle has set, by method.
func (m *Members) Handlers() map[string]cluster.Handler { return m.handlers }

// CallAlive calls a node with a method that may take long, and gives up when
// gossip finds the node unreachable: a frozen process keeps its streams open
// and never replies.
func (m *Members) CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		awaitLoss(ctx, func() cluster.MemberState { return m.Gossip()[to].State })
		cancel(errUnreachable)
	})
	return m.Call(ctx, to, method, body)
}

// awaitLoss returns when a node is gone or has been suspected for refuteTime,
// or ctx has ended. state is its gossip state; empty if gossip has not met it.
func awaitLoss(ctx context.Context, state func() cluster.MemberState) {
	ticker := time.NewTicker(aliveEvery)
	defer ticker.Stop()
	for alive := time.Now(); ; {
		switch s := state(); {
		case s == cluster.Alive || s == "":
			alive = time.Now()
		case s != cluster.Suspect || time.Since(alive) >= refuteTime:
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Call calls a method of another node.
func (m *Members) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	if m.Cluster.Load() == nil {
		return nil, cluster.ErrStopped
	}
	return m.Cluster.Load().Call(ctx, to, method, body)
}

// AskAll calls a method on several nodes concurrently, and waits at most limit for their
// replies. own is the handler on this node. Replies and errors are keyed by node name.
// A node that gossip reports as dead or left fails immediately, without being called.
func AskAll[T any](ctx context.Context, m *Members, nodes []Registration, method string, body []byte, limit time.Duration, own cluster.Handler) (answers map[string]T, failed map[string]error) {
	nodes, dead := splitDead(nodes, m.Gossip())
	answers, failed = askEach[T](ctx, m, nodes, method, body, limit, own)
	for _, r := range dead {
		failed[r.Name] = errUnreachable
	}
	return answers, failed
}

// splitDead separates the nodes that gossip reports as dead or left from the rest.
func splitDead(nodes []Registration, gossip map[cluster.NodeID]cluster.Member) (rest, dead []Registration) {
	for _, r := range nodes {
		if s := gossip[r.ID].State; s == cluster.Dead || s == cluster.Left {
			dead = append(dead, r)
		} else {
			rest = append(rest, r)
		}
	}
	return rest, dead
}

// askEach is like AskAll, but also calls the nodes that gossip reports as dead or left.
func askEach[T any](ctx context.Context, m *Members, nodes []Registration, method string, body []byte, limit time.Duration, own cluster.Handler) (answers map[string]T, failed map[string]error) {
	answers, failed = map[string]T{}, map[string]error{}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, r := range nodes {
		all.Go(func() {
			call := own
			if r.ID != m.Replicas.Id() {
				call = func(ctx context.Context, id cluster.NodeID, body []byte) ([]byte, error) {
					return m.Call(ctx, id, method, body)
				}
			}
			var value T
			answer, err := call(ctx, r.ID, body)
			if err == nil {
				if err = json.Unmarshal(answer, &value); err != nil {
					err = fmt.Errorf("reading the answer of node %s: %w", r.Name, err)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[r.Name] = err
				return
			}
			answers[r.Name] = value
		})
	}
	all.Wait()
	return answers, failed
}
