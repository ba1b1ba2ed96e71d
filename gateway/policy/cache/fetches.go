package cache

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxRefreshes limits the concurrent background revalidations.
	maxRefreshes = 64
	// refreshTimeout limits the duration of each one.
	refreshTimeout = time.Minute
)

// fetchTable tracks the responses that are being fetched, so that identical requests can
// wait for them, and so that one that predates an invalidation is not stored after it.
type fetchTable struct {
	mu   sync.Mutex
	urls map[string]*urlFetches
}

// urlFetches holds the fetches for a URL that began since it was last invalidated.
type urlFetches struct {
	key         string
	count       int
	leaders     map[string]*fetch // by the key of the response
	invalidated atomic.Bool
}

// fetch is a request to a backend whose response may be stored.
type fetch struct {
	table   *fetchTable
	url     *urlFetches
	key     string
	ended   bool
	done    chan struct{} // closed when other requests should stop waiting
	outcome outcome       // set before done is closed
}

// outcome tells the requests that waited for a fetch what to do if they still miss.
type outcome uint8

const (
	pending     outcome = iota
	waitAgain           // another variant was stored, or the client disconnected
	fetchAlone          // the backend failed
	stopWaiting         // the response cannot be shared, so later requests should not wait either
)

// begin registers a fetch, which the caller must end. If key is not empty and a fetch for it
// is in progress, begin returns that one and false instead.
func (t *fetchTable) begin(url, key string) (f *fetch, own bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.urls == nil {
		t.urls = map[string]*urlFetches{}
	}
	u := t.urls[url]
	if u == nil {
		u = &urlFetches{key: url, leaders: map[string]*fetch{}}
		t.urls[url] = u
	}
	if leader := u.leaders[key]; leader != nil {
		return leader, false
	}
	u.count++
	f = &fetch{table: t, url: u, key: key, done: make(chan struct{})}
	if key != "" {
		u.leaders[key] = f
	}
	return f, true
}

// wake releases the waiting requests. Only the first call has an effect.
func (f *fetch) wake(o outcome) {
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.outcome == pending {
		f.outcome = o
		delete(f.url.leaders, f.key)
		close(f.done)
	}
}

// end wakes the waiting requests and unregisters f. Only the first call has an effect.
func (f *fetch) end(o outcome) {
	f.wake(o)
	f.table.mu.Lock()
	defer f.table.mu.Unlock()
	if f.ended {
		return
	}
	f.ended = true
	if f.url.count--; f.url.count == 0 && !f.url.invalidated.Load() {
		delete(f.table.urls, f.url.key)
	}
}

func (t *fetchTable) invalidate(url string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if u := t.urls[url]; u != nil {
		u.invalidated.Store(true)
		delete(t.urls, url)
	}
}

func (t *fetchTable) invalidateMatching(pattern string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, u := range t.urls {
		if matches(pattern, key) {
			u.invalidated.Store(true)
			delete(t.urls, key)
		}
	}
}

// refreshGroup owns the goroutines of background revalidations.
type refreshGroup struct {
	mu      sync.Mutex
	cancels map[string]context.CancelFunc // by the key of the response
	stopped bool
	running sync.WaitGroup
}

// start runs refresh unless one is already running for key. It returns false if there are
// too many.
func (g *refreshGroup) start(key string, refresh func(context.Context)) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.cancels[key] != nil:
		return true
	case g.stopped || len(g.cancels) >= maxRefreshes:
		return false
	case g.cancels == nil:
		g.cancels = map[string]context.CancelFunc{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), refreshTimeout)
	g.cancels[key] = cancel
	g.running.Go(func() {
		defer cancel()
		refresh(ctx)
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.cancels, key)
	})
	return true
}

func (g *refreshGroup) stop() {
	g.mu.Lock()
	g.stopped = true
	for _, cancel := range g.cancels {
		cancel()
	}
	g.mu.Unlock()
	g.running.Wait()
}
