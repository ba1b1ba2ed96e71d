package observer

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"meridian/cluster"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/fdlimit"
	"meridian/internal/network/resolver"
	"meridian/internal/storage/store"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members/rpc"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
)

// healthFile and frozenFile are the state files with the latest and the frozen health
// statuses.
const (
	healthFile = "health"
	frozenFile = "frozen"
)

// savePause limits how often changes cause the health statuses to be saved.
const savePause = 2 * time.Second

// addrResolver adapts the resolver to the interface that probes use.
type addrResolver struct{ *resolver.Resolver }

// LookupAddrs implements healthprobe.Resolver.
func (r addrResolver) LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error) {
	name, err := dnswire.ParseHostName(host)
	if err != nil {
		return nil, err
	}
	a, err := r.Lookup(ctx, name)
	// These errors mean that the name has no address.
	denials := map[resolver.Kind]healthprobe.Reason{
		resolver.NXDomain: healthprobe.ReasonNXDomain, resolver.NoData: healthprobe.ReasonNoData,
		resolver.AliasLoop: healthprobe.ReasonAliasLoop,
	}
	if reason, denied := denials[resolver.KindOf(err)]; denied {
		return nil, &healthprobe.Denial{Reason: reason, Err: err}
	}
	return a.Addrs, err
}

// OpenProber creates the prober, which looks up the names of targets with r. It must be
// called before Load and Start. For unresolvable, see healthprobe.ProberOptions.
func (ob *Observer) OpenProber(r *resolver.Resolver, unresolvable func(healthprobe.TargetID) error) (err error) {
	o, names := &ob.opts, addrResolver{r}
	var references []string
	for _, address := range o.Config.References {
		references = append(references, address.String())
	}
	ob.Network = healthprobe.NewNetProber(healthprobe.ProberOptions{
		Resolver: names, Dialer: o.Dialer, Allowed: o.Allowed, ClusterTime: o.ClusterTime, Address: o.ProbeAddress,
		Unresolvable: unresolvable, Sign: ob.sign,
	})
	ob.prober, err = healthprobe.New(healthprobe.Options{
		Node: o.Node, Location: o.Location, References: references, RequireReference: o.Config.RequireReference,
		LastQueries: o.LastQueries, LastConnections: o.LastConnections,
		Concurrency:     healthprobe.ConcurrencyFor(fdlimit.Get()),
		Prober:          outageProber{real: &healthprobe.SharingProber{NetProber: ob.Network}, outageOf: ob.outageOf},
		ReferenceProber: healthprobe.NetReferenceProber{Resolver: names, Dialer: o.Dialer},
		Notify:          ob.onRow, Changed: ob.onTransition, Logger: o.Logger.With("component", "prober"), Registerer: o.Registerer,
	})
	if err != nil {
		return fmt.Errorf("configuring the prober: %w", err)
	}
	o.Group.OnStop("prober", ob.prober.Shutdown)
	return nil
}

// sign signs the checks of gateways. Any other server learns the signature, so it gets one only for a host
// of its own profile.
func (ob *Observer) sign(t *healthprobe.Target, host, text string) string {
	if l := ob.opts.Live(); t.Check.Gateway || l != nil && l.ProbesOwnHost(t.ID, host) {
		return ob.opts.Sign(text)
	}
	return ""
}

// Suspect probes a target ahead of its schedule, unless it is down.
func (ob *Observer) Suspect(id healthprobe.TargetID) {
	if ob.prober != nil {
		ob.prober.Suspect(id)
	}
}

// onTransition requests a save when the status of a target changes. Otherwise a node that crashes
// soon after a failover would return the failed target again when it restarts.
func (ob *Observer) onTransition(t healthprobe.Transition) {
	if ob.opts.Changed != nil {
		ob.opts.Changed(t)
	}
	lifecycle.Signal(ob.unsaved)
}

// onRow passes this node's probe results to the publisher, after the latest renewals of
// the other nodes.
func (ob *Observer) onRow(row healthprobe.Row) {
	ob.RowsChanged()
	ob.opts.Publisher.ObserveLocal(row, func(q *healthprobe.Quorum) { ob.prober.Follow(row, q) })
}

// Follow updates the observer from a new snapshot. The publisher calls it after each
// publish.
func (ob *Observer) Follow(prev, next *snapshot.Live) {
	ob.followFreeze(prev, next)
	if ob.prober == nil {
		return
	}
	// A gateway can shut down between two probes, so the prober cannot rely on its
	// status page to tell a restart from a crash.
	for _, gateways := range next.Index.Gateways {
		for _, gw := range gateways {
			ob.prober.SetStopping(gw.Target, next.Leaving(gw.Name))
		}
	}
	for i := range next.Service.Monitors {
		if m := &next.Service.Monitors[i]; m.Refines != "" {
			ob.prober.SetStopping(m.ID, next.Leaving(next.Index.Monitor[m.Refines].Gateway))
		}
	}
}

// Start starts probing, and saves the health statuses periodically and when they change.
func (ob *Observer) Start() error {
	if ob.prober == nil {
		return nil
	}
	if err := ob.prober.Start(); err != nil {
		return fmt.Errorf("starting the prober: %w", err)
	}
	ob.opts.Group.OnStop("final save of health status", func(context.Context) error { return ob.healthSaver.Do() })
	save := func() {
		if err := ob.healthSaver.Do(); err != nil {
			ob.opts.Logger.Warn("health status not saved", "error", err)
		}
	}
	ob.opts.Group.Every("silence", silenceInterval, ob.probeNewlySilent)
	ob.opts.Group.Every("references", referenceInterval, ob.checkReferences)
	ob.opts.Group.Every("saving health status", statefile.SaveInterval, save)
	ob.opts.Group.OnSignal("saving changed health status", ob.unsaved, savePause, save)
	return nil
}

// Load restores the health statuses that the last run saved, including frozen ones.
// They are used until new probe results arrive.
func (ob *Observer) Load() {
	if ob.prober != nil {
		ob.opts.State.Restore(healthFile, "the health of targets is unknown until they are probed",
			func(g store.Generation) error { return ob.prober.Import(g.Data, time.Since(g.SavedAt)) })
	}
	ob.loadFrozen()
}

func (ob *Observer) saveHealth() error {
	return ob.opts.State.Disk().Save(healthFile, ob.prober.Export())
}

// CallRelease is the RPC method that ends the hold-down of an unhealthy target.
const CallRelease rpc.Method[[]byte, rpc.None] = "release"

// serveRelease handles CallRelease, which a node sends when an operator releases a
// target there.
func (ob *Observer) serveRelease(_ context.Context, _ cluster.NodeID, body []byte) (rpc.None, error) {
	if ob.prober == nil {
		return rpc.None{}, nil
	}
	return rpc.None{}, ob.prober.Release(healthprobe.TargetID(body))
}

// Loads returns the load reports in the latest probes, or nil without the probe role.
func (ob *Observer) Loads() map[healthprobe.TargetID]healthprobe.LoadReport {
	if ob.prober == nil {
		return nil
	}
	return ob.prober.Loads()
}
