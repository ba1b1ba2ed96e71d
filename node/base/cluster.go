package base

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"meridian/node/base/clocks"
	"meridian/node/base/history"
	"meridian/node/base/jwtkeys"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/members/nodereport"
	"meridian/node/base/overridetable"
	"meridian/node/base/planhead"
	"meridian/node/base/replica"
	"meridian/node/base/startup"
)

// Cluster holds the components that share data with other nodes. A standalone node has them too.
type Cluster struct {
	Records      *replica.Set
	Members      *members.Members
	Self         *members.Registrar
	Owners       members.Owners
	GossipKeys   *members.GossipKeys
	Clocks       *clocks.Clocks
	History      *history.Store
	HistoryPeers *history.Replicator
	Relays       *startup.LateListener // accepts relayed connections; nil on a standalone node

	// The tables that several components read. The others belong to their components.
	Heads         *planhead.Table
	Overrides     *overridetable.Table
	Registrations *members.Registrations
	Reports       *replica.Table[nodereport.Report]
	SigningKeys   *jwtkeys.Store

	// OnJoin holds tasks that run in the background once gossip has started.
	OnJoin lifecycle.Hooks[func(context.Context)]
}

func newCluster(b *Stage) (Cluster, error) {
	c := b.Config
	o := replica.Options{
		Name: c.Name, Location: c.Location, Group: b.Group, State: b.Files, Startup: b.Startup, Logger: b.Log,
		Random: b.System.Random("records"),
	}
	if c.Cluster != nil {
		o.Label, o.Pinned = c.Cluster.Label, c.Cluster.Pinned
	}
	records, err := replica.New(o)
	if err != nil {
		return Cluster{}, err
	}
	b.Group.OnStart(lifecycle.Announce, records.Start)
	registrations, reports := members.DeclareRegistrations(records), members.DeclareReports(records)
	heads, overrides := planhead.Declare(records), overridetable.Declare(records)
	overrides.ClockError = b.System.ClockError
	m := members.Options{
		Self: b.Describe(), Cluster: c.Cluster,
		Records: records, Registrations: registrations, Reports: reports, Overrides: overrides,
		Group: b.Group, Startup: b.Startup, Logger: b.Log, Random: b.System.Random("gossip"),
	}
	nodes := members.New(m)
	var relays *startup.LateListener
	if !records.Standalone() {
		relays = startup.NewLateListener("relays")
		b.Group.OnStartOrFail(lifecycle.Open, b.openCluster)
		b.Group.OnStartOrFail(lifecycle.Join, b.startCluster)
	}
	store, peers := newHistory(b, nodes)
	return Cluster{
		Records: records, Members: nodes, Self: members.NewRegistrar(m, nodes.Transport),
		Owners: members.NewOwners(nodes.Registry), GossipKeys: members.NewGossipKeys(nodes, b.event),
		Clocks: clocks.New(c.Name, nodes), History: store, HistoryPeers: peers, Relays: relays, Heads: heads,
		Overrides: overrides, Registrations: registrations, Reports: reports, SigningKeys: jwtkeys.New(records),
	}, store.Register(b.Registry)
}

func newHistory(b *Stage, nodes *members.Members) (*history.Store, *history.Replicator) {
	c := b.Config
	store := history.New(history.Options{
		Node: c.Name, Location: string(c.Location), Dir: filepath.Join(c.DataDir, "history"),
		MaxBytes: c.History.MaxBytes, Retention: c.History.Retention, AuditBytes: c.History.AuditBytes,
		Clustered: c.Cluster != nil, Logger: b.Log, Random: b.System.Random("history"),
	})
	peers := history.NewReplicator(store, nodes)
	// The last records are sent after the node has stopped serving, but before it leaves the cluster.
	b.Group.OnStart(lifecycle.Open, func() { b.Group.OnStop("history", peers.Stop) })
	b.Group.OnStart(lifecycle.Restore, func() { peers.Start(b.Group) })
	return store, peers
}

// openCluster binds the gossip and stream addresses. If that fails on a node that has had a plan before,
// startCluster retries.
func (b *Stage) openCluster() error {
	b.Group.OnStop("cluster", b.stopCluster)
	if err := b.bindCluster(); err != nil && !b.Startup.HadPlan() {
		return err
	}
	return nil
}

func (b *Stage) stopCluster(ctx context.Context) error {
	if c := b.Members.Cluster(); c != nil {
		return c.Shutdown(ctx)
	}
	return b.Relays.Close()
}

func (b *Stage) bindCluster() error {
	if err := b.Members.Bind(b.System.Network, b.Registry); err != nil {
		return err
	}
	return b.Relays.Bind(func() (net.Listener, error) { return b.Members.Cluster().Relays(), nil })
}

func (b *Stage) startCluster() error {
	return b.Startup.Start(startup.Component{
		Subject: "cluster", Start: b.joinCluster,
		Consequence: "this node is disconnected from the cluster and receives no changes",
	})
}

func (b *Stage) joinCluster() error {
	ctx := b.Group.Context()
	if !b.Members.Connected() {
		if err := b.bindCluster(); err != nil {
			return err
		}
		if ctx.Err() != nil { // the node is stopping, and stopCluster may already have run
			return b.stopCluster(context.Background())
		}
		b.Self.Register() // the registration now includes the bound addresses
	}
	if err := b.Members.Cluster().Start(); err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	b.Group.Go(func() { b.Self.WatchIdentity(ctx) })
	b.Group.Every("clocks", time.Second, func() { b.Clocks.Measure(ctx) })
	for _, task := range b.OnJoin {
		b.Group.Go(func() { task(ctx) })
	}
	return nil
}
