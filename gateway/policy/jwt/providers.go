package jwt

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"meridian/internal/await"
)

const (
	// Keys older than refreshAge are fetched again in the background. If they are older than
	// staleAge, because there were no requests, a request waits for the result.
	refreshAge = 5 * time.Minute
	staleAge   = 10 * time.Minute

	// A provider gets at most fetchBurst fetches in a row, and then one per fetchInterval.
	// This also limits the fetches for tokens with an unknown key, which Azure makes at most every 5 minutes.
	fetchBurst    = 3
	fetchInterval = 10 * time.Second
	fetchTimeout  = 5 * time.Second

	// copyWait is how long a request waits for the provider to confirm keys from the Store.
	copyWait = time.Second

	maxProviders = 2048 // planned providers may exceed it
)

// provider is the state of one URL. Verifier.mu guards it.
type provider struct {
	set       *keySet // from the last successful fetch or the Store; may be nil
	err       error   // of the last fetch
	attempted time.Time
	refilled  time.Time     // when the whole burst is available again
	done      chan struct{} // closed when the running fetch ends; nil if none is running
	cancel    context.CancelFunc

	reconciling sync.Mutex // orders the uses of the Store; taken before Verifier.mu
	planned     bool
	saveErr     error
	offered     string   // a newer document in the Store, which the next fetch has to confirm
	disproved   []string // documents that the provider does not serve to this gateway

	seen map[Conflict]tokenIssuers // see noteIssuer
}

// heldKeys returns the last keys of a provider, or nil, and whether its last fetch failed.
func (v *Verifier) heldKeys(url string) (set *keySet, failing bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if p := v.providers.Peek(url); p != nil {
		return p.set, p.err != nil
	}
	return nil, false
}

// currentKeys returns the last keys of a provider, or nil, and refreshes them if they are old.
func (v *Verifier) currentKeys(ctx context.Context, s Sender, url string, now time.Time) *keySet {
	set, failing := v.heldKeys(url)
	if set == nil {
		v.reconcile(url)
		set, failing = v.heldKeys(url)
	}
	switch {
	case set == nil:
	case set.copied && !failing:
		ctx, cancel := context.WithTimeout(ctx, copyWait)
		defer cancel()
		return v.newerKeys(ctx, s, url, set, now)
	case now.Sub(set.fetched) < refreshAge:
	case failing || now.Sub(set.fetched) < staleAge:
		v.startFetch(s, url, set, now)
	default:
		return v.newerKeys(ctx, s, url, set, now)
	}
	return set
}

// newerKeys waits for a fetch if the rate limit allows one, and returns the last keys.
func (v *Verifier) newerKeys(ctx context.Context, s Sender, url string, old *keySet, now time.Time) *keySet {
	if done := v.startFetch(s, url, old, now); done != nil {
		_ = await.Done(ctx, done)
	}
	set, _ := v.heldKeys(url)
	return set
}

// startFetch starts or joins a fetch, and returns a channel that is closed at its end. It
// returns nil if no fetch is allowed, or if old has already been replaced.
func (v *Verifier) startFetch(s Sender, url string, old *keySet, now time.Time) <-chan struct{} {
	if s == nil {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	p := v.provider(url)
	if p == nil || v.closed || p.set != old {
		return nil
	}
	if p.done != nil || p.refilled.Sub(now) > (fetchBurst-1)*fetchInterval {
		return p.done
	}
	if p.refilled.Before(now) {
		p.refilled = now
	}
	// Other requests may join the fetch, so it must not end with the one that started it.
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	done := make(chan struct{})
	p.attempted, p.refilled, p.done, p.cancel = now, p.refilled.Add(fetchInterval), done, cancel
	offered := p.offered
	v.fetches.Go(func() {
		defer close(done)
		defer cancel()
		v.fetch(ctx, s, url, p, offered)
		v.reconcile(url)
	})
	return done
}

func (v *Verifier) fetch(ctx context.Context, s Sender, url string, p *provider, offered string) {
	set, err := discover(ctx, s, url)
	v.mu.Lock()
	if err == nil {
		p.accept(set, offered)
	}
	wasFailing := p.err != nil
	p.err, p.done = err, nil
	v.mu.Unlock()
	if err != nil {
		v.fetchResults.WithLabelValues("error").Inc()
		if skipped, ok := v.failureLog.Allow(5, time.Minute); ok {
			v.log.Warn("token signing keys not fetched", "url", WithoutQuery(url), "error", err, "lines_skipped", skipped)
		}
		return
	}
	v.fetchResults.WithLabelValues("ok").Inc()
	if wasFailing {
		v.log.Info("token signing keys fetched again", "url", WithoutQuery(url), "keys", len(set.keys))
	}
}

// lacksKeys reports whether the keys of one of the providers are unknown. That excludes a
// provider that a request has named and that does not exist, such as an unknown tenant.
// Such a provider responds with 400 or 404, and the token is then rejected as invalid.
func (v *Verifier) lacksKeys(urls []string, sets []*keySet) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for i, url := range urls {
		if p := v.providers.Peek(url); sets[i] == nil && (p == nil || !p.nonexistent()) {
			return true
		}
	}
	return false
}

func (p *provider) nonexistent() bool {
	return !p.planned && (errors.Is(p.err, statusError(http.StatusBadRequest)) || errors.Is(p.err, statusError(http.StatusNotFound)))
}

// provider returns the state of a URL, and creates it if there is room. The caller holds mu.
func (v *Verifier) provider(url string) *provider {
	p := v.providers.Get(url)
	if p == nil && (v.providers.Len() < maxProviders || v.evict()) {
		p = &provider{}
		v.providers.Put(strings.Clone(url), p)
	}
	return p
}

// evict removes a provider without keys, or else the one that has been idle for longest.
func (v *Verifier) evict() bool {
	idle := func(p *provider) bool { return p.done == nil && !p.planned }
	return v.providers.Evict(func(p *provider) bool { return idle(p) && p.set == nil }) != nil || v.providers.Evict(idle) != nil
}

// Outage describes a provider whose keys could not be fetched or saved.
type Outage struct {
	URL     string // without the query
	Err     error
	HasKeys bool // earlier keys are still in use
	Unsaved bool // the keys were fetched, but are not in the Store
	Planned bool // the URL is in the plan, and was not computed from a request
}

// Outages returns the providers with a recent failure. The planned ones come first.
func (v *Verifier) Outages(now time.Time) []Outage {
	v.mu.RLock()
	defer v.mu.RUnlock()
	var planned, others []Outage
	for _, url := range slices.Sorted(maps.Keys(maps.Collect(v.providers.All()))) {
		p := v.providers.Peek(url)
		switch o := (Outage{URL: WithoutQuery(url), Err: cmp.Or(p.err, p.saveErr), HasKeys: p.set != nil, Unsaved: p.err == nil}); {
		case o.Err == nil:
		case p.planned:
			o.Planned = true
			planned = append(planned, o)
		case now.Sub(p.attempted) < refreshAge:
			others = append(others, o)
		}
	}
	return append(planned, others...)
}

// WithoutQuery removes the part of a URL that may contain credentials.
func WithoutQuery(url string) string {
	base, _, _ := strings.Cut(url, "?")
	return base
}
