package serve

import (
	"context"
	"crypto/x509"
	"slices"
	"time"

	"meridian/admin/api"
	"meridian/configs"
	"meridian/configs/nodefile"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/gateway/stats"
	"meridian/gateway/tracing"
	"meridian/internal/catalogue"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/declare/plans"
	"meridian/node/observe"
	"meridian/node/observe/load"
	"meridian/node/observe/readiness"
	"meridian/node/serve/advertise"
	"meridian/node/serve/apiproxy"
	"meridian/node/serve/bgp"
	"meridian/node/serve/certificates"
	"meridian/node/serve/counters"
	"meridian/node/serve/edge"
	"meridian/node/serve/inspection"
	"meridian/node/serve/purges"
	"meridian/node/serve/relay"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// gatewayParts are the components of the gateway. They also exist on a node without that role.
type gatewayParts struct {
	apis      *apiproxy.Server
	address   *advertise.Address
	router    *relay.Router
	edge      *edge.Edge
	inspector *inspection.Inspector
}

func newGateway(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage) gatewayParts {
	c, live := b.Config, st.Publisher.Load
	counts := counters.New(counters.Options{
		Node: c.Name, Location: c.Location, Live: live, Peers: b.Members,
		Group: b.Group, State: b.Files, Logger: b.Log, Registerer: b.Registry,
	})
	purgeLog := purges.New(b.Records)
	apis := newAPIs(b, st, d, o, counts, purgeLog)
	address := advertise.New(advertise.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, Live: live, Find: b.Members.Find, Group: b.Group,
	})
	router := relay.New(relay.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, Clustered: gossipKeyFile(c) != "", Live: live,
		Steering: dc.Gates.Decisions, Peers: b.Members, Leaving: b.Self.Leaving, Readiness: o.Readiness.State,
		MayShareAddress: address.MayShare, Random: b.System.Random("relay"), Verify: b.GossipKeys.Verify,
	})
	sockets := edge.New(edge.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, Live: live, APIs: apis, Router: router, Address: address,
		Peers: b.Members, Group: b.Group, Startup: b.Startup, Logger: b.Log, Registerer: b.Registry,
		AvailableMemory: load.AvailableMemory(),
		CatchUp: func(ctx context.Context) {
			counts.CatchUp(ctx)
			apis.ReplayPurges()
		},
	})
	inspector := inspection.New(inspection.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, QuietPeriod: plans.SafeQuiet, Started: b.Group.Started(),
		Edge: sockets, APIs: apis, Router: router, Peers: b.Members, RPC: b.Members, Purges: purgeLog,
		Serving: st.Publisher.Serving, Settings: d.Overrides.Settings, ExplainSteering: dc.Gates.ExplainRelay,
		Redactor: b.Redactor, Logger: b.Log,
	})
	b.Group.OnStart(lifecycle.FirstPlan, func() {
		if live() == nil && sockets.Gateway() != nil {
			sockets.Gateway().Apply(gateway.State{Off: true, NoPlan: true, Since: b.Group.Started()})
		}
	})
	st.OnSnapshot.Add(func(_, next *snapshot.Live) {
		sockets.FollowLocation(next)
		apis.FollowPlan(next)
		sockets.FollowListeners(next.Service)
	})
	st.Problems.Add(func(l *snapshot.Live) []api.Problem { return slices.Concat(sockets.Problems(), apis.Problems(l)) })
	g := gatewayParts{apis, address, router, sockets, inspector}
	st.Reporter.Fill.Add(g.fillReport)
	return g
}

func newAPIs(
	b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, counts *counters.Counters, purgeLog *purges.Log,
) *apiproxy.Server {
	c := b.Config
	s := apiproxy.New(apiproxy.Options{
		Node: c.Name, Location: c.Location, Config: c.Gateway, GossipKeyFile: gossipKeyFile(c),
		Resolvers: c.Resolver.Servers, AvailableMemory: load.AvailableMemory(),
		Live: st.Publisher.Load, Subscriptions: d.Subscriptions.Index, Counters: counts, Secret: d.SecretValues.Value,
		Peers: b.Members, SigningKeys: b.SigningKeys, MissedPurges: purgeLog.TakeMissed, Dialer: b.System.BackendDialer,
		Event: st.Journal.Event, Record: st.Journal.Record, Redactor: b.Redactor, Random: b.System.Random("backends"),
		Group: b.Group, State: b.Files, Startup: b.Startup, Logger: b.Log, Registerer: b.Registry,
		Incomplete:     func() bool { return o.Readiness.State().Incomplete },
		PipelineConfig: func(s *configs.Service) pipeline.Config { return snapshot.PipelineOf(s, c) },
	})
	b.Group.OnStartOrFail(lifecycle.Open, s.Open)
	b.Group.OnStart(lifecycle.Join, s.RefreshKeys) // a saved key may have been withdrawn while this node was down
	b.Group.OnStart(lifecycle.Run, func() { s.Start(st.Reporter.Send) })
	return s
}

