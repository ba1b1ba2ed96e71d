package pipeline

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"meridian/gateway/policy"
	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
	"meridian/gateway/record"
)

// Cache returns the cache that the policies use.
func (p *Pipeline) Cache() *cache.Cache { return p.o.Services.Cache }

// Invalidate removes the cached responses that a request has outdated, if another gateway
// has served it. No policies run, so it covers both stores.
func (p *Pipeline) Invalidate(r *http.Request, resp *http.Response) {
	x := exchange{p: p, g: p.live.Load(), in: r}
	if !cache.Invalidates(r.Method, resp.StatusCode) || x.g == nil || !x.g.find(&x.match, r) {
		return
	}
	x.authorize() // the product's policies can enable the cache
	if !x.program().UsesHTTPCache() {
		return
	}
	// Depending on the policies, a URL is cached with or without the subscription key.
	withoutKey := slices.DeleteFunc(strings.Split(r.URL.RawQuery, "&"), func(pair string) bool {
		_, value, _ := strings.Cut(pair, "=")
		value, _ = url.QueryUnescape(value)
		return x.consumer.key != "" && (pair == "" || value == x.consumer.key)
	})
	for _, query := range slices.Compact([]string{r.URL.RawQuery, strings.Join(withoutKey, "&")}) {
		u := &url.URL{Host: r.Host, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: query}
		for _, cachingType := range []string{cache.Internal, cache.External} {
			if store := p.Cache().Store(cachingType); store != nil {
				store.Invalidate(r.Context(), cache.Request{API: x.api.about.ID, Method: r.Method, URL: u}, resp)
			}
		}
	}
}

// Detach implements policy.Detacher.
func (h *host) Detach(y *policy.Exchange, f policy.Forward) cache.Send {
	request := y.Request.HTTP.Clone(context.Background())
	request.Body, request.GetBody = http.NoBody, nil
	holder := &record.Record{Client: record.Client{Addr: h.x.rec.Client.Addr}, Restriction: h.x.rec.Restriction}
	holder.Steering = record.Steering{Apply: h.x.rec.Steering.Apply, Client: h.x.rec.Steering.Client}
	detached := &host{x: h.x}
	detached.x.in, detached.x.rec = request, holder
	z := &policy.Exchange{Target: y.Target, BackendCertificate: y.BackendCertificate, KeySet: y.KeySet}
	z.Request = &expr.Request{HTTP: request, Original: new(*y.Request.Original)}
	return func(ctx context.Context, header http.Header) (*http.Response, error) {
		request.Header = header.Clone()
		return detached.forward(record.With(ctx, holder), z, f)
	}
}
