package declare

import (
	"context"
	"fmt"
	"time"

	"meridian/admin"
	"meridian/admin/api"
	"meridian/node/base"
	"meridian/node/base/lifecycle"
	"meridian/node/declare/access"
	"meridian/node/declare/dnssec"
	"meridian/node/declare/overrides"
	"meridian/node/declare/plans"
	"meridian/node/declare/plans/canary"
	"meridian/node/declare/plans/crashloop"
	"meridian/node/declare/plans/preflight"
	"meridian/node/declare/plans/primary"
	"meridian/node/declare/plans/usage"
	"meridian/node/declare/secretstore"
	"meridian/node/declare/subscriptions"
	"meridian/node/state"
	"meridian/node/state/publisher"
	"meridian/node/state/snapshot"
)

func newPlans(
	b *base.Stage, st *state.Stage, fb Feedback, a *applier, switches *overrides.Overrides, values *secretstore.Values,
	consumers *subscriptions.Store,
) (*plans.Plans, error) {
	c, traffic := b.Config, newUsage(b, st, fb)
	crashes := crashloop.Open(crashloop.Options{
		Disk: b.Files.Disk(), Live: st.Publisher.Load, Group: b.Group, Logger: b.Log, Event: st.Journal.Event,
	})
	compiler := &snapshot.Compiler{
		Atlas: st.Atlas, Databases: c.Geo.Databases, Log: b.Log.With("component", "geo"),
		Changed: st.Publisher.CheckClientTable, Learned: st.Publisher.Learned, Node: c, Secret: values.Value,
		Guard: crashes.Compile,
	}
	compiler.SetGateways(b.Members.RegisteredGateways()) // from the previous run, for the first answers
	checks := preflight.New(preflight.Options{
		Node: c, Gateway: fb, Members: b.Members, Compiler: compiler, Live: st.Publisher.Load, Used: traffic.Used,
		Redactor: b.Redactor, Logger: b.Log, Prober: fb.Prober,
		IsAdmin: func(ctx context.Context) bool { return admin.PrincipalOf(ctx).Role == api.Admin },
	})
	p, err := plans.New(plans.Options{
		Node: c.Name, File: c.Service, Source: c.PlanSource, HadPlan: b.Startup.HadPlan(), Clustered: c.Cluster != nil,
		Pinned: c.Cluster != nil && c.Cluster.Pinned, Existing: c.Cluster != nil && c.Cluster.Existing,
		Compiler: compiler, Crashes: crashes, Complete: b.Records.Complete, Heads: b.Heads, Held: b.Overrides.Held,
		Publisher: st.Publisher, Serve: a.apply, Members: b.Members, RPC: b.Members,
		Canary: newCanary(b, st, fb, compiler), Overrides: switches, DNSSEC: a.keys, SafeToRemove: fb.Drained,
		CheckTraffic: traffic.Check, CheckDependencies: checks.Check, CheckProbes: checks.Probe,
		Subscriptions: consumers.Index, HasDefaultBackend: c.Gateway != nil && c.Gateway.Backend != nil,
		WatchFiles: b.System.WatchFiles, ReadDocument: b.ReadDocument, LocksOut: access.LocksOut,
		Event: st.Journal.Event, Timeline: st.Journal.AddToTimeline,
		Group: b.Group, State: b.Files, Logger: b.Log, Registerer: b.Registry,
		Caller: func(ctx context.Context) string { return admin.PrincipalOf(ctx).Identity },
	})
	if err != nil {
		return nil, err
	}
	b.Group.OnStartOrFail(lifecycle.Bind, p.Bootstrap.Open)
	b.Group.OnStartOrFail(lifecycle.FirstPlan, func() error { return a.applyFirst(p) })
	b.Group.OnStart(lifecycle.Join, func() { a.catchUp(p) })
	b.Group.OnStart(lifecycle.Ready, p.Start)
	b.OnJoin.Add(p.Follow)
	st.Reporter.FillWithPlan.Add(p.Status.FillReport)
	return p, nil
}

func newUsage(b *base.Stage, st *state.Stage, fb Feedback) *usage.Tracker {
	t := usage.New(usage.Options{
		Node: b.Config.Name, DNS: b.Config.Roles.DNS, Gateway: b.Config.Roles.Gateway, Members: b.Members,
		Live: st.Publisher.Load, APIs: fb.TakeUsedAPIs, Listeners: fb.ListenerCounts,
		Group: b.Group, State: b.Files, Logger: b.Log,
	})
	st.OnSnapshot.Add(t.Follow)
	b.Group.OnStart(lifecycle.Run, t.Start)
	return t
}

func newCanary(b *base.Stage, st *state.Stage, fb Feedback, compiler *snapshot.Compiler) *canary.Canary {
	c := canary.New(canary.Options{
		Location: b.Config.Location, Members: b.Members, Compiler: compiler, Live: st.Publisher.Load,
		Gateway: fb.Gateway, Serve: fb.Try, WatchLimits: fb.WatchLimits,
	})
	st.Reporter.Before.Add(func(time.Time) {
		if fb.Gateway() != nil {
			c.Measure()
		}
	})
	return c
}

// PlanHook reacts to the plan g. before is nil if it is the first.
type PlanHook func(before *snapshot.Live, g *snapshot.Generation)

// applier passes plans to the publisher.
type applier struct {
	base      *base.Stage
	publisher *publisher.Publisher
	keys      *dnssec.Keys
	probes    Probes
	hooks     lifecycle.Hooks[PlanHook]
}

// apply makes g the active plan. If rejected is not empty, it says why a newer document was rejected.
func (a *applier) apply(g *snapshot.Generation, durable bool, rejected string) {
	a.keys.Fetch(a.base.Group.Context(), g.Service)
	before := a.publisher.Load()
	if !a.publisher.Apply(g, durable, rejected, a.probes.SetTargets(g)) {
		return
	}
	a.base.Records.SetNodeKeys(primary.TrustedNodes(g.Service))
	for _, follow := range a.hooks {
		follow(before, g)
	}
}

// applyFirst applies the plan that was loaded at start-up, if there is one.
func (a *applier) applyFirst(p *plans.Plans) error {
	first := p.Bootstrap.TakeInitial()
	if first.Generation == nil {
		a.base.Log.Info("node started without a plan")
		return nil
	}
	p.Activator.Serve(first.Generation, first.Durable, first.Rejected)
	l := a.publisher.Load()
	if l == nil {
		return fmt.Errorf("starting the node: %w: the DNS answers for the first plan could not be built", plans.ErrNotServing)
	}
	a.base.Log.Info("node started", "plan", l.Serial, "source", l.Source, "profiles", len(l.Service.Plan.Profiles))
	return nil
}

// catchUp applies the changes made while this node was stopped, so that its first answers are current.
// If no other node responds, this node serves its stored state.
func (a *applier) catchUp(p *plans.Plans) {
	const planTimeout = 2 * time.Second
	b := a.base
	if !b.Members.Connected() {
		return
	}
	b.Records.CatchUp(b.Group.Context())
	ctx, cancel := context.WithTimeout(b.Group.Context(), planTimeout)
	defer cancel()
	if err := p.Follower.ApplyNewest(ctx); err != nil {
		b.Log.Warn("newest plan not applied before serving", "error", err)
	}
	a.keys.AwaitFirst(b.Group.Context())
	a.publisher.Flush()
}