func (g gatewayParts) bind(
	b *base.Stage, o *observe.Stage, dc *decide.Stage, certs *certificates.Certificates, routes *bgp.Routes,
) error {
	options := edge.GatewayOptions{
		Issued: certs.Get, Samples: o.Samples, Beacon: o.Beacon, GateOf: dc.Gates.Of, ActivityOf: dc.Active.Of,
		Routed: routes.ForGateway(), Listen: b.System.ListenGateway, Random: b.System.Random("gateway"),
	}
	if b.Relays != nil {
		options.Relays = b.Relays
	}
	options.Tracer = newTracer(b)
	return g.edge.OpenGateway(options)
}

// newTracer returns nil if tracing is off. The tracer stops after the gateway, because it is created first.
func newTracer(b *base.Stage) gateway.Tracer {
	c := b.Config
	if c.Gateway == nil {
		return nil
	}
	o := tracing.Options{
		Endpoint: c.Gateway.TraceEndpoint, Node: c.Name, Version: b.Version, Logger: b.Log.With("component", "tracing"),
	}
	if !o.Enabled() {
		return nil
	}
	tracer, err := tracing.New(o)
	if err != nil { // the variables may be meant for another program, and clients do not suffer
		b.Problems.Put(api.NewProblem(catalogue.PartMissing, "gateway.tracing",
			"requests are not traced: %v; restart the node after fixing this", err).As(catalogue.Warning))
		return nil
	}
	b.Group.OnStop("tracing", tracer.Shutdown)
	return tracer
}

func (g gatewayParts) fillReport(r *nodereport.Report, l *snapshot.Live) {
	now, running := time.Now(), g.edge.Gateway()
	r.Breakers, r.Unresponsive = g.inspector.BreakerRow(now), g.inspector.OwnUnresponsive(now)
	if l == nil {
		return
	}
	r.Unassigned, r.Outliers = g.router.Unassigned(l.Generation), g.inspector.OwnOutliers()
	r.SetUnusable(g.inspector.UnusableBackends(now), l.Index.Backends)
	if running == nil {
		return
	}
	if c := running.Certificates().Replaced(); c != nil && now.Sub(c.At) < nodereport.ChangeWindow {
		r.Replaced = (*nodereport.ReplacedCertificate)(c)
	}
	r.Arrivals = map[string]uint64{}
	for outcome, c := range running.Counts().Outcomes {
		if outcome == stats.OutcomeStatus { // so that the report of an idle node does not change
			continue
		}
		if r.Arrivals[string(outcome)] = c.Requests; outcome != stats.OutcomeRelayedIn {
			r.Errors += c.Errors
		}
	}
}

func newCertificates(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, sockets *edge.Edge,
) (*certificates.Certificates, error) {
	g := b.Config.Gateway
	certs, err := certificates.New(certificates.Options{
		Node: b.Config.Name, Version: b.Version, Gateway: g != nil, Files: sockets.CertificateFiles,
		Records: b.Records, Members: b.Members, Owners: b.Owners, Challenges: d.Challenges, Allowed: state.Guard(b),
		Live: st.Publisher.Load, Ring: d.SecretValues.Ring, Secret: d.SecretValues.Value, TimeFor: b.Clocks.TimeFor,
		Event: st.Journal.Event, Group: b.Group, Logger: b.Log, Registerer: b.Registry,
		Changed: sockets.CertificatesChanged,
	})
	st.OnSnapshot.Add(certs.Follow)
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Certificates = certs.CanOrder() })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return certs.Problems(time.Now()) })
	if g != nil && slices.ContainsFunc(g.Listen, func(l nodefile.GatewayListener) bool { return l.TLS != nil }) {
		validity := &certificates.Validity{
			Presented: func(host string) *x509.Certificate { return sockets.Gateway().Certificates().For(host) },
			Version:   func() string { return sockets.Gateway().Certificates().Version() },
			TimeFor:   b.Clocks.TimeFor,
		}
		o.Needs.Add(func(l *snapshot.Live) []readiness.Need {
			if sockets.Gateway() == nil {
				return certs.Missing()
			}
			return slices.Concat(certs.Missing(), validity.Missing(l.Service, time.Now()))
		})
	}
	return certs, err
}
