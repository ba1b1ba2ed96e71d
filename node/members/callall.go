package members

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"sync"
	"time"

	"meridian/cluster"
)

// Caller calls methods on other nodes. Members implements it.
type Caller interface {
	ID() cluster.NodeID
	Gossip() map[cluster.NodeID]cluster.Member
	Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
}

// CallAll calls a method on several nodes concurrently and decodes their JSON replies.
// If nodes includes this node, the local handler is called for it. A node that gossip
// reports as dead or left fails immediately. Both results are keyed by node name.
func CallAll[T any](ctx context.Context, c Caller, nodes []Registration, method string, body []byte, timeout time.Duration, local cluster.Handler) (replies map[string]T, failed map[string]error) {
	gossip := c.Gossip()
	return collect[T](ctx, nodes, timeout, func(ctx context.Context, id cluster.NodeID) ([]byte, error) {
		switch state := gossip[id].State; {
		case id == c.ID():
			return local(ctx, id, body)
		case state == cluster.Dead || state == cluster.Left:
			return nil, errUnreachable
		}
		return c.Call(ctx, id, method, body)
	})
}

// collect runs call for each node concurrently and decodes the JSON replies.
func collect[T any](ctx context.Context, nodes []Registration, timeout time.Duration, call func(context.Context, cluster.NodeID) ([]byte, error)) (replies map[string]T, failed map[string]error) {
	replies, failed = map[string]T{}, map[string]error{}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, r := range nodes {
		calls.Go(func() {
			var value T
			reply, err := call(ctx, r.ID)
			if err == nil {
				if err = json.Unmarshal(reply, &value); err != nil {
					err = fmt.Errorf("reading the reply of node %s: %w", r.Name, err)
				}
			}
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed[r.Name] = err
				return
			}
			replies[r.Name] = value
		})
	}
	calls.Wait()
	return replies, failed
}

// DialRelay opens a stream that relays client requests to another node's gateway.
func (m *Members) DialRelay(ctx context.Context, to cluster.NodeID) (net.Conn, error) {
	c := m.Cluster.Load()
	if c == nil {
		return nil, cluster.ErrStopped
	}
	return c.DialRelay(ctx, to)
}
