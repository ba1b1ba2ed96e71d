package policy

import (
	"context"
	"math"
	"net/http"
	"slices"
	"time"

	"meridian/gateway/policy/cache"
	"meridian/gateway/policy/expr"
	"meridian/gateway/record"
	"meridian/gateway/wire/grpcwire"
)

// Detacher is implemented by a Host that can send a request in the background.
type Detacher interface {
	// Detach returns a function that sends the request, which has no body, as Forward would
	// now. The function remains usable after the request has ended.
	Detach(x *Exchange, f Forward) cache.Send
}

// httpCache is an <http-cache>. The element only selects itself, and takes effect in
// forward-request, so that a cached response never skips an inbound policy.
// It is specific to Meridian. Without max-ttl, the maximum is one day, or default-ttl if that is longer.
type httpCache struct {
	t     terms
	rules cache.Rules
}

func httpCacheKind() kind {
	return kind{
		name: "http-cache", in: in(inbound),
		attributes: []attr{
			{name: "default-ttl", want: wantNumber, max: math.MaxInt32},
			{name: "max-ttl", want: wantNumber, max: math.MaxInt32},
			{name: "stale-if-error", want: wantNumber, max: math.MaxInt32},
			cachingTypeAttr(),
		},
		compile: compileHTTPCache,
	}
}

func compileHTTPCache(c *compiler, e *element, t terms) runner {
	const day = 86_400
	defaultTTL := t["default-ttl"].number(nil, 0)
	maxTTL := t["max-ttl"].number(nil, max(defaultTTL, day))
	if defaultTTL > maxTTL {
		c.refuse(e.src, t["default-ttl"].at, "default-ttl is %d; it must not be greater than max-ttl, which is %d", defaultTTL, maxTTL)
		return nil
	}
	c.usesHTTPCache = true
	o := &httpCache{t, cache.Rules{
		DefaultTTL: time.Duration(defaultTTL) * time.Second, MaxTTL: time.Duration(maxTTL) * time.Second,
		StaleIfError: time.Duration(t["stale-if-error"].number(nil, 0)) * time.Second,
	}}
	return func(_ context.Context, r *run) error {
		r.httpCache = o
		r.noteCache("enabled for forward-request")
		return nil
	}
}

// UsesHTTPCache reports whether a document or a switch enables <http-cache>.
func (p *Program) UsesHTTPCache() bool {
	return p != nil && slices.ContainsFunc(p.levels, func(t *Tree) bool { return t.usesHTTPCache })
}

// forwardThroughCache is like Host.Forward, but uses the cache if <http-cache> has run.
// gRPC calls and WebSocket handshakes are never cached.
func (r *run) forwardThroughCache(ctx context.Context, f Forward) error {
	x := r.x
	var store *cache.Store
	if r.httpCache != nil && !grpcwire.IsCall(x.Request.HTTP) && x.Request.HTTP.Header["Upgrade"] == nil {
		if cache.Invalidates(x.Request.HTTP.Method, http.StatusOK) { // even a test outdates the stored responses
			store = r.cacheStore(r.httpCache.t)
		} else {
			store = r.resultStore(ctx, r.httpCache.t)
		}
	}
	if store == nil {
		return r.h.Forward(ctx, x, f)
	}
	request, _ := r.cacheRequest()
	request.Partition = append(request.Partition, "http-cache", x.Request.HTTP.URL.RawQuery)
	if x.Subscription != nil {
		request.Partition = append(request.Partition, r.subscriptionPartition(), request.URL.RawQuery)
		// Without the key, all subscriptions have the same URL, so that they are invalidated together.
		u := *request.URL
		u.RawQuery = r.cachedQuery(u.RawQuery, nil)
		request.URL = &u
	}
	tx := store.Begin(request)
	r.afterBody(func(int64) { tx.Close() })
	backend := cache.Backend{Timeout: f.Timeout, Send: func(ctx context.Context, h http.Header) (*http.Response, error) {
		original := x.Request.HTTP.Header
		x.Request.HTTP.Header, x.Response = h.Clone(), nil
		defer func() { x.Request.HTTP.Header = original }()
		if err := r.h.Forward(ctx, x, f); err != nil {
			return nil, err
		}
		return x.Response.HTTP, nil
	}}
	if d, ok := r.h.(Detacher); ok {
		backend.Detach = func() cache.Send { return d.Detach(x, f) }
	}
	resp, err := tx.RoundTrip(ctx, r.httpCache.rules, backend) //nolint:bodyclose // it becomes x.Response
	if x.Relayed {                                             // the response of the other gateway takes precedence over a stale one
		return record.ErrRelayed
	}
	if err != nil {
		return err
	}
	resp.Header.Add("Cache-Status", tx.Status())
	x.Response = &expr.Response{HTTP: resp}
	return nil
}
