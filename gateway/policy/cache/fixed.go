package cache

import (
	"context"
	"net/http"
	"time"
)

// Saved is a response that Transaction.Save has stored.
type Saved struct {
	Response *http.Response
	Duration time.Duration
	Tag      string
}

// Lookup returns the response that Save has stored for the request, or nil. Only a GET
// request is cacheable, and one with an Authorization header only if allowPrivate is set.
func (t *Transaction) Lookup(ctx context.Context, allowPrivate bool) (found *Saved, cacheable bool) {
	defer t.report(ctx)
	t.result, t.status = Bypass, t.bypassStatus(ctx)
	switch {
	case t.req.Method != http.MethodGet:
		t.status = "fwd=method"
	case t.req.Authorized && !allowPrivate:
		t.status = "fwd=bypass; detail=authorization"
	}
	if t.status != "" {
		return nil, false
	}
	if t.load(ctx); t.stored != nil && t.stored.ttl(t.now()) > 0 {
		return &Saved{t.hit(nil), t.stored.lifetime, t.stored.tag}, true //nolint:bodyclose // it is returned
	}
	t.keepHeader()
	t.fetch, _ = t.cache.fetches.begin(t.url, "")
	return nil, true
}

// SaveOptions are the options of Transaction.Save.
type SaveOptions struct {
	Duration     time.Duration
	Tag          string // is returned by Lookup
	AnyStatus    bool   // store statuses other than 200
	AllowPrivate bool   // store responses that are marked private or no-store
}

// Save stores a response for a fixed duration, and reports whether it is suitable. It may be
// called once, after Lookup has missed for a cacheable request, and may replace resp.Body.
func (t *Transaction) Save(ctx context.Context, resp *http.Response, o SaveOptions) bool {
	switch reason := unsuitable(resp); {
	case reason != "":
		t.decline(reason)
	case resp.StatusCode != http.StatusOK && !o.AnyStatus:
		t.decline("status")
	case !o.AllowPrivate && parseDirectives(resp.Header).has("private", "no-store"):
		t.decline("private")
	case o.Duration <= 0:
		t.decline("no-lifetime")
	default:
		e := newEntry(resp, t.now())
		e.lifetime, e.tag = o.Duration, o.Tag
		t.record(ctx, e, resp, o.Duration)
	}
	return t.recorder != nil
}
