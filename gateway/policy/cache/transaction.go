package cache

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"meridian/gateway/record"
)

// Result says how the cache handled a request. It appears in metrics and the access log.
type Result string

// The results.
const (
	Hit         Result = "hit"
	Miss        Result = "miss"
	Coalesced   Result = "coalesced"   // the response was fetched by a concurrent request
	Revalidated Result = "revalidated" // the backend confirmed the stored response
	Stale       Result = "stale"       // an expired response was served
	Bypass      Result = "bypass"      // the request cannot use the cache
)

// Request describes a request to the cache.
type Request struct {
	API     string
	Method  string
	URL     *url.URL    // as the client sent it, with the host
	Header  http.Header // as the backend would receive it; must not change until RoundTrip or Lookup has returned
	HasBody bool
	// Partition lists everything else that the response depends on, including the user's
	// credentials. Requests share responses only if their partitions are equal.
	Partition []string
	// Authorized is set if the client sent an Authorization header.
	Authorized bool
}

// Transaction is one request's use of a Store.
type Transaction struct {
	store     *Store
	cache     *Cache
	req       Request
	url       string // see urlKey
	partition string

	key      string // of the response, as of the last lookup
	stored   *entry // the result of the last lookup; may be nil
	fetch    *fetch
	recorder *recorder

	result Result
	status string // parameters of the Cache-Status header
}

// Begin starts a transaction. The caller must close it after the response has been sent.
func (s *Store) Begin(r Request) *Transaction {
	return &Transaction{store: s, cache: s.cache, req: r, url: urlKey(r.API, r.URL), partition: digest(r.Partition...)}
}

// Close releases the transaction's memory and any requests that are waiting for it.
func (t *Transaction) Close() {
	if t.recorder != nil {
		t.recorder.finish(false)
	}
	if t.fetch != nil {
		t.fetch.end(waitAgain)
	}
	t.releaseStored()
}

func (t *Transaction) releaseStored() {
	if t.stored != nil {
		t.cache.inUse.release(t.stored.body)
		t.stored = nil
	}
}

// Status returns this cache's member of the Cache-Status header (RFC 9211).
// Examples are "Meridian; hit; ttl=27", "Meridian; fwd=miss; collapsed" for a coalesced request, and
// "Meridian; fwd=stale; fwd-status=304" after a revalidation. A stale hit has a negative ttl.
// A response that replaces an error has "fwd=stale; detail=stale-if-error", and a request whose method
// bypasses the cache has "fwd=method".
func (t *Transaction) Status() string { return "Meridian; " + t.status }

// keepHeader copies the request's headers. After a miss they select the key of the response, which is
// stored only when policies may have changed them.
func (t *Transaction) keepHeader() { t.req.Header = t.req.Header.Clone() }

// report adds the result to the metrics and the access log.
func (t *Transaction) report(ctx context.Context) {
	t.cache.metrics.requests.WithLabelValues(t.req.API, string(t.result)).Inc()
	record.Of(ctx).Cache = string(t.result)
}

func (t *Transaction) now() time.Time { return t.cache.opts.Now() }

// bypassStatus returns why the request cannot use the cache, or "".
// NTLM and Negotiate bypass it, because later requests on a logged-in connection carry no credentials.
func (t *Transaction) bypassStatus(ctx context.Context) string {
	switch h := t.req.Header; {
	case t.req.Method != http.MethodGet && t.req.Method != http.MethodHead:
		return "fwd=method"
	case record.Of(ctx).Pinned || record.HasConnectionAuth(h):
		return "fwd=bypass; detail=authorization"
	case h["Upgrade"] != nil || isStream(h.Get("Accept")):
		return "fwd=bypass; detail=stream"
	case t.req.HasBody || h["If-Match"] != nil || h["If-Unmodified-Since"] != nil:
		return "fwd=bypass"
	}
	return ""
}

// responseKey returns the key of the response to this request (RFC 9111 §4.1).
func (t *Transaction) responseKey(i index) string {
	parts := append(make([]string, 0, 8), i.epoch, t.partition)
	for _, name := range i.vary {
		lines := t.req.Header[name]
		value := strings.Join(lines, ", ")
		switch name {
		case unknownHeaders:
			value = digestOfUnknown(t.req.Header)
		case "Accept-Encoding", "Accept-Language":
			value = strings.ToLower(strings.Join(listMembers(lines), ","))
		}
		parts = append(parts, name, strconv.FormatBool(lines != nil), value)
	}
	return t.url + digest(parts...)
}

