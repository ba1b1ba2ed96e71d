package edge

import (
	"context"
	"errors"
	"fmt"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/policy"
	"meridian/gateway/policy/limit"
	"meridian/gateway/policy/quota"
	"meridian/internal/storage/store"
	"meridian/node/edge/quotasync"
)

// quotasFile is the state file with the quota counters of all gateways.
const quotasFile = "quotas"

func (ed *Edge) newQuotas() {
	o := &ed.opts
	ed.counters.Quotas = quota.New(o.Node, time.Now())
	ed.quotaSync = quotasync.New(quotasync.Options{
		Store: ed.counters.Quotas, Enabled: ed.usesQuotas, Peers: ed.quotaPeers, Logger: o.Logger,
		Call: func(ctx context.Context, to cluster.NodeID, method string, body []byte) ([]byte, error) {
			return o.Transport.Call(ctx, to, method, body)
		},
		Save: func(data []byte) error { return o.State.Disk().Save(quotasFile, data) },
	})
}

// openCounters restores the quota counters and registers the metrics of policies. It must be
// called before OpenGateway, so that the counters are saved after the last request.
func (ed *Edge) openCounters(rates *limit.Limiter) (*policy.Counters, error) {
	c := &ed.counters
	c.Rates = rates
	ed.opts.State.Restore(quotasFile, "quotas start from zero unless another gateway has their counters", func(g store.Generation) error {
		return c.Quotas.Merge(g.Data, time.Now())
	})
	ed.opts.Group.OnStop("quota counters", ed.quotaSync.Shutdown)
	return c, errors.Join(ed.opts.Registerer.Register(rates), ed.opts.Registerer.Register(c.Quotas), ed.opts.Registerer.Register(&c.Metrics))
}

func (ed *Edge) usesQuotas() bool {
	l := ed.opts.Snapshots.Load()
	return l != nil && l.Service.UsesQuotas
}

func (ed *Edge) quotaPeers() (peers []cluster.NodeID) {
	for _, r := range ed.opts.Registry.Reachable() {
		if r.Has(intent.RoleGateway) {
			peers = append(peers, r.ID)
		}
	}
	return peers
}

// quotaProblems reports why this gateway may lose usage.
func (ed *Edge) quotaProblems() (out []api.Problem) {
	if err := ed.quotaSync.SaveError(); err != nil {
		out = append(out, api.Problem{
			Severity: "warning", Code: "quotas_not_saved", Subject: "state/" + quotasFile,
			Text: fmt.Sprintf("quota counters cannot be saved: %v", err),
		})
	}
	if n := ed.counters.Quotas.Shares(); n > quota.MaxShares*9/10 {
		out = append(out, api.Problem{
			Severity: "warning", Code: "quota_table_full", Subject: "state/" + quotasFile,
			Text: fmt.Sprintf("the quota table has %d of at most %d entries; when it is full, the least used keys start again from zero", n, quota.MaxShares),
		})
	}
	return out
}
