package report

import (
	"fmt"
	"log/slog"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/configs/nodefile"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/discard"
	"meridian/node/decide"
	"meridian/node/declare"
	"meridian/node/observe"
	"meridian/node/report/views"
	"meridian/node/serve"
	"meridian/node/serve/replay"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// API is the admin API of a node.
type API struct {
	Views  *views.Views
	Server *admin.Server // nil if the node does not serve it
}

// NewAPI binds the admin API. It must be called after the phase lifecycle.Bind, because it reads the servers.
func (r *Stage) NewAPI(
	b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage, s *serve.Stage,
) (API, error) {
	c, v := b.Config, r.newViews(b, st, d, o, dc, s)
	if err := b.Registry.Register(v.ProblemMetrics()); err != nil {
		return API{}, fmt.Errorf("registering metrics: %w", err)
	}
	if !b.ServesAdmin() {
		return API{Views: v}, nil
	}
	learned := views.NewLatency(c.Name, st.Publisher.Serving, o.Latency)
	sources := admin.Sources{
		Readiness: v, Status: v, Resolver: v, Geo: v, Profiles: v, Locations: v, Location: v, Names: v,
		Nodes: v, Cluster: v, Matrix: v, Places: v, APIs: v, Events: st.Journal,
		Plan: d.Plans.Status, PlanEdit: d.Plans.Editor, Resources: d.Plans.Editor, PlanHistory: d.Plans.Archive,
		Owners: d.Plans.Ownership, AwaitPlan: d.Plans.Follower.AwaitNewest, Switches: d.Overrides, Changes: d.Overrides,
		Subscriptions: d.Subscriptions, Secrets: d.Secrets, Tokens: d.Secrets, Identities: d.Access,
		Records: d.Challenges, DNSSEC: d.DNSSEC, Backup: d.Backups,
		Traffic: o.Load, Latency: learned, LatencyEdit: learned, Steering: dc.Steering, Active: dc.Active,
		Drills: dc.Playbooks, Reports: dc.Playbooks, Playbooks: dc.Playbooks, Forecasts: dc.Forecasts, Autoscale: dc.Scaling,
		Backends: s.Inspector, Listeners: s.Inspector, Requests: s.Inspector, Cache: s.Inspector,
		Zone: s.DNS.Delegation(), Certificates: s.Certificates, BGP: s.Routes,
		Timeline: r.Timeline, Notified: r.Notifier, Audit: r.audit.Query, Replay: r.newReplayer(b, st, d),
		Incidents: r.Incidents,
		Discard: discard.Command{
			Node: c.Name, Records: b.Records, Registry: b.Members, Primary: d.Plans.Role.Primary, Event: st.Journal.Event,
		}.Run,
	}
	if o.Observer.Prober() != nil {
		sources.Health = v
	}
	server, err := admin.New(admin.Options{
		Listen: c.Admin.Listen, MetricsListen: c.Admin.MetricsListen, Bind: b.Startup.Listen, TLS: adminTLS(&c.Admin),
		Socket: c.Admin.Socket, RetryCertificates: b.Startup.HadPlan(),
		Authenticator: d.Secrets, RequireAuth: c.Admin.AuthRequired, Audit: b.AuditLog, Resumed: b.Group.JustResumed,
		Sources: sources, Gatherer: st.Publisher.Gatherer(b.Registry),
		Registerer: b.Registry, Redactor: b.Redactor, Logger: b.Log.With("component", "admin"),
	})
	if err != nil {
		return API{}, fmt.Errorf("binding the admin API: %w", err)
	}
	v.ShowAdminAddr(server.Addr)
	b.Group.OnStop("admin API", server.Shutdown)
	b.Group.OnStart(lifecycle.Ready, func() { // clients wait in the listen backlog until then
		d.Secrets.Start(server.Loopback())
		server.Start()
	})
	return API{v, server}, nil
}

func (r *Stage) newViews(
	b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, dc *decide.Stage, s *serve.Stage,
) *views.Views {
	c := b.Config
	v := views.New(views.Options{
		Self: b.Describe(), Started: b.Group.Started(), DataDir: c.DataDir, Probe: c.Probe, Cluster: c.Cluster,
		Peers: b.Members, Leaving: b.Self.Leaving, Keys: b.GossipKeys, Records: b.Records,
		TimeFor: b.Clocks.TimeFor, Problems: b.Problems, DiskError: b.Files.Disk().Failed, Redactor: b.Redactor,
		Snapshots: st.Publisher, Journal: st.Journal, FindProblems: st.FindProblems,
		Plans: d.Plans.Status, Primary: d.Plans.Role.Primary, Promote: d.Plans.Editor.Promote, Overrides: d.Overrides,
		PlanChanges: d.Plans.Activator.RecentChanges, SecretProfiles: d.Plans.Ownership.SecretProfiles, Secrets: d.Secrets,
		Rows: o.Observer.Rows(), Prober: o.Observer.Prober(), Slow: o.Observer.Slow,
		Readiness: o.Readiness.State, NoteSteering: o.Names.NoteSteering, Steering: dc.Gates,
		Units: dc.Scaling.Summary, Headroom: dc.Headroom.Losses,
		DNS: s.DNS.Server(), Edge: s.Edge, Gateway: s.Edge.Gateway(), Gateways: s.Inspector,
		Unassigned: s.Router.Unassigned, Causes: r.causes, Tracker: r.tracker, Concerns: r.Timeline.Matches,
	})
	poll := func() { v.PollProblems(b.Group.Context()) }
	b.Group.OnStart(lifecycle.Run, poll) // the notifier would take empty findings to mean that all is resolved
	b.Group.Periodic(lifecycle.Run, "problems", time.Second, poll)
	return v
}

func (r *Stage) newReplayer(b *base.Stage, st *state.Stage, d *declare.Stage) *replay.Replayer {
	p := replay.New(replay.Options{
		Node: b.Config.Name, Release: b.Version, Members: b.Members, Serving: st.Publisher.Serving,
		Refresh: b.HistoryPeers.Refresh, Bundle: d.Plans.Syncer.Bundle, Events: r.Timeline.Query,
		Compiler: &snapshot.Compiler{Atlas: st.Atlas, Node: b.Config, Log: slog.New(slog.DiscardHandler)},
	})
	b.Group.Periodic(lifecycle.Run, "replayed plans", replay.TickInterval, func() { p.Expire(time.Now()) })
	return p
}

func adminTLS(c *nodefile.Admin) admin.TLS {
	var out admin.TLS
	if c.TLS != nil {
		out.Certificate, out.Key = c.TLS.Certificate, c.TLS.Key
	}
	out.ClientCAs = c.ClientCAs
	for name, role := range c.ClientRoles {
		if out.ClientRoles == nil {
			out.ClientRoles = map[string]api.Role{}
		}
		out.ClientRoles[name] = api.Role(role)
	}
	return out
}
