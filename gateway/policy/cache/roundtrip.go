package cache

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/internal/panics"
)

const (
	// maxWait limits how long a request waits for the responses to other requests.
	maxWait = 10 * time.Second
	// maxBodyWait limits that wait once the headers have arrived, because the body may be a
	// stream or its client may be slow.
	maxBodyWait = time.Second
	// noWaitPeriod is how long requests are not coalesced after that has proved useless.
	noWaitPeriod = 2 * time.Minute
)

// Send sends the request to the backend with the given headers.
type Send func(context.Context, http.Header) (*http.Response, error)

// Backend is where a transaction gets responses from.
type Backend struct {
	Send Send
	// Detach returns a Send that can be used after the request has ended. If it is nil, stale
	// responses are not revalidated in the background.
	Detach func() Send
	// Timeout is the request's own timeout, if it has one. It also limits waiting for others.
	Timeout time.Duration
}

// RoundTrip returns the response from the cache or from the backend, as RFC 9111 specifies
// for a shared cache.
// A stored response to GET also serves HEAD, conditional requests and single byte ranges.
func (t *Transaction) RoundTrip(ctx context.Context, rules Rules, b Backend) (*http.Response, error) {
	defer t.report(ctx)
	request := parseDirectives(t.req.Header)
	t.result, t.status = Bypass, t.bypassStatus(ctx)
	if t.status != "" || request.has("no-store") {
		t.status = cmp.Or(t.status, "fwd=request")
		resp, err := b.Send(ctx, t.req.Header)
		if err == nil {
			t.store.Invalidate(ctx, t.req, resp)
		}
		return resp, err
	}
	t.load(ctx)
	switch {
	case t.satisfies(request) || t.refreshInBackground(request, rules, b):
		return t.hit(t.req.Header), nil
	case request.has("only-if-cached"):
		t.status = "detail=only-if-cached"
		return newResponse(http.StatusGatewayTimeout, http.Header{}, nil), nil
	case t.req.Method == http.MethodHead:
		return b.Send(ctx, t.req.Header)
	case t.coalesce(ctx, request, min(cmp.Or(b.Timeout, maxWait), maxWait)):
		t.result, t.status = Coalesced, "fwd=miss; collapsed"
		return t.stored.response(t.req.Method, t.req.Header, t.now()), nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	}
	t.keepHeader()
	return t.forward(ctx, rules, b.Send)
}

func (t *Transaction) satisfies(request directives) bool {
	return t.stored != nil && t.stored.satisfies(request, t.now())
}

// Invalidates reports whether a response means that the resource may have changed (RFC 9111 §4.4).
func Invalidates(method string, status int) bool {
	return status < 400 && method != http.MethodGet && method != http.MethodHead && method != http.MethodOptions
}

// Invalidate removes the responses that an unsafe request may have changed.
// These are the responses for its URL, and for the same host's URLs in Location and Content-Location.
// The internal stores of other gateways keep their copies until they expire, so operators should purge
// before a failback if that is too long.
func (s *Store) Invalidate(ctx context.Context, r Request, resp *http.Response) {
	if !Invalidates(r.Method, resp.StatusCode) {
		return
	}
	keys := []string{urlKey(r.API, r.URL)}
	for _, location := range []string{resp.Header.Get("Location"), resp.Header.Get("Content-Location")} {
		if u, err := url.Parse(location); location != "" && err == nil && (u.Host == "" || strings.EqualFold(u.Host, r.URL.Host)) {
			keys = append(keys, urlKey(r.API, r.URL.ResolveReference(u)))
		}
	}
	for _, key := range keys {
		s.cache.fetches.invalidate(key)
		_ = s.data.remove(ctx, key+indexSuffix) // the storage reports its own failures
	}
}

// refreshInBackground reports whether the stored response may be served under
// stale-while-revalidate. If so, it makes sure that a revalidation is running.
func (t *Transaction) refreshInBackground(request directives, rules Rules, b Backend) bool {
	if t.stored == nil || b.Detach == nil || t.req.Method != http.MethodGet || request.has("no-cache", "max-age", "min-fresh", "only-if-cached") ||
		-t.stored.ttl(t.now()) >= t.stored.stalePeriod("stale-while-revalidate", 0) {
		return false
	}
	send := b.Detach()
	next := &Transaction{store: t.store, cache: t.cache, req: t.req, url: t.url, partition: t.partition}
	next.req.Header = withoutConditions(t.req.Header)
	next.req.Header.Del("Range")
	return t.cache.refreshes.start(t.key, func(ctx context.Context) {
		defer func() {
			if p := recover(); p != nil {
				panics.Log(next.cache.opts.Logger, "background revalidation panicked", p, "api", next.req.API)
			}
		}()
		defer next.Close()
		if next.load(ctx); next.satisfies(nil) {
			return
		}
		// If this fails, the next request for the stale response tries again.
		if resp, err := next.forward(ctx, rules, send); err == nil {
			if next.recorder != nil {
				_, _ = io.CopyN(io.Discard, resp.Body, MaxBody+1)
			}
			_ = resp.Body.Close()
		}
	})
}

func withoutConditions(h http.Header) http.Header {
	h = h.Clone()
	h.Del("If-None-Match")
	h.Del("If-Modified-Since")
	return h
}