// load looks up the stored response, and sets the status that applies if it is not served.
func (t *Transaction) load(ctx context.Context) {
	t.releaseStored()
	i := decodeIndex(t.store.data.get(ctx, t.url+indexSuffix))
	t.key, t.result, t.status = t.responseKey(i), Miss, "fwd=miss"
	if i.epoch == "" {
		return
	}
	e := decodeEntry(t.store.data.get(ctx, t.key))
	if e == nil || !t.cache.inUse.acquire(e.body) {
		return
	}
	t.stored, t.status = e, "fwd=stale"
	if e.ttl(t.now()) > 0 {
		t.status = "fwd=request"
	}
}

// hit returns the stored response for a request with the given headers.
func (t *Transaction) hit(request http.Header) *http.Response {
	now := t.now()
	ttl := t.stored.ttl(now)
	if t.result = Hit; ttl <= 0 {
		t.result, ttl = Stale, ttl-time.Second // round down
	}
	t.status = "hit; ttl=" + strconv.FormatInt(int64(ttl/time.Second), 10)
	return t.stored.response(t.req.Method, request, now)
}

// decline ends the fetch without storing the response.
// The reason appears as detail in Cache-Status: no-lifetime, no-store, private, authorization, set-cookie,
// vary, status, stream or too-large.
func (t *Transaction) decline(reason string) {
	t.status += "; detail=" + reason
	t.fetch.end(stopWaiting)
}

// record stores e with the body of resp, as soon as that has been read.
func (t *Transaction) record(ctx context.Context, e *entry, resp *http.Response, keep time.Duration) {
	head := e.encodeHead()
	switch {
	case record.Of(ctx).Pinned: // this request has logged in
		t.decline("authorization")
		return
	case len(head) > maxHeader:
		t.decline("too-large")
		return
	case e.ttl(t.now()) <= 0:
		t.fetch.wake(stopWaiting)
	}
	vary := varyNames(e.header)
	if e.statesNoLifetime { // its backend may not expect a cache, and then omits Vary too
		vary = append(vary, unknownHeaders)
	}
	slow := time.AfterFunc(maxBodyWait, func() { t.fetch.wake(stopWaiting) })
	t.recorder = &recorder{ReadCloser: resp.Body, resp: resp, length: resp.ContentLength, budget: t.cache.opts.Memory, data: head}
	t.recorder.done = func(data []byte) {
		slow.Stop()
		if data != nil && t.put(ctx, vary, data, keep) {
			t.fetch.end(waitAgain)
		} else {
			t.fetch.end(fetchAlone)
		}
	}
	if resp.Body == nil || resp.Body == http.NoBody || resp.ContentLength == 0 {
		t.recorder.finish(true)
		return
	}
	resp.Body = t.recorder
}

// put stores an encoded response, unless its URL was invalidated since the fetch began.
func (t *Transaction) put(ctx context.Context, vary []string, data []byte, keep time.Duration) bool {
	if t.fetch.url.invalidated.Load() {
		return false
	}
	i, ok := t.updateIndex(ctx, vary, keep)
	if !ok { // another request may have created or removed it at the same time
		i, ok = t.updateIndex(ctx, vary, keep)
	}
	// From here on, an invalidation removes the index, which makes the response unreachable.
	return ok && !t.fetch.url.invalidated.Load() && t.store.data.set(ctx, t.responseKey(i), data, keep, always)
}

// updateIndex makes sure that the URL has an index that lasts for at least keep.
func (t *Transaction) updateIndex(ctx context.Context, vary []string, keep time.Duration) (index, bool) {
	data, now, when := t.store.data.get(ctx, t.url+indexSuffix), t.now(), ifPresent
	if data == nil {
		when = ifAbsent
	}
	i := decodeIndex(data)
	// Keep the earlier names, because some backends list a header only in some responses.
	vary = slices.Compact(slices.Sorted(slices.Values(slices.Concat(vary, i.vary))))
	if i.expires.Sub(now) >= keep && slices.Equal(i.vary, vary) {
		return i, true
	}
	keep = max(keep+time.Minute, i.expires.Sub(now)) // the margin saves a write for most responses
	i = index{epoch: cmp.Or(i.epoch, rand.Text()), expires: now.Add(keep), vary: vary}
	data = i.encode()
	return i, len(data) <= maxHeader && t.store.data.set(ctx, t.url+indexSuffix, data, keep, when)
}
