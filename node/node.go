package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/configs"
	"meridian/dnswire"
	"meridian/gateway"
	"meridian/node/base"
	"meridian/node/certificates"
	"meridian/node/challenges"
	"meridian/node/current"
	"meridian/node/delivery"
	"meridian/node/drills"
	"meridian/node/edge"
	"meridian/node/forecasts"
	"meridian/node/load"
	"meridian/node/members"
	"meridian/node/names"
	"meridian/node/nameserver"
	"meridian/node/notices"
	"meridian/node/observer"
	"meridian/node/orders"
	"meridian/node/plans"
	"meridian/node/roster"
	"meridian/node/scaling"
	"meridian/node/secrets"
	"meridian/node/views"
	"meridian/routing"
)

// Node is one running process of a service.
type Node struct {
	*base.Base

	current    *current.Publisher
	members    *members.Members
	load       *load.Load
	delivery   *delivery.Delivery
	orders     *orders.Orders
	plans      *plans.Plans
	secrets    *secrets.Store
	challenges *challenges.Challenges
	certs      *certificates.Certificates
	drills     *drills.Drills
	scaling    *scaling.Scaling
	notices    *notices.Notices
	observer   *observer.Observer
	edge       *edge.Edge
	views      *views.Views
	names      *names.Names
	forecasts  *forecasts.Forecasts
	roster     *roster.Roster
	dns        *nameserver.NameServer
	admin      *admin.Server // nil without the role

	stopped struct {
		sync.Once
		err error
	}
}

// New makes a node and binds its sockets: port 0 picks one. Nothing is served
// before Start. When it fails, nothing stays bound. If the service document
// cannot be compiled, it uses the last good plan from disk; without that it
// fails with all errors. A node that has served before starts without any other
// part that fails, and reports that (base.Spare).
func New(o Options) (*Node, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	common, err := base.New(o.Config, o.Version, o.Logger, o.Registry)
	if err != nil {
		return nil, err
	}
	n := &Node{Base: common}
	for _, do := range []func() error{
		func() error { return n.newBasics(o) },
		n.checkFiles,
		func() error { return n.newMembers(o) },
		n.newCertificates,
		func() error { return n.secrets.Open() },
		n.newDrills,
		func() error { return n.newScaling(o) },
		func() error { return n.newNotices(o) },
		n.newCluster,
		n.newNames,
		func() error { return n.observer.Open(n.names) },
		func() error { return n.edge.OpenPipeline() },
		func() error { return n.plans.Open() },
		n.newGateway,
		n.newDNS,
		n.newViews,
		n.newAdmin,
	} {
		if err := do(); err != nil {
			n.End()
			return nil, errors.Join(err, n.Stop(context.Background()))
		}
	}
	return n, nil
}

func (n *Node) newBasics(o Options) (err error) {
	if n.current, err = current.NewPublisher(n.Log, n.Registry); err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	if err := registerMetrics(n.Registry, n.Version, &n.current.Current); err != nil {
		return err
	}
	planApplied := afterLast(n.Base, planWorkTime, o.Settled)
	n.current.Published = func(prev, next *current.Live) {
		n.Journal.Published(prev, next)
		n.edge.FollowLocation(next)
		n.edge.FollowPlan(next)
		n.certs.Follow(prev, next)
		n.drills.Follow(next)
		if prev == nil || prev.Service != next.Service {
			n.load.Follow(next.Service.Autoscale, time.Now())
		}
		n.roster.Follow(prev, next)
		n.observer.Follow(prev, next)
		if prev == nil || prev.Structure != next.Structure {
			planApplied()
		}
	}
	return nil
}

