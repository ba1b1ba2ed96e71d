package resolver

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/miekg/dns"
	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/await"
	"meridian/internal/backoff"
	"meridian/internal/loglimit"
	"meridian/internal/lru"
	"meridian/internal/network/dnswire"
)

// maxLookups is the maximum number of names looked up concurrently.
const maxLookups = 256

// Resolver looks names up and caches them. All methods may be called from any
// number of goroutines.
type Resolver struct {
	opts        Options
	rules       rules
	client      Client
	servers     servers
	conf        *polledFile // resolv.conf; nil if Options.Servers is set
	host        *hostConfig // nil unless Options.LikeHost is set
	replies     *prometheus.CounterVec
	log         *slog.Logger
	changeLog   loglimit.Limiter
	lookupSlots chan struct{} // a slot for each lookup in progress
	run         func(func(context.Context))
	cancel      context.CancelFunc
	tasks       sync.WaitGroup

	mu      sync.RWMutex
	entries lru.Map[dnswire.Name, *entry]
	local   map[dnswire.Name]*Local
	started bool
	closed  bool
}

// New returns a Resolver that is ready for lookups. Call Start to refresh watched names in the
// background.
func New(opts Options) (*Resolver, error) {
	opts.setDefaults()
	if err := opts.validate(); err != nil {
		return nil, fmt.Errorf("resolver options: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &Resolver{
		opts:        opts,
		rules:       rules{opts.MinTTL, opts.MaxTTL, opts.StaleFor, opts.Interval},
		client:      Client{Timeout: opts.Timeout, Dial: opts.Dial},
		log:         opts.Logger,
		lookupSlots: make(chan struct{}, maxLookups),
		cancel:      cancel,
	}
	r.run = func(task func(context.Context)) { r.tasks.Go(func() { task(ctx) }) }
	r.servers.set(opts.Servers)
	if len(opts.Servers) == 0 {
		r.conf = &polledFile{path: opts.ResolvConf, limit: maxResolvConf}
		r.servers.set(parseResolvConf(""))
		r.pollServers()
	}
	if opts.LikeHost {
		r.host = &hostConfig{
			resolvConf: polledFile{path: opts.ResolvConf, limit: maxResolvConf},
			hostsFile:  polledFile{path: opts.HostsFile, limit: maxHostsFile},
		}
	}
	if err := r.registerMetrics(opts.Registerer); err != nil {
		cancel()
		return nil, fmt.Errorf("registering resolver metrics: %w", err)
	}
	return r, nil
}

// Start begins to keep watched names fresh.
func (r *Resolver) Start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.started || r.closed {
		return
	}
	r.started = true
	for _, e := range r.entries.All() {
		if len(e.subs) > 0 {
			r.startRefreshLoop(e)
		}
	}
}

// Shutdown cancels all lookups and waits for the resolver's goroutines to exit. It returns an error
// if ctx is done first.
func (r *Resolver) Shutdown(ctx context.Context) error {
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.cancel()
	if err := await.Done(ctx, await.Idle(&r.tasks)); err != nil {
		return fmt.Errorf("waiting for lookups to end: %w", err)
	}
	return nil
}

// Answer is the cached result for a name.
type Answer struct {
	Addrs   []netip.Addr // at most MaxAddrs, IPv4 first, each family sorted; must not be modified
	Omitted int          // further addresses, beyond MaxAddrs
	Expires time.Time    // earliest expiry of the two families
	Lasts   [2]Lifetime  // how long the addresses of each family are fresh, IPv4 first
	Stale   bool         // some addresses have expired, or a server has reported that they no longer exist
	Err     error        // an *Error that explains why addresses are missing or stale
}

// Lifetime describes how long the addresses of one family are valid. It is zero if there are none.
type Lifetime struct {
	TTL   time.Duration // lowest TTL received for the addresses and their aliases
	Until time.Time
}

// Same reports whether a and b have the same addresses, staleness and kind of error.
func (a Answer) Same(b Answer) bool {
	return a.Stale == b.Stale && a.Omitted == b.Omitted && slices.Equal(a.Addrs, b.Addrs) && KindOf(a.Err) == KindOf(b.Err)
}

