package edge

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"meridian/admin/api"
	"meridian/cluster"
	"meridian/cluster/intent"
	"meridian/gateway/pipeline"
	"meridian/gateway/policy/cache"
	"meridian/node/members"
	"meridian/node/members/rpc"
)

const (
	// callPurge is the RPC method that purges a gateway's cache.
	callPurge rpc.Method[api.CachePurge, api.NodeCachePurged] = "purge"
	// purgeTimeout is how long a gateway may take for that, including the scan of Redis.
	purgeTimeout = 8 * time.Second
)

// cacheOptions converts gateway.cache in the node file.
func (ed *Edge) cacheOptions() cache.Options {
	o := cache.Options{Size: ed.opts.Config.CacheSize}
	if available := ed.opts.AvailableMemory; o.Size == 0 && available > 0 {
		o.Size = int64(min(max(available/16, 8<<20), 64<<20))
	}
	c := ed.opts.Config.Redis
	if c == nil {
		return o
	}
	o.Redis = &cache.RedisOptions{
		Address: c.Address, Database: c.Database, KeyPrefix: c.KeyPrefix, Timeout: time.Duration(c.Timeout),
		Username: c.Username, Password: ed.redisPassword,
	}
	if c.TLS {
		o.Redis.TLS = ed.redisTLS
	}
	return o
}

func (ed *Edge) redisPassword() (string, error) {
	switch c := ed.opts.Config.Redis; {
	case c.PasswordFile != "":
		data, err := os.ReadFile(c.PasswordFile)
		return strings.TrimRight(string(data), "\r\n"), err
	case c.PasswordSecret != "":
		value, ok := ed.opts.Secret(c.PasswordSecret)
		if !ok {
			return "", fmt.Errorf("secret %q is not set", c.PasswordSecret)
		}
		return value, nil
	}
	return "", nil
}

func (ed *Edge) redisTLS() (*tls.Config, error) {
	file, config := ed.opts.Config.Redis.CAFile, &tls.Config{MinVersion: tls.VersionTLS12}
	if file == "" {
		return config, nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("%s contains no PEM certificate", file)
	}
	return config, nil
}

// cacheProblems reports a failing external cache.
func (ed *Edge) cacheProblems() []api.Problem {
	if ed.apis == nil {
		return nil
	}
	if err := ed.apis.Cache().RedisError(); err != nil {
		return []api.Problem{{
			Severity: "warning", Code: "cache_unavailable", Subject: "cache",
			Text: fmt.Sprintf("Redis at %s is unavailable, so every lookup in the external cache is a miss: %v", ed.opts.Config.Redis.Address, err),
		}}
	}
	return nil
}

// PurgeCache implements admin.CacheSource.
func (ed *Edge) PurgeCache(ctx context.Context, p api.CachePurge) (api.CachePurged, error) {
	l, err := ed.opts.Snapshots.Serving()
	if err != nil {
		return api.CachePurged{}, err
	}
	if p.API != "" && !slices.ContainsFunc(l.Service.APIs, func(a pipeline.API) bool { return strings.EqualFold(a.Name, p.API) }) {
		return api.CachePurged{}, api.Errorf(api.NotFound, "API %.80q is not in the plan", p.API)
	}
	gateways := slices.DeleteFunc(ed.opts.Registry.Registered(), func(r members.Registration) bool {
		return !r.Has(intent.RoleGateway) || r.State == intent.Left
	})
	replies, failed := members.CallAll(ctx, ed.opts.Transport, gateways, callPurge, p, purgeTimeout, ed.servePurge)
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
func (ed *Edge) servePurge(ctx context.Context, _ cluster.NodeID, p api.CachePurge) (api.NodeCachePurged, error) {
	if err := p.Validate(); err != nil {
		return api.NodeCachePurged{}, err
	}
	if decoded, err := url.PathUnescape(p.Path); err == nil {
		p.Path = decoded
	}
	var out api.NodeCachePurged
	if ed.apis != nil {
		var err error
		if out.Removed, err = ed.apis.Cache().Purge(ctx, cache.Selection{API: p.API, Path: p.Path, Key: p.Key}); err != nil {
			out.Error = err.Error()
		}
		ed.opts.Logger.Info("cache purged", "api", p.API, "path", p.Path, "removed", out.Removed, "complete", err == nil)
	}
	return out, nil
}
