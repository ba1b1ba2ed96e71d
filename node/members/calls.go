package members

import (
	"context"
	"time"

	"meridian/cluster"
)

// aliveEvery is how often the gossip state of a node is checked during a call.
const aliveEvery = 250 * time.Millisecond

// Handle sets what answers a method that other nodes call. Parts do that in
// their constructors, before the cluster is bound.
func (m *Members) Handle(method string, h cluster.Handler) { m.handlers[method] = h }

// Handlers returns what Handle has set, by method.
func (m *Members) Handlers() map[string]cluster.Handler { return m.handlers }

// CallAlive calls a node with a method that may take long, and gives up when
// gossip finds the node unreachable: a frozen process keeps its streams open
// and never replies.
func (m *Members) CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		ticker := time.NewTicker(aliveEvery)
		defer ticker.Stop()
		for m.lives(to) {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
		}
		cancel()
	}()
	answer, err := m.Call(ctx, to, method, body)
	cancel()
	<-watched
	return answer, err
}

// Call calls a method of another node.
func (m *Members) Call(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
	if m.Cluster.Load() == nil {
		return nil, cluster.ErrStopped
	}
	return m.Cluster.Load().Call(ctx, to, method, body)
}

// lives reports whether gossip has not found a node to be unreachable.
func (m *Members) lives(id cluster.NodeID) bool {
	other, known := m.Gossip()[id]
	return !known || other.State == "alive"
}
