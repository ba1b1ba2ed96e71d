package observer

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"meridian/cluster"
	"meridian/configs"
	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/internal/storage/store"
	"meridian/node/base"
	"meridian/node/current"
	"meridian/node/lookup"
	"meridian/routing"
)

// healthFile and frozenFile are the state files with the latest and the frozen health
// statuses.
const (
	healthFile = "health"
	frozenFile = "frozen"
)

// addrResolver adapts the resolver to the interface that probes use.
type addrResolver struct{ *resolver.Resolver }

// LookupAddrs implements healthprobe.Resolver.
func (r addrResolver) LookupAddrs(ctx context.Context, host string) ([]netip.Addr, error) {
	name, err := dnswire.ParseHostName(host)
	if err != nil {
		return nil, err
	}
	a, err := r.Lookup(ctx, name)
	if reason, denied := denials()[resolver.KindOf(err)]; denied {
		return nil, &healthprobe.Denial{Reason: reason, Err: err}
	}
	return a.Addrs, err
}

// denials maps the lookup errors that mean a name has no address to probe failure
// reasons.
func denials() map[resolver.Kind]healthprobe.Reason {
	return map[resolver.Kind]healthprobe.Reason{
		resolver.NXDomain: healthprobe.ReasonNXDomain, resolver.NoData: healthprobe.ReasonNoData, resolver.AliasLoop: healthprobe.ReasonAliasLoop,
	}
}

// Open makes the prober, where the node has that role.
func (ob *Observer) Open(na *lookup.Names) (err error) {
	c := ob.Config
	if !c.Roles.Probe {
		return nil
	}
	references, lookup := referencesOf(c), addrResolver{na.Resolver}
	prober := healthprobe.NewNetProber(healthprobe.ProberOptions{Resolver: lookup, Dialer: ob.System.ProbeDialer})
	ob.Prober, err = healthprobe.New(healthprobe.Options{
		Node: c.Name, Location: c.Location, References: references,
		Prober:          outageProber{real: prober, outageOf: ob.outageOf},
		ReferenceProber: healthprobe.NetReferenceProber{Resolver: lookup, Dialer: ob.System.ProbeDialer},
		Notify:          ob.onRow, Changed: ob.Journal.Observe, Logger: ob.Component("prober"), Registerer: ob.Registry,
	})
	if err != nil {
		return fmt.Errorf("configuring the prober: %w", err)
	}
	ob.current.Voters = []routing.LocationName{c.Location}
	ob.current.Anchors = len(references) > 0
	ob.OnStop("prober", ob.Prober.Shutdown)
	return nil
}

func referencesOf(c *configs.Node) []string {
	var out []string
	for _, r := range c.Probe.References {
		out = append(out, r.String())
	}
	return out
}

// onRow passes this node's probe results to the publisher.
func (ob *Observer) onRow(row healthprobe.Row) {
	ob.current.Do(func(p *current.Publisher) {
		p.Observe(time.Now(), row)
		ob.Prober.Follow(row, &p.Quorum)
	})
}

// Follow updates the observer from a new snapshot. The publisher calls it after each
// publish.
func (ob *Observer) Follow(prev, next *current.Live) {
	ob.followFreeze(prev, next)
	if ob.Prober == nil {
		return
	}
	// A gateway can shut down between two probes, so the prober cannot rely on its
	// status page to tell a restart from a crash.
	for _, gateways := range next.Index.Gateways {
		for _, gw := range gateways {
			ob.Prober.SetStopping(gw.Target, next.Leaving(gw.Name))
		}
	}
}

// Start starts probing, and saves the health statuses periodically.
func (ob *Observer) Start() error {
	if ob.Prober == nil {
		return nil
	}
	if err := ob.Prober.Start(); err != nil {
		return fmt.Errorf("starting the prober: %w", err)
	}
	ob.OnStop("final save of health status", func(context.Context) error { return ob.saveHealth() })
	ob.Every("saving health status", base.SaveEvery, func() {
		if err := ob.saveHealth(); err != nil {
			ob.Log.Warn("health status not saved", "error", err)
		}
	})
	return nil
}

// Load restores the health statuses that the last run saved, including frozen ones.
// They are used until new probe results arrive.
func (ob *Observer) Load() {
	ob.loadHealth()
	ob.loadFrozen()
}

func (ob *Observer) loadHealth() {
	if ob.Prober == nil {
		return
	}
	ob.Restore(healthFile, "the health of targets is unknown until they are probed", func(g store.Generation) error { return ob.Prober.Import(g.Data, time.Since(g.SavedAt)) })
}

func (ob *Observer) saveHealth() error { return ob.Disk.Save(healthFile, ob.Prober.Export()) }

// CallRelease is the RPC method that ends the hold-down of an unhealthy target.
const CallRelease = "release"

// serveRelease handles CallRelease, which a node sends when an operator releases a
// target there.
func (ob *Observer) serveRelease(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	if ob.Prober == nil {
		return nil, nil
	}
	return nil, ob.Prober.Release(healthprobe.TargetID(body))
}
