package observe

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"meridian/admin/api"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/nodereport"
	"meridian/node/declare"
	"meridian/node/observe/latency"
	"meridian/node/observe/latency/beacon"
	"meridian/node/observe/load"
	"meridian/node/observe/lookup"
	"meridian/node/observe/observer"
	"meridian/node/observe/reach"
	"meridian/node/observe/readiness"
	"meridian/node/state"
	"meridian/node/state/snapshot"
)

// Stage holds the components that later stages use.
type Stage struct {
	*Hooks
	Arrivals
	Observer  *observer.Observer
	Names     *lookup.Names
	Reach     *reach.Checker
	Readiness *readiness.Tracker
	Load      *load.Tracker
	Samples   *latency.Collector
	Latency   *latency.Service
	Beacon    *beacon.Beacon

	log *slog.Logger
}

// Hooks let the servers take part in the decision whether this node is ready.
type Hooks struct {
	Needs       lifecycle.Hooks[func(*snapshot.Live) []readiness.Need] // list what a component lacks for a plan
	OnReadiness lifecycle.Hooks[func()]                                // a node has begun or ceased to stand aside
	OnMembers   lifecycle.Hooks[func()]                                // the gossip state of a member has changed
}

// New builds the stage.
func New(b *base.Stage, st *state.Stage, d *declare.Stage, fb Feedback) (*Stage, error) {
	hooks := &Hooks{}
	ready := newReadiness(b, st, d, hooks)
	probes := newObserver(b, st, fb, ready, hooks)
	names, err := newNames(b, st, d, probes)
	if err != nil {
		return nil, err
	}
	watchGeoDatabases(b, st, d)
	// Readiness is evaluated after the observations above.
	st.Reporter.Before.Add(func(time.Time) { ready.Update() })
	d.OnPlan.Add(func(*snapshot.Live, *snapshot.Generation) { ready.Update() })
	loads, loadErr := newLoad(b, st, fb)
	samples := newSamples(b, st)
	learned, latencyErr := newLatency(b, st, samples)
	browsers := newBeacon(b, st, samples)
	return &Stage{
		Hooks: hooks, Arrivals: Arrivals{fb}, Observer: probes, Names: names, Reach: newReach(b, st, names),
		Readiness: ready, Load: loads, Samples: samples, Latency: learned, Beacon: browsers, log: b.Log,
	}, errors.Join(loadErr, latencyErr)
}

func newObserver(b *base.Stage, st *state.Stage, fb Feedback, ready *readiness.Tracker, h *Hooks) *observer.Observer {
	c, arrived := b.Config, Arrivals{fb}
	ob := observer.New(observer.Options{
		Node: c.Name, Location: c.Location, Config: c.Probe, Dialer: b.System.ProbeDialer, Allowed: state.Guard(b),
		Live: st.Publisher.Load, Publisher: st.Publisher, ClusterTime: b.Clocks.Range, ProbeAddress: fb.ProbeAddress,
		LastQueries: arrived.LastQueries, LastConnections: arrived.LastConnections, Sign: b.GossipKeys.Sign,
		Registry: b.Members, RPC: b.Members, Records: b.Records, Reports: b.Reports,
		AllowForgetting: b.Registrations.AllowForgetting, Changed: st.Journal.Observe, Event: st.Journal.Event,
		Group: b.Group, State: b.Files, Logger: b.Log, Registerer: b.Registry,
		Serving: func() bool {
			return fb.Gateway() != nil && ready.State().Gateway.Text == "" && !b.Self.Leaving() && !fb.Stranded()
		},
	})
	st.Inputs.SendRow = ob.SendRow
	st.AfterSnapshot.Add(ob.Follow)
	st.Reporter.Before.Add(func(now time.Time) {
		if ob.Tick(now) {
			for _, changed := range h.OnMembers {
				changed()
			}
		}
	})
	b.Group.OnStart(lifecycle.Restore, ob.Load)
	b.Group.OnStartOrFail(lifecycle.Run, ob.Start)
	return ob
}

func newNames(b *base.Stage, st *state.Stage, d *declare.Stage, ob *observer.Observer) (*lookup.Names, error) {
	n, err := lookup.New(lookup.Options{
		Servers: b.Config.Resolver.Servers, Live: st.Publisher.Load, Publisher: st.Publisher, Peers: b.Members,
		Suspect: ob.Suspect, Group: b.Group, State: b.Files, Logger: b.Log, Registerer: b.Registry,
	})
	if b.Config.Roles.Probe {
		b.Group.OnStartOrFail(lifecycle.Open, func() error { return ob.OpenProber(n.Resolver(), n.Unresolvable) })
	}
	b.Group.OnStart(lifecycle.Restore, n.Start)
	b.Group.OnStart(lifecycle.Join, n.AskPeers)
	b.Group.OnStart(lifecycle.Join, st.Publisher.Flush) // so that the first answers have those addresses
	b.Group.OnStart(lifecycle.Run, n.StartTasks)
	st.Problems.Add(n.Problems)
	d.OnPlan.Add(func(_ *snapshot.Live, g *snapshot.Generation) {
		if err := n.Follow(g); err != nil {
			b.Log.Error("endpoint names not watched", "error", err)
		}
	})
	return n, err
}

// watchGeoDatabases starts the geo source of each new plan, and stops that of the previous one.
func watchGeoDatabases(b *base.Stage, st *state.Stage, d *declare.Stage) {
	d.OnPlan.Add(func(before *snapshot.Live, g *snapshot.Generation) {
		if before != nil && before.Geo == g.Geo {
			return
		}
		g.Geo.Start()
		if before == nil {
			b.Group.OnStop("geo", func(ctx context.Context) error { return st.Publisher.Load().Geo.Shutdown(ctx) })
		} else if err := before.Geo.Shutdown(context.Background()); err != nil {
			b.Log.Error("old geo databases not closed", "error", err)
		}
	})
}

func newReach(b *base.Stage, st *state.Stage, names *lookup.Names) *reach.Checker {
	o := reach.Options{
		Location: b.Config.Location, Live: st.Publisher.Load, Peers: b.Members, Cached: names.Resolver().Cached,
	}
	if dialer := b.System.ProbeDialer; dialer != nil {
		o.Dial = dialer.DialContext
	}
	c := reach.New(o)
	b.Group.Periodic(lifecycle.Run, "name server check", reach.Interval, func() { c.Check(b.Group.Context()) })
	st.Problems.Add(func(*snapshot.Live) []api.Problem { return c.Problems() })
	return c
}

func newLoad(b *base.Stage, st *state.Stage, fb Feedback) (*load.Tracker, error) {
	t, err := load.New(load.Options{
		Peers: b.Members, HasGateway: b.Config.Roles.Gateway, Started: b.Group.Started(), Root: b.System.Root,
		Logger: b.Log, Registerer: b.Registry,
	})
	b.OnJoin.Add(t.CatchUp)
	st.AfterSnapshot.Add(func(prev, next *snapshot.Live) {
		if prev == nil || prev.Service != next.Service {
			t.Follow(next.Service.Autoscale, time.Now())
		}
	})
	st.Reporter.Before.Add(func(now time.Time) {
		if g := fb.Gateway(); g != nil {
			t.Measure(now, g.Counts())
		}
	})
	st.Reporter.Fill.Add(func(r *nodereport.Report, _ *snapshot.Live) { r.Load = t.Own() })
	st.Reporter.After.Add(t.Collect)
	return t, err
}