// coalesce waits for an identical request if there is one, and otherwise lets later ones
// wait for this one. It reports whether the stored response can now be served. Responses
// are only ever passed on through the store, so that all of its rules apply.
func (t *Transaction) coalesce(ctx context.Context, request directives, timeout time.Duration) bool {
	if request.has("no-cache") || request["max-age"] == "0" || t.req.Header["Range"] != nil {
		return false
	}
	deadline := time.NewTimer(timeout)
	defer deadline.Stop()
	for range 2 { // the first response may reveal that this request needs another variant
		noWaitKey := "n:" + t.key
		if t.cache.memory.get(ctx, noWaitKey) != nil {
			return false
		}
		f, own := t.cache.fetches.begin(t.url, t.key)
		if own {
			t.fetch = f
			if t.load(ctx); !t.satisfies(request) { // another fetch may have ended since the lookup
				return false
			}
			f.end(waitAgain)
			return true
		}
		select {
		case <-f.done:
		case <-deadline.C:
			return false
		case <-ctx.Done():
			return false
		}
		if f.outcome == stopWaiting {
			t.cache.memory.set(ctx, noWaitKey, []byte{1}, noWaitPeriod, always)
		}
		if t.load(ctx); t.satisfies(request) || f.outcome != waitAgain {
			break
		}
	}
	return t.satisfies(request)
}

// forward fetches or revalidates the response, and stores it if that is allowed.
func (t *Transaction) forward(ctx context.Context, rules Rules, send Send) (*http.Response, error) {
	if t.fetch == nil {
		t.fetch, _ = t.cache.fetches.begin(t.url, "")
	}
	sent := t.now()
	resp, confirmed, err := t.validate(ctx, send)
	if err == nil && t.stored != nil {
		t.status += "; fwd-status=" + strconv.Itoa(resp.StatusCode)
	}
	if ctx.Err() == nil && (err != nil || slices.Contains([]int{500, 502, 503, 504}, resp.StatusCode)) { // RFC 5861 §4
		t.fetch.wake(fetchAlone)
		if stale := t.staleIfError(rules, resp); stale != nil {
			return stale, nil
		}
	}
	switch {
	case err != nil:
		return nil, err
	case confirmed:
		return t.freshen(ctx, rules, resp, sent), nil
	case resp.StatusCode == http.StatusNotModified || resp.StatusCode == http.StatusPartialContent:
		t.fetch.end(waitAgain) // the client asked for this, so it says nothing about other requests
	default:
		t.admit(ctx, rules, resp, sent)
	}
	return resp, nil
}

// validate sends the request, with the validators of the stored response if there are any
// (RFC 9111 §4.3.1). confirmed is set if the result is a 304 for that response.
func (t *Transaction) validate(ctx context.Context, send Send) (resp *http.Response, confirmed bool, err error) {
	if e := t.stored; e != nil && e.hasValidator() {
		h := withoutConditions(t.req.Header)
		for validator, condition := range map[string]string{"Etag": "If-None-Match", "Last-Modified": "If-Modified-Since"} {
			if value := e.header.Get(validator); value != "" {
				h.Set(condition, value)
			}
		}
		if resp, err = send(ctx, h); err != nil || resp.StatusCode != http.StatusNotModified {
			return resp, false, err
		}
		_ = resp.Body.Close()
		if tag := resp.Header.Get("Etag"); tag == "" || e.hasETag(tag) {
			return resp, true, nil
		}
	}
	resp, err = send(ctx, t.req.Header)
	return resp, false, err
}

// staleIfError returns the stored response if it may replace an error, and closes the failed
// response, which may be nil.
func (t *Transaction) staleIfError(rules Rules, failed *http.Response) *http.Response {
	if t.stored == nil || t.fetch.url.invalidated.Load() || -t.stored.ttl(t.now()) >= t.stored.stalePeriod("stale-if-error", rules.StaleIfError) {
		return nil
	}
	if failed != nil {
		_ = failed.Body.Close()
	}
	t.result = Stale
	t.status += "; detail=stale-if-error"
	return t.stored.response(t.req.Method, t.req.Header, t.now())
}

// freshen updates the stored response with the headers of a 304 (RFC 9111 §4.3.4).
func (t *Transaction) freshen(ctx context.Context, rules Rules, notModified *http.Response, sent time.Time) *http.Response {
	h, update := t.stored.header.Clone(), newEntry(notModified, t.now()).header
	h.Del("Age")
	update.Del("Content-Encoding") // the stored body depends on it
	maps.Copy(h, update)
	merged := newResponse(t.stored.status, h, t.stored.body)
	defer merged.Body.Close()
	e := t.admit(ctx, rules, merged, sent)
	_, _ = io.Copy(io.Discard, merged.Body) // reading stores it, and cannot fail
	e.body, t.result = t.stored.body, Revalidated
	return e.response(t.req.Method, t.req.Header, t.now())
}

// admit stores resp if that is allowed. In either case it returns resp as an entry without a
// body.
func (t *Transaction) admit(ctx context.Context, rules Rules, resp *http.Response, sent time.Time) *entry {
	now := t.now()
	e := newEntry(resp, now)
	e.setFreshness(rules, sent, now)
	reason, keep := cmp.Or(unsuitable(resp), forbidden(resp, t.req.Authorized)), e.retention(rules, now)
	if reason == "" && keep > 0 {
		t.record(ctx, e, resp, keep)
		return e
	}
	if t.stored != nil && resp.StatusCode < 500 && resp.StatusCode != http.StatusTooManyRequests {
		_ = t.store.data.remove(ctx, t.key) // the storage reports its own failures
	}
	t.decline(cmp.Or(reason, "no-lifetime"))
	return e
}
