package members

import (
	"context"
	"fmt"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
)

// Bind creates the gossip and stream transport on network, but does not start it. It must not
// be called on a standalone node, or again after it has succeeded.
func (m *Members) Bind(network cluster.Network, r prometheus.Registerer) error {
	c := m.o.Cluster
	keys, err := configs.ReadGossipKeys(c.KeyFile)
	if err != nil {
		return err
	}
	bound, err := m.o.Records.Bind(cluster.Options{
		Name: m.o.Self.Name,
		Bind: c.Bind, Advertise: c.Advertise, LoadBalancer: c.LoadBalancer, Join: c.Join, Keys: keys, Streams: c.Streams,
		Network: m.o.Startup.Network(network),
		Trusted: m.authorizeStream, Roster: m.peers,
		Handlers: m.handlers,
		Logger:   m.o.Logger.With("component", "cluster"), Registerer: r,
	}, m.otherNodes)
	if err != nil {
		return fmt.Errorf("binding the cluster: %w", err)
	}
	m.transport.Store(bound)
	return nil
}

func (m *Members) otherNodes() (out []intent.Node) {
	for _, r := range m.Others() {
		out = append(out, r.Node)
	}
	return out
}

// Transport returns the gossip and stream transport, or nil until Bind has succeeded.
func (m *Members) Transport() *cluster.Cluster { return m.transport.Load() }

// Connected reports whether the transport exists. Other nodes may still be unreachable.
func (m *Members) Connected() bool { return m.transport.Load() != nil }

// Awareness returns gossip's local health score, which rises when this node misses
// replies. It is 0 if the node is healthy or has no transport.
func (m *Members) Awareness() int {
	if c := m.transport.Load(); c != nil {
		return c.Awareness()
	}
	return 0
}

// DialRelay opens a stream that relays client requests to another node's gateway.
func (m *Members) DialRelay(ctx context.Context, to cluster.NodeID) (net.Conn, error) {
	c := m.transport.Load()
	if c == nil {
		return nil, cluster.ErrStopped
	}
	return c.DialRelay(ctx, to)
}

// LeaveGossip tells the other nodes that this node is shutting down cleanly.
func (m *Members) LeaveGossip(ctx context.Context) error {
	if c := m.transport.Load(); c != nil {
		return c.Leave(ctx)
	}
	return nil
}
