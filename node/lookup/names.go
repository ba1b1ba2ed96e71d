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

// Names resolves the host names of endpoints.
type Names struct {
	*base.Base
	current  *current.Publisher
	Resolver *resolver.Resolver
	flat     *resolver.Watch // flattened names
	unprobed *resolver.Watch // names that are returned in answers without being probed
	steered  atomic.Pointer[map[dnswire.Name]steering]
	saved    map[dnswire.Name][]netip.Addr // the addresses that were last saved; only saveAddresses uses it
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

// Follow replaces the watched names with those of a plan.
func (na *Names) Follow(g *current.Generation) error {
	unprobed := slices.Sorted(maps.Keys(g.Index.Unprobed))
	return errors.Join(na.flat.Set(g.ResolvedNames()), na.unprobed.Set(unprobed))
}

// Start starts the resolver and restores the addresses that the last run saved.
func (na *Names) Start() {
	na.Resolver.Start()
	na.loadAddresses()
}

// StartTasks starts saving the addresses periodically, and checking for names whose
// answers depend on the client's location.
func (na *Names) Keep() {
	na.startSaving()
	na.Every("geo-steering check", steeringEvery, func() { na.FindSteering(na.Running()) })
}
