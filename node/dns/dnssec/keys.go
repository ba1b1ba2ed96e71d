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
	"meridian/internal/dnssec"
	"meridian/internal/network/dnswire"
	"meridian/internal/storage/secret"
	"meridian/node/current"
	"meridian/node/dns/delegation"
	"meridian/node/members"
	"meridian/node/members/rpc"
	"meridian/node/replica"
	"meridian/node/support/lifecycle"
)

// Options are the parameters of New. All are required.
type Options struct {
	Node       string // name of this node
	NameServer bool   // whether this node has the DNS role
	Joins      bool   // whether the node file lists other nodes to join

	Records    *replica.Set
	Members    Members
	Publisher  Publisher
	Group      *lifecycle.Group
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	Event      func(kind, subject, format string, args ...any)

	Ring      func() *secret.Ring // returns nil if this node has no secrets key
	IsPrimary func() bool
	ParentDS  func(ctx context.Context, origin dnswire.Name) (delegation.ParentDS, error)
}

// Members calls the other nodes.
type Members interface {
	members.Caller
	rpc.Registry
	Others() []members.Registration
}

// Publisher publishes the DNS answers, for which it calls Keys.ZoneKeys.
type Publisher interface {
	Load() *current.Live
	Serving() (*current.Live, error)
	Republish()
	Flush()
}

// Keys holds the DNSSEC keys of all zones. It implements admin.DNSSECSource.
type Keys struct {
	opts     Options
	table    *replica.Table[ZoneKeys]
	writeMu  sync.Mutex // serializes update
	schedule schedule   // used only by Step

	mu       sync.Mutex // guards the fields below, whose maps are replaced and never modified
	revision uint64
	ring     *secret.Ring
	records  map[dnswire.Name]record
	signing  map[dnswire.Name]*dnsserver.ZoneKeys // built from records and config; nil if outdated
	config   configs.DNSSEC
}

// New returns the Keys of a node and registers its RPC handler.
func New(o Options) (*Keys, error) {
	k := &Keys{opts: o, table: declare(o.Records)}
	k.table.Watch(replica.Watcher{Changed: func() { k.opts.Publisher.Republish() }, Applied: func(context.Context) error {
		k.publish()
		return nil
	}})
	methodSync.Handle(o.Members, k.handleSync)
	if err := o.Registerer.Register(newCollector(k)); err != nil {
		return nil, fmt.Errorf("registering metrics: %w", err)
	}
	return k, nil
}

// Start starts the task that advances rollovers while this node is the primary.
func (k *Keys) Start() {
	k.opts.Group.Every("DNSSEC keys", time.Second, func() { k.Step(k.opts.Group.Context()) })
}

// ZoneKeys returns the keys with which the zones of a plan are signed.
func (k *Keys) ZoneKeys(s *configs.Service) map[dnswire.Name]*dnsserver.ZoneKeys {
	if !s.DNSSEC.Enabled {
		return nil
	}
	k.load()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.signing != nil && k.config == s.DNSSEC {
		return k.signing
	}
	k.signing, k.config = map[dnswire.Name]*dnsserver.ZoneKeys{}, s.DNSSEC
	for origin, r := range k.records {
		if len(r.Sets) == 0 {
			continue
		}
		keys, err := signingKeys(r.Zone, s.DNSSEC)
		if err != nil {
			k.opts.Logger.Error("dnssec keys not usable", "zone", string(origin), "error", err)
			continue
		}
		k.signing[origin] = keys
	}
	return k.signing
}

func signingKeys(z dnssec.Zone, c configs.DNSSEC) (*dnsserver.ZoneKeys, error) {
	var keys []dnsserver.SigningKey
	for _, set := range z.Sets {
		for i, key := range set.Keys {
			private, err := key.Signer()
			if err != nil {
				return nil, err
			}
			public := key.DNSKEY(z.Origin)
			at := slices.IndexFunc(keys, func(s dnsserver.SigningKey) bool { return *s.Public == *public })
			if at < 0 { // an imported key can be in several sets
				at, keys = len(keys), append(keys, dnsserver.SigningKey{Public: public, Private: private})
			}
			s := &keys[at]
			s.SignsKeys = s.SignsKeys || i == 0
			s.SignsZone = s.SignsZone || i == len(set.Keys)-1
			s.InParent = s.InParent || i == 0 && set.ID == z.Progress.Offered
		}
	}
	return dnsserver.NewZoneKeys(z.Origin, keys, uint32(c.KeyTTL.Seconds()), c.DeleteDS)
}

// lacksKeys reports whether this node would have to refuse queries under a plan.
func (k *Keys) lacksKeys(s *configs.Service) bool {
	keys := k.ZoneKeys(s)
	return k.opts.NameServer && slices.ContainsFunc(signedZones(s), func(origin dnswire.Name) bool { return keys[origin] == nil })
}

// Fetch gets missing keys from the other nodes before a plan is served. After a partition,
// gossip may deliver the plan first.
func (k *Keys) Fetch(ctx context.Context, s *configs.Service) {
	if k.opts.Ring() != nil && k.lacksKeys(s) {
		k.table.Refresh(ctx)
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
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return
		}
	}
	k.publish()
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

// Refused lists the zones that this name server cannot answer correctly. l may be nil.
func (k *Keys) Refused(l *current.Live) []dnswire.Name {
	if l == nil || !k.opts.NameServer {
		return nil
	}
	return slices.DeleteFunc(signedZones(l.Service), func(origin dnswire.Name) bool { return l.ZoneKeys[origin] != nil })
}
