package members

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/internal/random"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/members/rpc"
	"meridian/node/base/overridetable"
	"meridian/node/base/replica"
	"meridian/node/base/startup"
	"meridian/routing"
)

// Options are the parameters of New and NewRegistrar. All are required, except where noted.
type Options struct {
	Self    intent.Node       // the fixed part of this node's registration; see Describe
	Cluster *nodefile.Cluster // nil on a standalone node

	Records       *replica.Set
	Registrations *Registrations
	Reports       *replica.Table[nodereport.Report]
	Overrides     *overridetable.Table // they say which nodes are forgotten

	Group   *lifecycle.Group
	Startup *startup.Starter
	Logger  *slog.Logger

	Random random.Source // may be nil
}

// Members is this node's view of the cluster: the registered nodes, and the transport that
// reaches them.
type Members struct {
	*Registry
	*Transport
}

// View is the read-only part of Members.
type View interface {
	ID() cluster.NodeID
	Directory() intent.Registry
	Find(node string) (intent.Node, error)
	NameOf(id cluster.NodeID) string
	Known() []Registration
	Registered() []Registration
	Others() []Registration
	Reachable() []Registration
	Voters() map[cluster.NodeID]routing.LocationName
	Reports() map[cluster.NodeID]Report
	RegisteredGateways() []configs.Gateway

	Connected() bool
	Awareness() int
	AnyUnreachable() bool
	Reaches(id cluster.NodeID) bool
	Gossip() map[cluster.NodeID]cluster.Member
}

// Peers is a View for components that also call other nodes and receive their calls.
type Peers interface {
	View
	Caller
	rpc.Registry
	CallAlive(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error)
}

// New returns the Members of a node.
func New(o Options) *Members {
	t := &Transport{Mux: rpc.Mux{}, id: o.Records.ID()}
	o.Records.Register(t)
	return &Members{&Registry{o: o, transport: t}, t}
}

// Bind creates the gossip and stream transport on network, but does not start it. It must not
// be called on a standalone node, or again after it has succeeded.
func (m *Members) Bind(network cluster.Network, r prometheus.Registerer) error {
	c := m.o.Cluster
	keys, err := nodefile.ReadGossipKeys(c.KeyFile)
	if err != nil {
		return err
	}
	bound, err := m.o.Records.Bind(cluster.Options{
		Name: m.o.Self.Name,
		Bind: c.Bind, Advertise: c.Advertise, LoadBalancer: c.LoadBalancer, Join: c.Join, Keys: keys, Streams: c.Streams,
		Network: m.o.Startup.Network(network),
		Trusted: m.authorizeStream, Roster: m.peers,
		Handlers: m.Mux,
		Logger:   m.o.Logger.With("component", "cluster"), Registerer: r, Random: m.o.Random,
	}, m.otherNodes)
	if err != nil {
		return fmt.Errorf("binding the cluster: %w", err)
	}
	m.cluster.Store(bound)
	return nil
}
