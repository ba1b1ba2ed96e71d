package decide

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"meridian/admin/api"
	"meridian/dnsserver"
	"meridian/gateway"
	"meridian/gateway/pipeline"
	"meridian/gateway/stats"
	"meridian/healthprobe"
	"meridian/internal/drill"
	"meridian/internal/network/dnswire"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/decide/active"
	"meridian/node/decide/application"
	"meridian/node/decide/drillrunner"
	"meridian/node/decide/failovercheck"
	"meridian/node/decide/headroom"
	"meridian/node/decide/playbookrunner"
	"meridian/node/decide/preview"
	"meridian/node/decide/scaling"
	"meridian/node/decide/steering"
	"meridian/node/declare"
	"meridian/node/declare/overrides"
	"meridian/node/observe"
	"meridian/node/observe/load"
	"meridian/node/observe/lookup"
	"meridian/node/observe/observer"
	"meridian/node/state"
	"meridian/node/state/snapshot"
	"meridian/node/state/upstream"
	"meridian/routing"
)

// Stage holds the components that later stages use.
type Stage struct {
	Gates     *steering.Gates
	Steering  *steering.Service
	Active    *active.Service
	Scaling   *scaling.Scaler
	Headroom  *headroom.Service
	Forecasts *preview.Forecasts
	Drills    *drillrunner.Runner
	Playbooks *playbookrunner.Runner // lists and starts the other drills too
}

// Feedback is the traffic that this stage reads in later stages. It must not be called while stages are built.
type Feedback interface {
	Server() *dnsserver.Server // returns nil without the dns role
	Pipeline() *pipeline.Pipeline
	ArrivalsOf(context.Context, *snapshot.Live, routing.LocationName) *api.Arrivals
	History(ctx context.Context, since, until time.Time, read func(*drill.History)) ([]string, error)
	GatewayCounters
	Timeline
}

// Timeline lists the events of the cluster.
type Timeline interface {
	Query(context.Context, api.EventQuery) (api.Events, error)
}

// GatewayCounters counts the requests of this node.
type GatewayCounters interface {
	Gateway() *gateway.Gateway // returns nil without the gateway role
	Counts() stats.Counts
	Counters() *stats.Recorder
}

// New builds the stage.
func New(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, fb Feedback) (*Stage, error) {
	gates := steering.NewGates(b.Config.Location, st.Publisher.Load)
	forecasts := newForecasts(b, st, d, o, fb)
	moves := newSteering(b, st, o, gates, forecasts)
	guardRamps(b, st, d, gates, moves)
	watchApplications(b, st, fb, gates)
	elections := newActive(b, st, o, fb)
	scaler, err := newScaling(b, st, d, o)
	if err != nil {
		return nil, err
	}
	room, err := headroom.New(headroom.Options{
		Cluster: b.Members, Live: st.Publisher.Load, Owner: moves.Owner, Measurements: moves.Measurements,
		Decisions: gates.Decisions, Clients: forecasts.RecentClients, After: forecasts.After, MaxUnits: scaler.MaxUnits,
		Group: b.Group, State: b.Files, Logger: b.Log.With("component", "headroom"), Registerer: b.Registry,
	})
	if err != nil {
		return nil, err
	}
	b.Group.OnStart(lifecycle.Run, room.Start)
	drills, playbooks, err := newDrills(b, st, d, o, fb, elections, scaler, room)
	return &Stage{
		Gates: gates, Steering: moves, Active: elections, Scaling: scaler, Headroom: room,
		Forecasts: forecasts.WithSteering(room.Steering), Drills: drills, Playbooks: playbooks,
	}, err
}

func newForecasts(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, fb Feedback) *preview.Forecasts {
	var recent preview.RecentClients
	if b.Config.Roles.DNS {
		recent = func() ([]dnsserver.Asked, time.Time, uint64) { return fb.Server().Asked() }
	}
	return preview.New(preview.Options{
		Node: b.Config.Name, Members: b.Members, Serving: st.Publisher.Serving, Recent: recent,
		Simulate: d.Overrides.Simulate, CompileDraft: d.Plans.Status.CompileDraft, ClientRates: o.Load.ClientRates,
	})
}

