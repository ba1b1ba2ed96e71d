package dnssec

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/configs"
	"meridian/dnsserver"
	"meridian/internal/backoff"
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/replica"
	"meridian/node/declare/delegation"
	"meridian/node/state/snapshot"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node       string // name of this node
	NameServer bool   // whether this node has the DNS role
	Joins      bool   // whether the node file lists other nodes to join

	Records    *replica.Set
	Members    members.Peers
	Publisher  snapshot.Republisher
	Group      *lifecycle.Group
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Event      func(kind, subject, format string, args ...any)

	Ring       func() *secret.Ring // returns nil if this node has no secrets key
	Delegation func() Delegation
}

// Delegation queries the parents and the name servers of zones.
type Delegation interface {
	ParentDS(ctx context.Context, origin dnswire.Name) (delegation.ParentDS, error)
	ServerKeys(ctx context.Context, origin dnswire.Name, servers []dnsserver.NameServer) []delegation.ServerKeys
}

// Keys holds the DNSSEC keys of all zones. It implements admin.DNSSECSource.
type Keys struct {
	role     Role
	opts     Options
	table    *replica.Table[ZoneKeys]
	writeMu  sync.Mutex // serializes update
	schedule schedule   // used only by Step

	dsTable    *replica.Table[dsRecord]
	dsWriteMu  sync.Mutex // serializes updateDS, and guards releasedAt
	releasedAt time.Time  // when this node last set DSState.ReleasedBy

	mu       sync.Mutex // guards the fields below; all maps but observations are replaced and never modified
	revision uint64
	ring     *secret.Ring
	records  map[dnswire.Name]record
	signing  map[dnswire.Name]*dnsserver.ZoneKeys // built from records and the fields below; nil if outdated
	config   configs.DNSSEC
	byZone   map[dnswire.Name]configs.DNSSEC
	foreign  map[dnswire.Name][]dnswire.Record

	dsRevision   uint64
	dsStates     map[dnswire.Name]dnssec.DSState
	observations map[dnswire.Name]observation
}

// New returns the Keys of a node and registers its RPC handlers.
func New(o Options) (*Keys, error) {
	k := &Keys{opts: o, table: declare(o.Records), dsTable: declareDS(o.Records), observations: map[dnswire.Name]observation{}}
	watcher := replica.Watcher{Changed: func() { k.opts.Publisher.Republish() }, Applied: func(context.Context) error {
		k.publish()
		return nil
	}}
	k.table.Any.Watch(watcher)
	k.dsTable.Any.Watch(watcher)
	methodStoreDS.Handle(o.Members, k.handleStoreDS)
	methodSync.Handle(o.Members, k.handleSync)
	if err := o.Registerer.Register(newCollector(k)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return k, nil
}

// Role tells whether this node is the primary, which creates and rolls over the keys.
type Role interface{ IsPrimary() bool }

// FollowRole must be called before the first plan is applied.
func (k *Keys) FollowRole(r Role) { k.role = r }

// Start starts the task that checks the parents and, on the primary, advances rollovers.
func (k *Keys) Start() {
	k.opts.Group.Every("DNSSEC keys", time.Second, func() { k.Step(k.opts.Group.Context()) })
}

// lacksKeys reports whether this node cannot sign a zone that a plan signs.
func (k *Keys) lacksKeys(s *configs.Service) bool {
	keys := k.usableKeys(s)
	return k.opts.NameServer && slices.ContainsFunc(signedZones(s), func(origin dnswire.Name) bool { return keys[origin] == nil })
}

// Fetch gets missing keys from the other nodes before a plan is served. After a partition,
// gossip may deliver the plan first.
func (k *Keys) Fetch(ctx context.Context, s *configs.Service) {
	if k.opts.Ring() != nil && k.lacksKeys(s) {
		k.table.Any.Refresh(ctx)
	}
}

// firstKeysTimeout allows for a new cluster to choose its primary and commit the first plan.
const firstKeysTimeout = 6 * time.Second

// AwaitFirst waits briefly for the keys of a new cluster. Queries wait in their sockets
// in the meantime, instead of being refused.
func (k *Keys) AwaitFirst(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, firstKeysTimeout)
	defer cancel()
	for l := k.opts.Publisher.Load(); l != nil && l.Provisional() && k.lacksKeys(l.Service); l = k.opts.Publisher.Load() {
		if !backoff.Sleep(ctx.Done(), 50*time.Millisecond) {
			return
		}
	}
	k.publish()
}

func allZones(s *configs.Service) (out []dnswire.Name) {
	for i := range s.Zones {
		out = append(out, s.Zones[i].Origin)
	}
	return out
}

// signedZones lists the zones that a plan signs.
func signedZones(s *configs.Service) (out []dnswire.Name) {
	for i := range s.Zones {
		if s.Zones[i].Signed {
			out = append(out, s.Zones[i].Origin)
		}
	}
	return out
}

func subject(origin dnswire.Name) string { return "zone/" + string(origin) }
