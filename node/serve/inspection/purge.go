package inspection

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/cache"
	"meridian/node/base/members"
	"meridian/node/base/members/rpc"
)

const (
	// callPurge is the RPC method that purges a gateway's cache.
	callPurge rpc.Method[purgeRequest, api.NodeCachePurged] = "purge"
	// purgeTimeout is how long a gateway may take for that, including the scan of Redis.
	purgeTimeout = 8 * time.Second
)

// purgeRequest is the argument of callPurge.
type purgeRequest struct {
	api.CachePurge
	ID string `json:"id,omitempty"`
}

func newPurge(p api.CachePurge) cache.Purge {
	if decoded, err := url.PathUnescape(p.Path); err == nil {
		p.Path = decoded
	}
	return cache.NewPurge(cache.Selection{API: p.API, Path: p.Path, Key: p.Key})
}

// PurgeCache implements admin.CacheSource.
func (in *Inspector) PurgeCache(ctx context.Context, p api.CachePurge) (api.CachePurged, error) {
	l, err := in.opts.Serving()
	if err != nil {
		return api.CachePurged{}, err
	}
	if p.API != "" && !slices.ContainsFunc(l.Service.APIs, func(a pipeline.API) bool { return strings.EqualFold(a.Name, p.API) }) {
		return api.CachePurged{}, api.Errorf(api.NotFound, "API %.80q is not in the plan", p.API)
	}
	gateways := slices.DeleteFunc(in.opts.Peers.Registered(), func(r members.Registration) bool {
		return !r.Has(intent.RoleGateway) || r.State == intent.Left
	})
	purge := newPurge(p)
	replies, failed := members.CallAll(ctx, in.opts.Peers, gateways, callPurge, purgeRequest{p, purge.ID}, purgeTimeout, in.servePurge)
	// The record comes second, so that the replies count all removed entries.
	if err := in.opts.Purges.Append(ctx, purge); err != nil {
		return api.CachePurged{}, err
	}
	out := api.CachePurged{Complete: true}
	for _, r := range gateways {
		n := replies[r.Name]
		n.Node, n.Location = r.Name, string(r.Place)
		if err := failed[r.Name]; err != nil {
			n.Error = err.Error()
		}
		out.Nodes, out.Complete = append(out.Nodes, n), out.Complete && n.Error == ""
	}
	slices.SortFunc(out.Nodes, func(a, b api.NodeCachePurged) int { return strings.Compare(a.Node, b.Node) })
	return out, nil
}

// servePurge handles callPurge.
func (in *Inspector) servePurge(ctx context.Context, _ cluster.NodeID, p purgeRequest) (api.NodeCachePurged, error) {
	if err := p.Validate(); err != nil {
		return api.NodeCachePurged{}, err
	}
	var out api.NodeCachePurged
	if in.opts.APIs.Pipeline() != nil {
		purge := newPurge(p.CachePurge)
		purge.ID = p.ID
		in.opts.Purges.MarkApplied(purge)
		var err error
		if out.Removed, err = in.opts.APIs.Pipeline().Cache().Purge(ctx, purge); err != nil {
			out.Error = err.Error()
		}
		in.opts.Logger.Info("cache purged", "api", p.API, "path", p.Path, "removed", out.Removed, "complete", err == nil)
	}
	return out, nil
}