func newSteering(b *base.Stage, st *state.Stage, o *observe.Stage, gates *steering.Gates, f *preview.Forecasts,
) *steering.Service {
	s := steering.New(steering.Options{
		Gates: gates, Cluster: b.Members, Owners: b.Owners, Loads: o.Observer.Loads, Live: st.Publisher.Load,
		Clients: f.RecentClients, Publish: st.Publisher.UpdateShares, Event: st.Journal.StateEvent,
		Group: b.Group, Logger: b.Log.With("component", "steering"), Random: b.System.Random("steering"),
	})
	b.AddMetrics(s.Metrics())
	b.Group.OnStart(lifecycle.Run, s.Start)
	st.Reporter.FillWithPlan.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Steering = s.Deciding() })
	st.Problems.Add(s.Problems)
	return s
}

// guardRamps stops the gradual return of a failing location.
func guardRamps(b *base.Stage, st *state.Stage, d *declare.Stage, gates *steering.Gates, s *steering.Service) {
	guard := overrides.RampGuard{Overrides: d.Overrides}
	b.Group.Periodic(lifecycle.Run, "ramps", time.Second, func() {
		if l := st.Publisher.Load(); l == nil || !l.Ramping() {
			return
		}
		if err := guard.Check(b.Group.Context(), gates.Decisions(), s.Owner() == b.Members.ID()); err != nil {
			b.Log.Warn("gradual return not ended", "error", err)
		}
	})
}

func watchApplications(b *base.Stage, st *state.Stage, fb Feedback, gates *steering.Gates) {
	w := application.New(application.Options{
		Location: b.Config.Location, Cluster: b.Members, Avoided: gates.Failing, Publish: st.Publisher.UpdateApplications,
	})
	st.Reporter.Before.Add(func(now time.Time) {
		if g := fb.Gateway(); g != nil {
			w.Measure(now, st.Publisher.Load(), g.Stats())
		}
	})
	st.Reporter.FillWithPlan.Add(func(r *nodereport.Report, _ *snapshot.Live) { w.FillReport(r) })
	st.Reporter.After.Add(func(now time.Time) { w.Assess(now, st.Publisher.Load()) })
}

func newActive(b *base.Stage, st *state.Stage, o *observe.Stage, fb Feedback) *active.Service {
	var join []string
	if b.Config.Cluster != nil {
		join = b.Config.Cluster.Join
	}
	s := active.New(active.Options{
		Self: b.Describe(), Cluster: b.Members, Live: st.Publisher.Load, Publish: st.Publisher.UpdateActive,
		Join: join, Leaving: b.Self.Leaving, Recheck: o.Observer.Recheck, Prober: o.Observer.Prober,
		Event: st.Journal.StateEvent, Record: st.Journal.Record,
		Group: b.Group, State: b.Files, Logger: b.Log.With("component", "active"),
		Backends: func(profile routing.ProfileName) pipeline.Readiness {
			if fb.Gateway() == nil {
				return pipeline.NotProbed
			}
			return fb.Pipeline().Readiness(string(profile), time.Now())
		},
		PrimaryProber: healthprobe.NewNetProber(healthprobe.ProberOptions{
			Resolver: hostResolver{o.Names}, Dialer: b.System.ProbeDialer,
			ClusterTime: b.Clocks.Range, Allowed: state.Guard(b),
		}),
	})
	b.AddMetrics(s)
	b.Group.OnStartOrFail(lifecycle.Join, s.Start)
	st.AfterSnapshot.Add(func(_, _ *snapshot.Live) { s.Wake() })
	st.Problems.Add(s.Problems)
	return s
}

type hostResolver struct{ names *lookup.Names }

// LookupAddrs implements healthprobe.Resolver.
func (r hostResolver) LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error) {
	name, err := dnswire.ParseHostName(host)
	if addrs := upstream.Literal(host); addrs != nil || err != nil {
		return addrs, err
	}
	found, err := r.names.Resolver().Lookup(ctx, name)
	return found.Addrs, err
}

