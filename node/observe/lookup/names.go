package lookup

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/healthprobe"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
)

// Names resolves the host names of endpoints.
type Names struct {
	opts     Options
	resolver *resolver.Resolver
	flat     *resolver.Watch // flattened names
	unprobed *resolver.Watch // names that are returned in answers without being probed
	steered  atomic.Pointer[map[dnswire.Name]steering]

	flattened atomic.Pointer[[]dnswire.Name] // the flattened names of the plan
	followed  chan struct{}                  // signals a new plan

	probed   *resolver.Watch // the names in aliases
	aliases  atomic.Pointer[map[dnswire.Name][]healthprobe.TargetID]
	failures atomic.Pointer[aliasFailures]

	saved map[dnswire.Name][]netip.Addr // the addresses that were last saved; only saveAddresses uses it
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
	Servers    []netip.AddrPort      // recursive DNS servers
	Live       func() *snapshot.Live // returns the active snapshot, or nil if there is none yet
	Publisher  Publisher
	Peers      members.Peers
	Suspect    func(healthprobe.TargetID) // probes a target immediately
	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// New returns a Names that sends no queries until Start.
func New(o Options) (*Names, error) {
	n := &Names{opts: o, followed: make(chan struct{}, 1)}
	n.aliases.Store(&map[dnswire.Name][]healthprobe.TargetID{})
	n.failures.Store(&aliasFailures{})
	n.steered.Store(&map[dnswire.Name]steering{})
	callAddresses.Handle(o.Peers, n.shareAddresses)
	var err error
	n.resolver, err = resolver.New(resolver.Options{
		Servers: o.Servers, MaxNames: 2*snapshot.MaxFlattened + healthprobe.MaxTargets,
		Logger: o.Logger.With("component", "resolver"), Registerer: o.Registerer,
	})
	if err != nil {
		return nil, fmt.Errorf("configuring the resolver: %w", err)
	}
	o.Group.OnStop("resolver", n.resolver.Shutdown)
	// A new resolver cannot fail to watch no names.
	n.flat, _ = n.resolver.WatchRenewals(nil, o.Publisher.UpdateAddresses)
	n.probed, _ = n.resolver.Watch(nil, func(dnswire.Name, resolver.Answer) {})
	n.unprobed, _ = n.resolver.Watch(nil, func(dnswire.Name, resolver.Answer) {})
	return n, nil
}

// Resolver returns the node's resolver, which probes and the delegation check also use.
func (n *Names) Resolver() *resolver.Resolver { return n.resolver }

// Follow replaces the watched names with those of a plan, which must be the active one.
func (n *Names) Follow(g *snapshot.Generation) error {
	n.resolver.SetLocal(staticNames(n.opts.Live()))
	unprobed, flattened := slices.Sorted(maps.Keys(g.Index.Unprobed)), g.FlattenedNames()
	aliases := g.AliasTargets()
	probed := slices.Collect(maps.Keys(aliases))
	err := errors.Join(n.flat.Set(g.ResolvedNames()), n.unprobed.Set(unprobed), n.probed.Set(probed))
	n.aliases.Store(&aliases)
	n.flattened.Store(&flattened)
	lifecycle.Signal(n.followed)
	return err
}

// Start starts the resolver and restores the addresses that the last run saved.
func (n *Names) Start() {
	n.resolver.Start()
	n.loadAddresses()
}

// StartTasks starts saving the addresses periodically, asking other nodes for those that
// are missing, and checking for names whose answers depend on the client's location.
func (n *Names) StartTasks() {
	n.startSaving()
	n.opts.Group.Every("asking other nodes for addresses", borrowEvery, n.AskPeers)
	n.opts.Group.OnSignal("asking other nodes for the addresses of a plan", n.followed, borrowEvery, n.AskPeers)
	n.opts.Group.Every("checking CNAME targets", time.Second, func() { n.checkAliases(time.Now()) })
	n.opts.Group.Every("geo-steering check", steeringEvery, func() { n.FindSteering(n.opts.Group.Context()) })
}
