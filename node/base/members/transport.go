package members

import (
	"context"
	"net"
	"sync/atomic"

	"meridian/cluster"
	"meridian/node/base/members/rpc"
)

// Transport reaches the other nodes, and knows their gossip state.
type Transport struct {
	rpc.Mux // handlers must be registered before Bind
	id      cluster.NodeID
	cluster atomic.Pointer[cluster.Cluster] // nil until Bind has succeeded
}

// ID returns the ID of this node.
func (t *Transport) ID() cluster.NodeID { return t.id }

// Cluster returns the gossip and stream transport, or nil until Bind has succeeded.
func (t *Transport) Cluster() *cluster.Cluster { return t.cluster.Load() }

// Connected reports whether the transport exists. Other nodes may still be unreachable.
func (t *Transport) Connected() bool { return t.cluster.Load() != nil }

// Awareness returns gossip's local health score, which rises when this node misses
// replies. It is 0 if the node is healthy or has no transport.
func (t *Transport) Awareness() int {
	if c := t.cluster.Load(); c != nil {
		return c.Awareness()
	}
	return 0
}

// DialRelay opens a stream that relays client requests to another node's gateway.
func (t *Transport) DialRelay(ctx context.Context, to cluster.NodeID) (net.Conn, error) {
	c := t.cluster.Load()
	if c == nil {
		return nil, cluster.ErrStopped
	}
	return c.DialRelay(ctx, to)
}

// Gossip returns the gossip state of every node. This node is always included as alive.
func (t *Transport) Gossip() map[cluster.NodeID]cluster.Member {
	out := map[cluster.NodeID]cluster.Member{}
	if t.cluster.Load() != nil {
		for _, other := range t.cluster.Load().Members() {
			out[other.ID] = other
		}
	}
	self := out[t.ID()]
	self.ID, self.State = t.ID(), cluster.Alive
	out[self.ID] = self
	return out
}

// AnyUnreachable reports whether some node is unreachable without having left.
func (t *Transport) AnyUnreachable() bool {
	for _, other := range t.Gossip() {
		if other.State != cluster.Alive && other.State != cluster.Left {
			return true
		}
	}
	return false
}

// Reaches reports whether gossip reports another node as alive or suspected.
func (t *Transport) Reaches(id cluster.NodeID) bool {
	c := t.cluster.Load()
	return c != nil && c.Reaches(id)
}