// Lookup returns the addresses of a name. It returns immediately if the cached answer is fresh or
// belongs to a watched name. Otherwise it waits for a lookup or until ctx is done.
//
// It returns an *Error only if there are no addresses. If they are stale, Answer.Err gives the
// reason.
func (r *Resolver) Lookup(ctx context.Context, name dnswire.Name) (Answer, error) {
	e, answer, pending, err := r.cachedOrRefresh(name)
	if err != nil {
		return Answer{}, err
	}
	if pending != nil {
		_ = await.Done(ctx, pending)
		r.mu.RLock()
		answer, _ = e.answer(time.Now(), r.rules)
		r.mu.RUnlock()
	}
	if len(answer.Addrs) > 0 {
		return answer, nil
	}
	if answer.Err == nil {
		detail := "the resolver is shutting down"
		if err := ctx.Err(); err != nil {
			detail = err.Error()
		}
		answer.Err = &Error{Name: name, Kind: Canceled, Detail: detail}
	}
	return answer, answer.Err
}

// Cached returns the cached answer for a name without a lookup; ok is false if
// there is none.
func (r *Resolver) Cached(name dnswire.Name) (answer Answer, ok bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	e := r.entries.Peek(name)
	if e == nil {
		return Answer{}, false
	}
	if answer, ok = e.answer(time.Now(), r.rules); !ok {
		return Answer{}, false
	}
	return answer, len(answer.Addrs) > 0 || answer.Err != nil
}

// pollServers reloads the list of DNS servers if resolv.conf has changed.
func (r *Resolver) pollServers() {
	if r.conf == nil {
		return
	}
	text, changed, err := r.conf.poll(time.Now())
	if err != nil {
		r.log.Warn("resolver configuration unreadable, keeping servers", "error", err)
	}
	if changed {
		addrs := parseResolvConf(text)
		r.servers.set(addrs)
		r.log.Info("resolver configuration loaded", "servers", addrs)
	}
}

// refresh starts a background lookup for e, unless one is running. The returned channel is closed
// when the lookup completes. After Shutdown, no lookup starts and the channel may be nil. r.mu must
// be held.
func (r *Resolver) refresh(e *entry) <-chan struct{} {
	if e.pending != nil || r.closed {
		return e.pending
	}
	pending := make(chan struct{})
	e.pending = pending
	due, shifts := e.dueFamilies(time.Now()), [2]int{e.families[0].shift(), e.families[1].shift()}
	last, local := e.foundAs, r.local[e.name]
	aborted, abort := context.WithCancel(context.Background())
	e.abort = abort
	r.run(func(ctx context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(aborted, cancel)()
		var found resolution
		if local != nil {
			found = r.resolveLocal(ctx, e.name, local, due, shifts)
		} else {
			found = r.resolve(ctx, e.name, last, due, shifts)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if aborted.Err() == nil {
			r.store(e, &found)
		}
		e.pending, e.abort = nil, nil
		close(pending)
		if len(e.subs) == 0 && e.denied() {
			r.confirm(e)
		}
	})
	return pending
}

// store caches the result of a lookup. r.mu must be held.
func (r *Resolver) store(e *entry, found *resolution) {
	e.foundAs = cmp.Or(found.foundAs, e.foundAs)
	if found.fromHosts {
		e.history = answerHistory{} // no DNS server was queried, so do not use this name to judge the servers
	} else {
		r.checkDenial(e, found.asked, &found.results, time.Now())
	}
	jitter := rand.Float64()
	for i, got := range found.results {
		if found.asked[i] && (got.err == nil || got.err.Kind != Canceled) {
			e.families[i].apply(time.Now(), got, jitter, r.rules)
		}
	}
}

// confirm schedules another lookup to verify a negative answer. Without this, a deleted name that
// is unwatched and rarely used would keep its cached addresses. r.mu must be held.
func (r *Resolver) confirm(e *entry) {
	wait := time.Until(e.due())
	r.run(func(ctx context.Context) {
		if !backoff.Sleep(ctx.Done(), wait) {
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(e.subs) == 0 && r.entries.Peek(e.name) == e && e.denied() {
			r.refresh(e)
		}
	})
}

// lookupFamilies queries A and AAAA concurrently, within the time given by budget.
func (r *Resolver) lookupFamilies(ctx context.Context, name dnswire.Name, due [2]bool, shifts [2]int) (results [2]result) {
	select {
	case r.lookupSlots <- struct{}{}:
		defer func() { <-r.lookupSlots }()
	case <-ctx.Done():
		canceled := result{err: &Error{Name: name, Kind: Canceled}}
		return [2]result{canceled, canceled}
	}
	r.pollServers()
	ctx, cancel := context.WithTimeout(ctx, r.budget())
	defer cancel()
	var both sync.WaitGroup
	for i, rrtype := range [2]uint16{dns.TypeA, dns.TypeAAAA} {
		if due[i] {
			both.Go(func() { results[i] = r.lookup(ctx, name, rrtype, shifts[i]) })
		}
	}
	both.Wait()
	return results
}
