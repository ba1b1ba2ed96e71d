package counters

import (
	"errors"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/policy"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/quota"
	"meridian/internal/catalogue"
	"meridian/internal/storage/store"
	"meridian/node/base/lifecycle"
	"meridian/node/base/members"
	"meridian/node/base/statefile"
	"meridian/node/state/snapshot"
	"meridian/routing"
)

// quotasFile is the state file with the quota counters of all gateways.
const quotasFile = "quotas"

// Options configures Counters.
type Options struct {
	Node     string
	Location routing.LocationName
	Live     func() *snapshot.Live
	Peers    members.Peers

	Group      *lifecycle.Group
	State      *statefile.Dir
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Counters holds the rate limit and quota counters of this gateway.
type Counters struct {
	*quotaSyncer
	opts     Options
	counters policy.Counters
}

// New registers the methods that other gateways call.
func New(o Options) *Counters {
	c := &Counters{opts: o, counters: policy.Counters{Quotas: quota.New(o.Node, time.Now())}}
	c.quotaSyncer = newQuotaSyncer(quotaOptions{
		Store: c.counters.Quotas, Enabled: c.usesQuotas, Peers: c.quotaPeers, Call: o.Peers.Call, RPC: o.Peers,
		Logger: o.Logger,
		Save:   func(data []byte) error { return o.State.Disk().Save(quotasFile, data) },
	})
	callLimits.Handle(o.Peers, c.receiveLimits)
	return c
}

// Open restores the quota counters and registers the metrics of policies. It must be called
// before the gateway is opened, so that the counters are saved after the last request.
func (c *Counters) Open() (*policy.Counters, error) {
	all, r := &c.counters, c.opts.Registerer
	all.Rates = limit.New(limit.Options{})
	c.opts.State.Restore(quotasFile, "quotas start from zero unless another gateway has their counters", func(g store.Generation) error {
		return all.Quotas.Merge(g.Data, time.Now())
	})
	c.opts.Group.OnStop("quota counters", c.Shutdown)
	return all, errors.Join(r.Register(all.Rates), r.Register(all.Quotas), r.Register(&all.Metrics))
}

// Rates returns the rate limit counters. It must not be called before Open.
func (c *Counters) Rates() *limit.Limiter { return c.counters.Rates }

// Start starts exchanging counters.
func (c *Counters) Start() {
	c.opts.Group.Every("rate limit exchange", limitsInterval, c.sendLimits)
	c.start(c.opts.Group)
}

func (c *Counters) usesQuotas() bool {
	l := c.opts.Live()
	return l != nil && l.Service.UsesQuotas
}

func (c *Counters) quotaPeers() (peers []cluster.NodeID) {
	for _, r := range c.opts.Peers.Reachable() {
		if r.Has(intent.RoleGateway) {
			peers = append(peers, r.ID)
		}
	}
	return peers
}

// Problems reports why this gateway may lose usage.
func (c *Counters) Problems() (out []api.Problem) {
	if err := c.SaveError(); err != nil {
		out = append(out, api.NewProblem(catalogue.QuotasNotSaved, "state/"+quotasFile,
			"quota counters cannot be saved: %v", err))
	}
	if n := c.counters.Quotas.Shares(); n > quota.MaxShares*9/10 {
		out = append(out, api.NewProblem(catalogue.QuotaTableFull, "state/"+quotasFile,
			"the quota table has %d of at most %d entries; when it is full, the least used keys start again from zero", n, quota.MaxShares))
	}
	return out
}