func newScaling(b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage) (*scaling.Scaler, error) {
	c := b.Config
	s, err := scaling.New(scaling.Options{
		Node: c.Name, Location: c.Location, Display: c.Display, Config: c.Scaling, OpenDriver: b.OpenDriver,
		Snapshots: st.Publisher, Peers: b.Members, Heads: b.Heads, Registrations: b.Registrations,
		Metrics: o.Load, Query: load.NewPrometheus(state.GuardedTransport(b), d.SecretValues.Value).Query,
		Transport: state.GuardedTransport(b), Override: d.Overrides.Execute, SendReport: st.Reporter.Send,
		InTouch: o.Observer.InTouch, Audit: b.Audit, Event: st.Journal.Event, Record: st.Journal.Record,
		Group: b.Group, State: b.Files, Startup: b.Startup, Logger: b.Log, Registerer: b.Registry,
	})
	b.Group.OnStart(lifecycle.Announce, s.Start)
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Scaling = s.Report(time.Now()) })
	st.Reporter.After.Add(s.Watch)
	st.Problems.Add(s.Problems)
	return s, err
}

func newFailoverCheck(b *base.Stage, st *state.Stage, o *observe.Stage) *failovercheck.Watcher {
	w := failovercheck.New(failovercheck.Options{
		Publisher: st.Publisher, Nodes: b.Members.Registered,
		LacksReference: func(f routing.Family) bool {
			return o.Observer.Prober() != nil && !o.Observer.Prober().HasPublicReference(f)
		},
	})
	b.AddMetrics(w)
	b.Group.Periodic(lifecycle.Run, "failover", failovercheck.Interval, w.Update)
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return w.Problems() })
	return w
}

func newDrills(
	b *base.Stage, st *state.Stage, d *declare.Stage, o *observe.Stage, fb Feedback,
	elections *active.Service, scaler *scaling.Scaler, room *headroom.Service,
) (r *drillrunner.Runner, playbooks *playbookrunner.Runner, err error) {
	c, check := b.Config, newFailoverCheck(b, st, o)
	r, err = drillrunner.New(drillrunner.Options{
		Node: c.Name, Location: c.Location, Roles: c.Roles, Transport: state.GuardedTransport(b),
		Snapshots: st.Publisher, Peers: b.Members, Owners: b.Owners, Primary: d.Plans.Role.Primary,
		GatewayCounts: fb.Counts, Counters: fb.Counters, Arrivals: fb.ArrivalsOf,
		Forecast: room.Drill, Gateways: room.Gateways, Reserve: scaler.Reserve, Override: d.Overrides.Execute,
		ClientRates: o.Load.ClientRates, Gatherer: st.Publisher.Gatherer(b.Registry), Record: st.Journal.Record,
		Group: b.Group, State: b.Files, Logger: b.Log, Registerer: b.Registry,
		History: b.History, Refresh: b.HistoryPeers.Refresh, Events: fb.Query,
		Playbooks: func(profile routing.ProfileName) []drill.Spec { return playbooks.Running(profile) },
		Obstacle: func(location routing.LocationName, profile routing.ProfileName) string {
			return cmp.Or(check.Obstacle(location, profile), elections.Obstacle(location, profile))
		},
	})
	if err != nil {
		return nil, nil, err
	}
	st.Inputs.Prepare = r.CountBefore
	st.AfterSnapshot.Add(func(_, next *snapshot.Live) { r.Follow(next) })
	b.Group.Periodic(lifecycle.Announce, "drills", observer.Interval, r.Measure)
	playbooks, err = playbookrunner.New(playbookrunner.Options{
		Node: c.Name, Records: b.Records, Members: b.Members, Snapshots: st.Publisher, Drills: r, Elections: elections,
		Override: d.Overrides.Execute, Secret: d.SecretValues.Value, Transport: state.GuardedTransport(b),
		History: fb.History, Record: st.Journal.Record, Group: b.Group, Logger: b.Log.With("component", "playbook"),
	})
	b.Group.Periodic(lifecycle.Run, "playbooks", time.Second, playbooks.Watch)
	st.Problems.Add(playbooks.Problems)
	return r, playbooks, err
}
