package identity

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/await"
	"meridian/internal/loglimit"
	"meridian/internal/lru"
)

const (
	maxCached     = 256
	maxResource   = 2048             // bytes
	retryInterval = 2 * time.Second  // after a failed fetch
	expiryMargin  = 30 * time.Second // for the way to the backend, and for its clock
	problemPeriod = 5 * time.Minute  // how long Failures reports a failure that is not retried
)

// Sources are the identities of a node. The first one is the default.
type Sources []Source

// Find returns the source for a client ID, if it allows the resource. An empty resource is
// not checked.
func (all Sources) Find(clientID, resource string) (*Source, error) {
	i := slices.IndexFunc(all, func(s Source) bool { return clientID == "" || strings.EqualFold(s.ClientID, clientID) })
	same := func(allowed string) bool { return strings.EqualFold(bareResource(allowed), bareResource(resource)) }
	switch {
	case i < 0 && clientID == "":
		return nil, errors.New("gateway.identities in the node file is empty")
	case i < 0:
		return nil, fmt.Errorf("gateway.identities in the node file has no entry with the clientId %.100q", clientID)
	case len(resource) > maxResource:
		return nil, fmt.Errorf("the resource is longer than %d bytes", maxResource)
	case resource != "" && len(all[i].Resources) > 0 && !slices.ContainsFunc(all[i].Resources, same):
		return nil, fmt.Errorf("gateway.identities[%d].resources in the node file does not list %q", i, resource)
	}
	return &all[i], nil
}

func bareResource(resource string) string {
	return strings.TrimSuffix(strings.TrimSuffix(resource, "/.default"), "/")
}

// Options configures Tokens.
type Options struct {
	Sources    Sources
	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil
}

// Tokens is a cache of access tokens. It is safe for concurrent use.
type Tokens struct {
	opts     Options
	fetch    func(*Source, context.Context, string) (string, time.Duration, error)
	results  *prometheus.CounterVec
	logLimit loglimit.Limiter
	fetches  sync.WaitGroup

	mu      sync.Mutex // also guards the fields of the entries
	entries lru.Map[cacheKey, *entry]
	closed  bool
}

type cacheKey struct {
	source   *Source
	resource string
}

type entry struct {
	token     string
	expires   time.Time
	nextFetch time.Time
	err       error              // of the last fetch
	pending   chan struct{}      // closed when the running fetch ends; nil if there is none
	cancel    context.CancelFunc // of the last fetch
}

// New returns an empty cache.
func New(o Options) (*Tokens, error) {
	t := &Tokens{opts: o, fetch: (*Source).fetch}
	t.results = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "meridian_identity_token_requests_total", Help: "Requests for access tokens, by identity and result: ok or failed.",
	}, []string{"identity", "result"})
	if o.Registerer == nil {
		return t, nil
	}
	return t, o.Registerer.Register(t.results)
}

// Check returns an error if no source may issue such a token.
func (t *Tokens) Check(clientID, resource string) error {
	_, err := t.opts.Sources.Find(clientID, resource)
	return err
}

// Token returns a token for a resource. It waits only if no valid token is cached.
// The first call after half of a token's lifetime refreshes it in the background.
// Concurrent calls for the same token share one fetch.
func (t *Tokens) Token(ctx context.Context, clientID, resource string) (string, error) {
	source, err := t.opts.Sources.Find(clientID, resource)
	if err != nil {
		t.logFailure(clientID, err)
		return "", err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	e, err := t.lookup(cacheKey{source, resource}, now)
	if err != nil {
		return "", err
	}
	if now.Before(e.expires) {
		return e.token, nil
	}
	if pending := e.pending; pending != nil {
		t.mu.Unlock()
		_ = await.Done(ctx, pending)
		t.mu.Lock()
	}
	if err := errors.Join(ctx.Err(), e.err); err != nil {
		return "", err
	}
	return e.token, nil
}

// lookup returns the entry for a key, and starts a fetch if one is due. The fetch does not
// end with the request that started it. The caller holds t.mu.
func (t *Tokens) lookup(key cacheKey, now time.Time) (*entry, error) {
	if t.closed {
		return nil, errors.New("the gateway is shutting down")
	}
	e := t.entries.Get(key)
	if e == nil {
		if t.entries.Len() >= maxCached && !t.evict() {
			return nil, fmt.Errorf("%d token requests are already in flight", maxCached)
		}
		e = &entry{}
		t.entries.Put(cacheKey{key.source, strings.Clone(key.resource)}, e)
	}
	if e.pending == nil && !now.Before(e.nextFetch) {
		ctx, cancel := context.WithCancel(context.Background())
		e.pending, e.cancel = make(chan struct{}), cancel
		t.fetches.Go(func() {
			defer cancel()
			t.refresh(ctx, key, e)
		})
	}
	return e, nil
}

// evict removes an idle entry, preferably one without a token, and reports whether there was one.
func (t *Tokens) evict() bool {
	return t.entries.Evict(func(e *entry) bool { return e.pending == nil && e.token == "" }) != nil ||
		t.entries.Evict(func(e *entry) bool { return e.pending == nil }) != nil
}

func (t *Tokens) refresh(ctx context.Context, key cacheKey, e *entry) {
	began := time.Now().Round(0) // wall time, because tokens also expire while a machine is suspended
	token, lifetime, err := t.fetch(key.source, ctx, key.resource)
	result := "ok"
	if err != nil {
		result = "failed"
		t.logFailure(key.source.Name(), err)
	}
	t.results.WithLabelValues(key.source.Name(), result).Inc()
	t.mu.Lock()
	defer t.mu.Unlock()
	e.err, e.nextFetch = err, time.Now().Add(retryInterval)
	if err == nil {
		e.token, e.nextFetch, e.expires = token, began.Add(lifetime/2), began.Add(lifetime-min(expiryMargin, lifetime/10))
	}
	close(e.pending)
	e.pending = nil
}

func (t *Tokens) logFailure(name string, err error) {
	if skipped, ok := t.logLimit.Allow(5, time.Minute); ok {
		t.opts.Logger.Warn("access token not obtained", "identity", fmt.Sprintf("%.100s", name), "error", err, "lines_skipped", skipped)
	}
}

// Failures returns the identities for which a recent fetch has failed and no later one has
// succeeded, with the latest error.
func (t *Tokens) Failures() map[string]error {
	t.mu.Lock()
	defer t.mu.Unlock()
	out, latest := map[string]error{}, map[*Source]time.Time{}
	for key, e := range t.entries.All() {
		if e.err != nil && time.Since(e.nextFetch) < problemPeriod && e.nextFetch.After(latest[key.source]) {
			out[key.source.Name()], latest[key.source] = e.err, e.nextFetch
		}
	}
	return out
}

// Shutdown cancels the running fetches and waits for them.
func (t *Tokens) Shutdown(context.Context) error {
	t.mu.Lock()
	t.closed = true
	for _, e := range t.entries.All() {
		e.cancel()
	}
	t.mu.Unlock()
	t.fetches.Wait()
	return nil
}
