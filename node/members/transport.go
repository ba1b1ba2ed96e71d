package members

import (
	"context"
	"fmt"
	"net"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/configs"
	"meridian/node/replica"
)

// Bind creates the gossip and stream transport on network, but does not start it. changed
// is called whenever the transport has merged records from another node. Bind must not
// be called on a standalone node, or again after it has succeeded.
func (m *Members) Bind(network cluster.Network, changed func(cluster.Kind), r prometheus.Registerer) error {
	c := m.o.Cluster
	keys, err := configs.ReadGossipKeys(c.KeyFile)
	if err != nil {
		return err
	}
	var proved []cluster.Kind
	if c.Pinned { // the ages of these records decide when leases, votes and TXT records expire
		proved = []cluster.Kind{replica.KindIntent, replica.KindRow, replica.KindReport, replica.KindChallenge}
	}
	bound, err := cluster.New(cluster.Options{
		Label: c.Label, Identity: m.tables.Self, Name: m.o.Self.Name,
		Bind: c.Bind, Advertise: c.Advertise, LoadBalancer: c.LoadBalancer, Join: c.Join, Keys: keys, Streams: c.Streams,
		Network: m.o.Startup.Network(network),
		States:  m.tables.States(), Proved: proved, Renewable: []cluster.Kind{replica.KindRow, replica.KindReport}, Changed: changed, Trusted: m.authorizeStream, Roster: m.peers,
		Handlers: m.handlers,
		Logger:   m.o.Logger.With("component", "cluster"), Registerer: r,
	})
	if err != nil {
		return fmt.Errorf("binding the cluster: %w", err)
	}
	m.transport.Store(bound)
	return nil
}

// Standalone reports whether this node runs alone, either because no cluster is
// configured or because the node has lost its identity.
func (m *Members) Standalone() bool { return m.o.Cluster == nil || m.identityLost }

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