func (n *Node) newMembers(o Options) (err error) {
	if n.members, err = members.New(n.Base); err != nil {
		return err
	}
	if n.load, err = load.New(n.members, func(name string) (string, bool) { return n.secrets.Value(name) }); err != nil {
		return err
	}
	n.edge = edge.New(n.members, n.current, n.spreadReport)
	n.observer = observer.New(n.members, n.current)
	n.delivery = &delivery.Delivery{Members: n.members, Apply: n.applyPush}
	n.orders = orders.New(n.delivery, n.current, n.edge.Relayable)
	n.edge.Orders = n.orders
	compiler := &current.Compiler{
		Atlas: o.atlas, Databases: n.Config.Geo.Databases, Log: n.Component("geo"),
		Changed: func() { n.current.Do(n.retable) },
		Node:    n.Config, Secret: func(name string) (string, bool) { return n.secrets.Value(name) },
	}
	gateways := n.members.RegisteredGateways() // from the last run, so that the first plan answers them at once
	compiler.Registered.Store(&gateways)
	n.current.Intents = n.members.Replicas.Held
	n.challenges = challenges.New(n.delivery, n.current)
	n.current.Texts = n.challenges.Texts
	n.plans, err = plans.New(n.orders, n.delivery, n.current, compiler, plans.Hooks{
		Serve: n.serve, Report: n.report,
		SafeToRemove: func(ctx context.Context, l *current.Live, name routing.LocationName) bool {
			return n.edge.ArrivalsOf(ctx, l, name).SafeToStop
		},
	})
	if err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	n.roster = roster.New(n.delivery, n.current, n.plans, n.edge)
	n.forecasts = forecasts.New(n.members, n.current, n.orders, n.plans)
	n.secrets = secrets.New(n.delivery, n.current, n.plans, func() bool { return n.admin != nil && n.admin.Loopback() })
	return nil
}

func (n *Node) newCertificates() (err error) {
	n.certs, err = certificates.New(n.members, n.current, n.challenges, certificates.Sources{
		Ring: n.secrets.Ring, Secret: n.secrets.Value, Files: n.edge.CertificateFiles,
		Alias: func(ctx context.Context, name dnswire.Name) (dnswire.Name, error) {
			return n.names.Resolver.Alias(ctx, name)
		},
	})
	if err == nil {
		n.edge.Issued = n.certs.Get
	}
	return err
}

func (n *Node) newDNS() (err error) {
	if n.dns, err = nameserver.New(n.Base, n.current, n.challenges, n.names.Resolver); err != nil {
		return err
	}
	n.forecasts.DNS = n.dns.Server
	return nil
}

// Start publishes the first plan and serves. When it returns, queries are
// answered, or refused if the plan comes from other nodes and has not arrived
// yet.
func (n *Node) Start() error {
	go n.current.Run()
	n.OnStop("publisher", func(context.Context) error {
		close(n.current.Quit)
		<-n.current.Done
		return nil
	})
	n.names.Start()
	n.observer.Load()
	if err := n.serveFirst(); err != nil {
		return err
	}
	for _, start := range []func() error{n.startListeners, n.startCluster, n.observer.Start} {
		if err := start(); err != nil {
			return err
		}
	}
	n.names.Keep()
	n.edge.Start()
	n.certs.Start()
	n.notices.Start()
	n.plans.Start()
	return nil
}

// serveFirst puts the first plan into service, if there is one.
func (n *Node) serveFirst() error {
	first := n.plans.First()
	if first.Generation == nil {
		n.Log.Info("node started without a plan")
		return nil
	}
	n.serve(first.Generation, first.Durable, first.Rejected)
	l := n.current.Load()
	if l == nil {
		return fmt.Errorf("starting the node: %w: the answers of the first plan could not be built", plans.ErrNotServing)
	}
	n.Log.Info("node started", "plan", l.Serial, "source", l.Source, "profiles", len(l.Service.Plan.Profiles))
	return nil
}

// startListeners starts to answer queries and requests.
func (n *Node) startListeners() error {
	n.dns.Start()
	if n.edge.Gateway != nil {
		if n.current.Load() == nil {
			n.edge.Gateway.Apply(gateway.State{Off: true, Bare: true, Since: n.Started})
		}
		if err := n.edge.Gateway.Start(); err != nil {
			return fmt.Errorf("starting the gateway: %w", err)
		}
	}
	if n.admin != nil {
		n.admin.Start()
	}
	return nil
}

// Shutdown stops everything, last started first, and returns when all is done
// or ctx has ended. It may be called without Start; further calls return the
// same result.
func (n *Node) Shutdown(ctx context.Context) error {
	n.stopped.Do(func() {
		n.roster.Leave(ctx)
		n.End()
		n.plans.Close(ctx)
		n.stopped.err = n.Stop(ctx)
	})
	return n.stopped.err
}

// DNSAddrs returns the addresses the DNS server is bound to.
func (n *Node) DNSAddrs() []netip.AddrPort { return n.dns.Addrs() }

// AdminAddr returns the address of the admin listener; empty without one.
func (n *Node) AdminAddr() string {
	if n.admin == nil || n.admin.Addr() == nil {
		return ""
	}
	return n.admin.Addr().String()
}

