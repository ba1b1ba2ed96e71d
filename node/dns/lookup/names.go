package lookup

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/current"
	"meridian/node/support/lifecycle"
	"meridian/node/support/statefile"
)

// Names resolves the host names of endpoints.
type Names struct {
	opts     Options
	resolver *resolver.Resolver
	flat     *resolver.Watch // flattened names
	unprobed *resolver.Watch // names that are returned in answers without being probed
	steered  atomic.Pointer[map[dnswire.Name]steering]
	saved    map[dnswire.Name][]netip.Addr // the addresses that were last saved; only saveAddresses uses it
}

// Publisher receives the addresses of flattened names.
type Publisher interface {
	// RestoreAddresses sets the addresses that the last run saved, marked as stale.
	RestoreAddresses(map[dnswire.Name][]netip.Addr)
	// UpdateAddresses sets the result of a lookup.
	UpdateAddresses(dnswire.Name, resolver.Answer)
}

// Options configures Names.
type Options struct {
	Servers    []netip.AddrPort     // recursive DNS servers
	Live       func() *current.Live // returns the active snapshot, or nil if there is none yet
	Publisher  Publisher
	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// New returns a Names that sends no queries until Start.
func New(o Options) (*Names, error) {
	n := &Names{opts: o}
	var err error
	n.resolver, err = resolver.New(resolver.Options{
		Servers: o.Servers, MaxNames: 2 * current.MaxFlattened, Logger: o.Logger.With("component", "resolver"), Registerer: o.Registerer,
	})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver: %w", err)
	}
	o.Group.OnStop("resolver", n.resolver.Shutdown)
	if n.flat, err = n.resolver.WatchRenewals(nil, o.Publisher.UpdateAddresses); err != nil {
		return nil, err
	}
	n.unprobed, err = n.resolver.Watch(nil, func(dnswire.Name, resolver.Answer) {})
	return n, err
}

// Resolver returns the node's resolver, which probes and the delegation check also use.
func (n *Names) Resolver() *resolver.Resolver { return n.resolver }

// Follow replaces the watched names with those of a plan.
func (n *Names) Follow(g *current.Generation) error {
	unprobed := slices.Sorted(maps.Keys(g.Index.Unprobed))
	return errors.Join(n.flat.Set(g.ResolvedNames()), n.unprobed.Set(unprobed))
}

// Start starts the resolver and restores the addresses that the last run saved.
func (n *Names) Start() {
	n.resolver.Start()
	n.loadAddresses()
}

// StartTasks starts saving the addresses periodically, and checking for names whose
// answers depend on the client's location.
func (n *Names) StartTasks() {
	n.startSaving()
	n.opts.Group.Every("geo-steering check", steeringEvery, func() { n.FindSteering(n.opts.Group.Context()) })
}
