package backend

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"meridian/internal/await"
)

// Backends owns the state that survives a plan change: circuit breakers, addresses,
// connections, round-robin positions, overrides and counters.
type Backends struct {
	options     Options
	metrics     *collector
	cancel      context.CancelFunc
	running     sync.WaitGroup
	renewSignal chan struct{} // signals that the addresses of some hosts may have changed
	current     atomic.Pointer[Set]
	pins        pinTable
	frozen      atomic.Bool

	mu         sync.Mutex
	shared     sharedState
	overrides  map[string]Override // by lower-case backend name
	generation uint64              // incremented whenever overrides or shared changes
	adhoc      adhocOrigins

	locations Locations
	activity  map[activityKey]*activitySample
}

// sharedState holds the mutable objects that successive Sets share. Each map key
// describes the configuration that the object depends on, so a new plan reuses an
// object exactly when that configuration is unchanged.
type sharedState struct {
	circuits  map[string]*circuit
	origins   map[string]*origin
	cursors   map[string]*cursor
	budgets   map[string]*retryBudget
	counts    map[string]*counters
	probes    map[string]*probeState
	locations map[string]*location // by region

	comparisons map[string]*comparison
	stats       map[string]*memberStats
}

func newSharedState(backends int) sharedState {
	return sharedState{
		make(map[string]*circuit, backends),
		make(map[string]*origin, backends),
		map[string]*cursor{},
		make(map[string]*retryBudget, backends),
		make(map[string]*counters, backends),
		make(map[string]*probeState, backends),
		map[string]*location{},
		map[string]*comparison{},
		map[string]*memberStats{},
	}
}

// New returns a Backends with an empty Set. It maintains addresses and circuit breakers
// in the background until Shutdown is called.
func New(o Options) (*Backends, error) {
	if o.Logger == nil {
		return nil, errors.New("backend: Options.Logger is required")
	}
	b := &Backends{
		options: o.orDefaults(), shared: newSharedState(0), renewSignal: make(chan struct{}, 1),
		activity: map[activityKey]*activitySample{}, pins: newPinTable(),
	}
	n := &counters{}
	b.adhoc = adhocOrigins{counts: n, circuit: newCircuit("", nil, n, nil, nil)}
	b.adhoc.byKey, _ = simplelru.NewLRU[string, *origin](maxAdhocOrigins, nil) // fails only if the size is not positive
	b.current.Store(&Set{owner: b})
	b.metrics = newCollector(b)
	if o.Registerer != nil {
		if err := o.Registerer.Register(b.metrics); err != nil {
			return nil, fmt.Errorf("registering backend metrics: %w", err)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.running.Go(func() { b.sweep(ctx) })
	return b, nil
}

// Build creates the Set for c and makes it the live Set, so call it after every other
// step of applying a plan that can fail. If Build returns an error, nothing has
// changed. The values that the backends of c point to must not be modified afterwards.
//
// Unchanged backends and pools keep all their state. A backend whose breaker rule
// changed gets a new circuit breaker, and one whose host changed gets new addresses.
// Earlier Sets remain usable until their requests have finished.
func (b *Backends) Build(c Config) (*Set, error) {
	near := map[string]int{}
	for i := range c.Backends {
		near[c.Backends[i].Region] = 0
	}
	for region := range near {
		near[region] = b.options.Near(region)
	}
	if live := b.Live(); live.isBuiltFrom(c, near) {
		return live, nil
	}
	if err := c.Validate(b.options.Names != nil); err != nil {
		return nil, err
	}
	b.mu.Lock()
	before, next := b.shared, newSharedState(len(c.Backends))
	s, err := b.buildSet(c.clone(), near, before, next)
	if err != nil {
		b.mu.Unlock()
		return nil, err
	}
	b.sampleActivity(time.Now())
	b.shared = next
	b.trackActivity(s)
	b.current.Store(s)
	b.generation++
	b.mu.Unlock()
	b.applyOverrides()
	now := time.Now()
	for _, e := range s.endpoints {
		if e.origin.service.Name != "" {
			e.origin.followPods(now)
		} else if e.origin.lookupName == "" {
			e.origin.resolve(context.Background(), now)
		}
	}
	for key, o := range before.origins {
		if next.origins[key] != o {
			o.retire()
		}
	}
	return s, nil
}

// Live returns the most recently built Set, or an empty Set before the first Build.
func (b *Backends) Live() *Set { return b.current.Load() }

// SetOverrides replaces all operator overrides. The map is keyed by backend name, and backends
// that are not in it have no override.
func (b *Backends) SetOverrides(overrides map[string]Override) {
	lower := make(map[string]Override, len(overrides))
	for name, o := range overrides {
		lower[strings.ToLower(name)] = o
	}
	b.mu.Lock()
	b.overrides = lower
	b.generation++
	b.mu.Unlock()
	b.applyOverrides()
}

// applyOverrides passes the current overrides to the circuits. If the overrides or
// circuits change while it runs, it starts again, so the newest state wins even when
// calls overlap.
func (b *Backends) applyOverrides() {
	for {
		b.mu.Lock()
		overrides, circuits, version := b.overrides, b.shared.circuits, b.generation
		b.mu.Unlock()
		now := time.Now()
		for _, c := range circuits {
			c.setOverride(overrides[strings.ToLower(c.name)], now)
		}
		b.mu.Lock()
		done := version == b.generation
		b.mu.Unlock()
		if done {
			return
		}
	}
}

// origins returns all origins that are in use, including ad hoc ones.
func (b *Backends) origins() []*origin {
	b.mu.Lock()
	defer b.mu.Unlock()
	planned := slices.AppendSeq(make([]*origin, 0, len(b.shared.origins)), maps.Values(b.shared.origins))
	return append(planned, b.adhoc.byKey.Values()...)
}

// Shutdown closes idle connections and waits for running lookups. In-flight requests
// may continue, and their connections are closed when they finish.
func (b *Backends) Shutdown(ctx context.Context) error {
	b.cancel()
	done := await.Idle(&b.running)
	for _, o := range b.origins() {
		o.retire()
	}
	b.pins.expire(time.Now())
	if b.options.Registerer != nil {
		b.options.Registerer.Unregister(b.metrics)
	}
	if err := await.Done(ctx, done); err != nil {
		return fmt.Errorf("waiting for backend lookups to finish: %w", err)
	}
	return nil
}
