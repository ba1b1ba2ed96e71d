package serve

import (
	"context"
	"time"

	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/observe"
	"meridian/node/serve/apiproxy"
	"meridian/node/serve/bgp"
	"meridian/node/serve/certificates"
	"meridian/node/serve/edge"
	"meridian/node/serve/inspection"
	"meridian/node/serve/nameserver"
	"meridian/node/serve/relay"
	"meridian/node/serve/roster"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// Stage holds the components that the report stage uses.
type Stage struct {
	DNS          *nameserver.NameServer
	Edge         *edge.Edge
	APIs         *apiproxy.Server
	Router       *relay.Router
	RelayCheck   relay.Check
	Inspector    *inspection.Inspector
	Certificates *certificates.Certificates
	Routes       *bgp.Routes

	roster *roster.Roster // nil until the gateway is bound
}

// New builds the stage. Its sockets are bound in the phase lifecycle.Bind.
func New(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage) (*Stage, error) {
	c, inputs := b.Config, newAnswerRecorder(b, st, o)
	g := newGateway(b, st, d, o, dc)
	certs, err := newCertificates(b, st, d, o, g.edge)
	if err != nil {
		return nil, err
	}
	o.Needs.Add(g.apis.Missing) // after the certificates, which clients need first
	routes := newRoutes(b, st, o)
	dns, err := newDNS(b, st, d, o, certs)
	s := &Stage{
		DNS: dns, Edge: g.edge, APIs: g.apis, Router: g.router, Inspector: g.inspector, Certificates: certs, Routes: routes,
		RelayCheck: relay.Check{
			Location: c.Location, HasGateway: c.Gateway != nil, Others: b.Members.Others, Transport: b.Members, Group: b.Group,
		},
	}
	// DNS is bound last and started first, so it also stops before the gateway drains.
	b.Group.OnStartOrFail(lifecycle.Bind, func() error { return g.bind(b, o, dc, certs, routes) })
	b.Group.OnStart(lifecycle.Bind, func() { s.roster = newRoster(b, st, d, o, dc, g) })
	runDNS(b, dns, inputs)
	b.Group.OnStartOrFail(lifecycle.Serve, g.edge.Serve)
	b.Group.OnStart(lifecycle.Run, func() { certs.Start(o.Names.Resolver().Alias, dns.Delegation().Current) })
	if c.Gateway != nil && c.Cluster != nil {
		monitor := &relay.Monitor{Check: s.RelayCheck, Node: c.Name, Problems: b.Problems}
		poll := func() { monitor.Poll(b.Group.Context()) }
		b.Group.Periodic(lifecycle.Run, "testing relay connections", relay.MonitorInterval, poll)
	}
	return s, err
}

// Leave withdraws this node from DNS and BGP, and waits until its clients have moved.
func (s *Stage) Leave(ctx context.Context) {
	s.roster.Leave(ctx)
	s.Routes.Close(ctx)
}

// gossipKeyFile returns the path of the gossip keys, or "" on a standalone node.
func gossipKeyFile(c *nodefile.Node) string {
	if c.Cluster != nil {
		return c.Cluster.KeyFile
	}
	return ""
}

func newRoutes(b *base.Stage, st *state.Stage, o *observe.Stage) *bgp.Routes {
	routes := bgp.New(bgp.Options{
		Node: b.Config.Name, Location: b.Config.Location, Routes: b.Config.BGPRoutes,
		Live: st.Publisher.Load, Peers: b.Members, Leaving: b.Self.Leaving, IsAssigned: bgp.IsAssigned,
		StandsAside: func(node string) (bool, bool) { return o.Readiness.State().StandsAside(node) },
	})
	st.Reporter.Before.Add(routes.Update)
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Announced = routes.Announced() })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return routes.Problems(time.Now()) })
	return routes
}

func newRoster(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage, g gatewayParts,
) *roster.Roster {
	options := roster.Options{
		Registry: b.Members, Membership: b.Self, Registrations: b.Registrations, Push: b.Registrations.Any.PushOnce,
		Publisher: st.Publisher, Primary: d.Plans.Role.Primary, ForgetAfter: b.Config.ForgetAfter,
		GatewaysChanged: d.Plans.Recompiler.FollowGateways, DescribeGateway: g.address.DescribeGateway,
		NodesChanged: g.router.SetNodeIDs, Group: b.Group, Logger: b.Log,
		Withdrawn:     func(node string) bool { return o.Readiness.State().Withdrawn(node) },
		IsLastGateway: dc.Active.IsLastGateway,
		CloseListeners: func(ctx context.Context) {
			dc.Active.Withdraw(ctx)
			g.edge.CloseListeners(ctx)
		},
	}
	if g.edge.Gateway() != nil {
		options.Gateway = g.edge.Gateway()
	}
	r := roster.New(options)
	b.Group.OnStartOrFail(lifecycle.FirstPlan, func() error { return b.Self.CheckIdentity(b.Group.Context()) })
	b.Group.OnStart(lifecycle.FirstPlan, r.Join)
	st.OnSnapshot.Add(r.Follow)
	o.OnReadiness.Add(r.Update)
	o.OnMembers.Add(r.Update) // a leaving node may have been replaced by another node with the same name
	d.OnPlan.Add(func(before *snapshot.Live, _ *snapshot.Generation) {
		if before == nil {
			r.GatewayReady()
		}
	})
	st.Reporter.Before.Add(func(now time.Time) {
		if b.Self.Renew() {
			r.Update()
		}
		r.FindCrashed(now)
	})
	return r
}
