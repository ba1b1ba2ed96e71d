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

// healthBlob and frozenBlob are the state files of the last verdicts and of the
// frozen ones.
const (
	healthBlob = "health"
	frozenBlob = "frozen"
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

// denials are the lookup failures that mean the name has no address.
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

// onRow passes what the prober sees to the publisher.
func (ob *Observer) onRow(row healthprobe.Row) {
	ob.current.Do(func(p *current.Publisher) {
		p.Observe(time.Now(), row)
		ob.Prober.Follow(row, &p.Quorum)
	})
}

// Follow is called after each publish.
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

// Start starts to probe and saves the verdicts to disk.
func (ob *Observer) Start() error {
	if ob.Prober == nil {
		return nil
	}
	if err := ob.Prober.Start(); err != nil {
		return fmt.Errorf("starting the prober: %w", err)
	}
	ob.OnStop("last verdicts on disk", func(context.Context) error { return ob.saveHealth() })
	ob.Every("verdicts on disk", base.SaveEvery, func() {
		if err := ob.saveHealth(); err != nil {
			ob.Log.Warn("verdicts not saved", "error", err)
		}
	})
	return nil
}

// Load reads the verdicts of the last run, and the frozen ones. They are used
// until there are new ones.
func (ob *Observer) Load() {
	ob.loadHealth()
	ob.loadFrozen()
}

func (ob *Observer) loadHealth() {
	if ob.Prober == nil {
		return
	}
	ob.Restore(healthBlob, "targets have no verdict until they are probed", func(g store.Generation) error { return ob.Prober.Import(g.Data, time.Since(g.SavedAt)) })
}

func (ob *Observer) saveHealth() error { return ob.Disk.Save(healthBlob, ob.Prober.Export()) }

// CallRelease releases a target that is down from its hold-down, at another
// node.
const CallRelease = "release"

// releaseAsked releases a target here, after an operator's order at another
// node.
func (ob *Observer) releaseAsked(_ context.Context, _ cluster.NodeID, body []byte) ([]byte, error) {
	if ob.Prober == nil {
		return nil, nil
	}
	return nil, ob.Prober.Release(healthprobe.TargetID(body))
}
