package lookup

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base"
	"meridian/node/current"
)

// Names looks up the names of endpoints: those that are flattened, probed or
// answered as they are.
type Names struct {
	*base.Base
	current  *current.Publisher
	Resolver *resolver.Resolver
	flat     *resolver.Watch // flattened names
	unprobed *resolver.Watch // names that are answered unprobed
	steered  atomic.Pointer[map[dnswire.Name]steering]
	saved    map[dnswire.Name][]netip.Addr // addresses on disk; owned by keepAddresses
}

// New makes the resolver of a node.
func New(b *base.Base, c *current.Publisher) (*Names, error) {
	na := &Names{Base: b, current: c}
	var err error
	na.Resolver, err = resolver.New(resolver.Options{
		Servers: b.Config.Resolver.Servers, MaxNames: 2 * current.MaxFlattened, Logger: b.Component("resolver"), Registerer: b.Registry,
	})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver: %w", err)
	}
	b.OnStop("resolver", na.Resolver.Shutdown)
	na.flat, err = na.Resolver.WatchRenewals(nil, func(name dnswire.Name, a resolver.Answer) {
		c.Do(func(p *current.Publisher) { p.SetAddresses(name, a) })
	})
	if err != nil {
		return nil, err
	}
	na.unprobed, err = na.Resolver.Watch(nil, func(dnswire.Name, resolver.Answer) {})
	return na, err
}

// Follow replaces the names that are looked up by those of a plan.
func (na *Names) Follow(g *current.Generation) error {
	unprobed := slices.Sorted(maps.Keys(g.Index.Unprobed))
	return errors.Join(na.flat.Set(g.ResolvedNames()), na.unprobed.Set(unprobed))
}

// Start starts the lookups, and saves addresses to disk.
func (na *Names) Start() {
	na.Resolver.Start()
	na.loadAddresses()
}

// Keep saves addresses to disk, and looks for names whose answers depend on the
// client.
func (na *Names) Keep() {
	na.keepAddresses()
	na.Every("steering of flattened names", steeringEvery, func() { na.FindSteering(na.Running()) })
}
