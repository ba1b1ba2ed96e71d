package node

import (
	"meridian/cluster"
	"meridian/configs"
	"meridian/gateway/pipeline"
	"meridian/node/current"
	"meridian/node/drillrunner"
	"meridian/node/edge"
	"meridian/node/load"
	"meridian/node/lookup"
	"meridian/node/nameserver"
	"meridian/node/observer"
	"meridian/node/plans"
	"meridian/node/scaling"
)

// This file constructs the components that measure and serve traffic.

// handle registers the RPC methods of a component. It must be called before the cluster
// is bound.
func (n *assembly) handle(handlers map[string]cluster.Handler) {
	for method, handler := range handlers {
		n.members.Handle(method, handler)
	}
}

// gossipKeyFile returns the path of the gossip keys, or "" on a standalone node.
func (n *assembly) gossipKeyFile() string {
	if c := n.Config.Cluster; c != nil {
		return c.KeyFile
	}
	return ""
}

func (n *assembly) newLoad() (err error) {
	n.load, err = load.New(load.Options{
		Peers: n.members, HasGateway: n.Config.Roles.Gateway, Started: n.Group.Started(), Logger: n.Log, Registerer: n.Registry,
	})
	if err == nil {
		n.handle(n.load.Handlers())
	}
	return err
}

func (n *assembly) relayCheck() edge.RelayCheck {
	return edge.RelayCheck{
		Location: n.Config.Location, HasGateway: n.Config.Gateway != nil, Others: n.members.Others, Transport: n.members, Group: n.Group,
	}
}

func (n *assembly) newEdge() {
	c := n.Config
	n.edge = edge.New(edge.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, GossipKeyFile: n.gossipKeyFile(), Resolvers: c.Resolver.Servers,
		QuietPeriod: plans.SafeQuiet,
		Snapshots:   n.current, Registry: n.members, Transport: n.members, Leaving: n.members.Leaving, Settings: n.orders.Settings,
		PipelineConfig: func(s *configs.Service) pipeline.Config { return current.PipelineOf(s, c) },
		Event:          n.Journal.Event, Group: n.Group, State: n.State, Startup: n.Startup, Logger: n.Log, Registerer: n.Registry,
	})
	n.handle(n.edge.Handlers())
}

func (n *assembly) newGateway() error {
	o := edge.GatewayOptions{Issued: n.certs.Get, Samples: n.samples, Beacon: n.beacon}
	if n.relays != nil {
		o.Relays = n.relays
	}
	return n.edge.OpenGateway(o)
}

func (n *assembly) newObserver() {
	c := n.Config
	n.observer = observer.New(observer.Options{
		Node: c.Name, Location: c.Location, Config: c.Probe, Dialer: n.System.ProbeDialer,
		Live: n.current.Load, Publisher: n.current,
		Registry: n.members, Gossip: n.members, Records: n.members, Tables: n.members.Tables(),
		Changed: n.Journal.Observe, Event: n.Journal.Event, Group: n.Group, State: n.State, Logger: n.Log, Registerer: n.Registry,
	})
	n.handle(n.observer.Handlers())
}

func (n *assembly) newProber() error {
	if !n.Config.Roles.Probe {
		return nil
	}
	return n.observer.OpenProber(n.names.Resolver())
}

func (n *assembly) newNames() (err error) {
	n.names, err = lookup.New(lookup.Options{
		Servers: n.Config.Resolver.Servers, Live: n.current.Load, Publisher: n.current,
		Group: n.Group, State: n.State, Logger: n.Log, Registerer: n.Registry,
	})
	return err
}

func (n *assembly) newDNS() (err error) {
	n.dns, err = nameserver.New(nameserver.Options{
		Config: n.Config.DNS, Serve: n.Config.Roles.DNS, GossipKeyFile: n.gossipKeyFile(),
		Serving: n.current.Serving, Resolver: n.names.Resolver(), Update: n.challenges.Update, UnknownLabel: n.beacon.Lookup,
		Group: n.Group, State: n.State, Startup: n.Startup, Logger: n.Log, Registerer: n.Registry,
	})
	return err
}

func (n *assembly) newDrills() (err error) {
	c := n.Config
	n.drills, err = drillrunner.New(drillrunner.Options{
		Node: c.Name, Location: c.Location, Roles: c.Roles,
		Snapshots: n.current, Peers: n.members, Primary: n.plans.Primary, Override: n.orders.Execute,
		GatewayCounts: n.edge.Counts, Arrivals: n.edge.ArrivalsOf, ClientRates: n.load.ClientRates, Gatherer: n.current.Gatherer(n.Registry),
		Event: n.Journal.Event, Group: n.Group, State: n.State, Logger: n.Log, Registerer: n.Registry,
	})
	if err == nil {
		n.handle(n.drills.Handlers())
	}
	return err
}

func (n *assembly) newScaling() (err error) {
	c := n.Config
	n.scaling, err = scaling.New(scaling.Options{
		Node: c.Name, Location: c.Location, Display: c.Display, Config: c.Scaling, OpenDriver: n.options.driver,
		Snapshots: n.current, Peers: n.members, Tables: n.members.Tables(),
		Metrics: n.load, Query: load.NewPrometheus(n.secretValues.Value).Query,
		Override: n.orders.Execute, SendReport: n.sendReport, InTouch: n.observer.InTouch,
		Event: n.Journal.Event, Group: n.Group, State: n.State, Startup: n.Startup, Logger: n.Log, Registerer: n.Registry,
	})
	if err == nil {
		n.handle(n.scaling.Handlers())
	}
	return err
}