// serve puts a generation into service and updates all parts. rejected is why a
// newer document is not served.
func (n *Node) serve(g *current.Generation, durable bool, rejected string) {
	before := n.current.Load()
	if n.observer.Prober != nil {
		targets, err := g.Targets()
		if err == nil {
			err = n.observer.Prober.SetTargets(targets)
		}
		if err != nil {
			n.Log.Error("probe targets not set", "error", err)
		}
	}
	adopted := false
	n.current.Wait(func(p *current.Publisher) {
		if n.observer.Prober != nil { // verdicts of the last run, before the first decision
			p.Observe(time.Now(), n.observer.Prober.Row())
		}
		adopted = p.Adopt(g, durable, rejected)
	})
	if !adopted {
		return
	}
	n.trust(g.Service)
	if !g.Current() { // a geo database was replaced while g was compiled
		n.current.Do(n.retable)
	}
	if err := n.names.Follow(g); err != nil {
		n.Log.Error("endpoint names not watched", "error", err)
	}
	n.follow(before, g)
	if before == nil {
		n.roster.GatewayReady()
	}
}

// trust sets the trusted nodes to those that a plan lists, if trust is pinned.
func (n *Node) trust(s *configs.Service) {
	if n.members.Trust(plans.Listed(s)) {
		n.roster.Update()
		n.secrets.Changed()
		n.current.Do((*current.Publisher).IntentsChanged)
	}
}

// follow starts the geo source of a new generation and stops that of the old.
func (n *Node) follow(before *current.Live, g *current.Generation) {
	if before != nil && before.Geo == g.Geo {
		return
	}
	if err := g.Geo.Start(); err != nil {
		n.Log.Error("geo databases not watched", "error", err)
	}
	if before == nil {
		n.OnStop("geo", func(ctx context.Context) error { return n.current.Load().Geo.Shutdown(ctx) })
		return
	}
	if err := before.Geo.Shutdown(context.Background()); err != nil {
		n.Log.Error("old geo databases not closed", "error", err)
	}
}

// retable rebuilds the client table after a geo database was replaced.
func (n *Node) retable(p *current.Publisher) {
	if p.Wanted == nil {
		return
	}
	next, err := p.Wanted.Retabled()
	if err != nil {
		n.Log.Error("client table not rebuilt, keeping previous", "error", err)
		return
	}
	p.Adopt(next, p.Durable, p.Rejected)
}

// checkFiles refuses a first start where a file of keys or certificates cannot
// be used. Later each part that needs one decides.
func (n *Node) checkFiles() error {
	if n.HadPlan {
		return nil
	}
	return n.Config.CheckFiles()
}

// Reload reads the service document and, if it can be compiled, serves it. It
// returns the difference in answers. On an error no answer changes.
func (n *Node) Reload(ctx context.Context) (api.AnswerChanges, error) { return n.plans.Reload(ctx) }

func (n *Node) newDrills() (err error) {
	if n.drills, err = drills.New(n.members, n.load, n.current, n.orders, n.plans, n.edge.ArrivalsOf); err != nil {
		return err
	}
	n.current.Prepare = n.drills.CountBefore
	return nil
}

func (n *Node) newScaling(o Options) (err error) {
	n.scaling, err = scaling.New(n.members, n.current, n.orders, n.load, n.spreadReport, n.observer.InTouch)
	if err != nil {
		return err
	}
	return n.scaling.Open(o.driver)
}

func (n *Node) newNotices(o Options) (err error) {
	n.notices, err = notices.New(n.members, n.current, notices.Sources{
		Status: func(ctx context.Context) (api.Status, error) { return n.views.Status(ctx) }, Drills: n.drills,
	}, o.notices)
	return err
}

func (n *Node) newNames() (err error) {
	n.names, err = names.New(n.Base, n.current)
	return err
}

func (n *Node) newGateway() error {
	if err := n.edge.OpenGateway(); err != nil {
		return err
	}
	n.load.Gateway, n.drills.Gateway = n.edge.Gateway, n.edge.Gateway
	return n.edge.OpenListeners()
}

func (n *Node) newViews() error {
	n.views = &views.Views{
		Base: n.Base, Current: n.current, Members: n.members, Orders: n.orders, Plans: n.plans, Secrets: n.secrets, Observer: n.observer,
		Edge: n.edge, Names: n.names, Zone: n.dns.Delegation, Scaling: n.scaling, Certs: n.certs, Notices: n.notices, DNS: n.dns.Server, AdminAddr: n.AdminAddr,
	}
	return nil
}
