package backend

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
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

func newSharedState() sharedState {
	return sharedState{
		map[string]*circuit{},
		map[string]*origin{},
		map[string]*cursor{},
		map[string]*retryBudget{},
		map[string]*counters{},
		map[string]*probeState{},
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
	b := &Backends{options: o.orDefaults(), shared: newSharedState(), renewSignal: make(chan struct{}, 1), activity: map[activityKey]*activitySample{}}
	n := &counters{}
	b.adhoc = adhocOrigins{counts: n, circuit: newCircuit("", nil, n, nil)}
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
// changed.
//
// Unchanged backends and pools keep all their state. A backend whose breaker rule
// changed gets a new circuit breaker, and one whose host changed gets new addresses.
// Earlier Sets remain usable until their requests have finished.
func (b *Backends) Build(c Config) (*Set, error) {
	if err := c.Validate(b.options.Names != nil); err != nil {
		return nil, err
	}
	near := map[string]int{}
	for _, cfg := range c.Backends {
		near[cfg.Region] = b.options.Near(cfg.Region)
	}
	b.mu.Lock()
	before, next := b.shared, newSharedState()
	s, err := b.buildSet(c, near, before, next)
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
			if o, ok := overrides[strings.ToLower(c.name)]; ok {
				c.setOverride(&o, now)
			} else {
				c.setOverride(nil, now)
			}
		}
		b.mu.Lock()
		done := version == b.generation
		b.mu.Unlock()
		if done {
			return
		}
	}
}

// circuitsAndOrigins returns all circuits and origins that are in use, including ad hoc
// origins.
func (b *Backends) circuitsAndOrigins() (circuits []*circuit, origins []*origin) {
	b.mu.Lock()
	defer b.mu.Unlock()
	circuits = slices.Collect(maps.Values(b.shared.circuits))
	origins = slices.Collect(maps.Values(b.shared.origins))
	for _, o := range b.adhoc.byKey.All() {
		origins = append(origins, o)
	}
	return circuits, origins
}

// Shutdown closes idle connections and waits for running lookups. In-flight requests
// may continue, and their connections are closed when they finish.
func (b *Backends) Shutdown(ctx context.Context) error {
	b.cancel()
	done := make(chan struct{})
	go func() {
		b.running.Wait()
		close(done)
	}()
	_, origins := b.circuitsAndOrigins()
	for _, o := range origins {
		o.retire()
	}
	b.pins.expire(time.Now())
	if b.options.Registerer != nil {
		b.options.Registerer.Unregister(b.metrics)
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for backend lookups to finish: %w", ctx.Err())
	}
}

// buildSet builds the Set for c. It reuses matching objects from before and adds every
// object it uses to next. near holds the proximity rank of each region. The caller
// holds mu.
func (b *Backends) buildSet(c Config, near map[string]int, before, next sharedState) (*Set, error) {
	s := &Set{owner: b, targets: map[string]*Target{}}
	endpoints, roots := map[string]*endpoint{}, rootPools{}
	for _, cfg := range c.Backends {
		e, err := b.newEndpoint(cfg, roots, before, next)
		if err != nil {
			return nil, fmt.Errorf("backend %q: %w", cfg.Name, err)
		}
		key := strings.ToLower(cfg.Name)
		endpoints[key] = e
		s.endpoints = append(s.endpoints, e)
		s.targets[key] = &Target{name: cfg.Name, kind: e.origin.config.kind, single: e, budget: budgetFor(key, c.RetryBudget, before, next), counts: e.counts}
	}
	for _, cfg := range c.Pools {
		key := strings.ToLower(cfg.Name)
		p := b.newPool(cfg, endpoints, near, before, next)
		s.addComparisons(&cfg, p, before, next)
		s.targets[key] = &Target{name: cfg.Name, kind: p.members[0].origin.config.kind, pool: p, budget: budgetFor(key, c.RetryBudget, before, next), counts: reuseOrCreate(key, before.counts, next.counts, func() *counters { return &counters{} })}
	}
	slices.SortFunc(s.endpoints, func(a, b *endpoint) int { return cmp.Compare(a.name, b.name) })
	return s, nil
}

func (b *Backends) newEndpoint(cfg Backend, roots rootPools, before, next sharedState) (*endpoint, error) {
	name := strings.ToLower(cfg.Name)
	dial, err := newDialConfig(cfg, roots)
	if err != nil {
		return nil, err
	}
	identity := originKey(cfg, dial)
	n := reuseOrCreate(name, before.counts, next.counts, func() *counters { return &counters{} })
	rule, _ := json.Marshal(cfg.Breaker) // a Rule has only numbers and strings, so this cannot fail
	e := &endpoint{
		owner: b, pins: &b.pins, closeAfter: cfg.CloseAfter,
		name: cfg.Name, region: cfg.Region, version: cfg.HTTPVersion, authHeader: cfg.Credentials.Header, authQuery: cfg.Credentials.Query, counts: n,
		probes:   reuseOrCreate(name, before.probes, next.probes, func() *probeState { return &probeState{} }),
		location: reuseOrCreate(cfg.Region, before.locations, next.locations, func() *location { return &location{} }),
		origin:   reuseOrCreate(identity, before.origins, next.origins, func() *origin { return b.newOrigin(dial, cfg, n) }),
		circuit: reuseOrCreate(fmt.Sprintf("%q %q %s", name, cfg.URL.Redacted(), rule), before.circuits, next.circuits, func() *circuit {
			return newCircuit(cfg.Name, cfg.Breaker, n, b.options.Changed)
		}),
	}
	e.location.set(cfg.Region, b.locations)
	e.setURL(cfg.URL)
	return e, nil
}

// reuseOrCreate returns the object for key from next or before, or creates it. In every
// case the object ends up in next.
func reuseOrCreate[T any](key string, before, next map[string]*T, make func() *T) *T {
	if next[key] == nil {
		next[key] = before[key]
	}
	if next[key] == nil {
		next[key] = make()
	}
	return next[key]
}

// budgetFor returns the retry budget of a target. It reuses the existing budget unless
// the percentage has changed.
func budgetFor(key string, percent int, before, next sharedState) *retryBudget {
	b := newRetryBudget(percent)
	if old := before.budgets[key]; old != nil && old.percent == b.percent && old.configured == b.configured {
		b = old
	}
	next.budgets[key] = b
	return b
}

func (b *Backends) newOrigin(dial dialConfig, cfg Backend, n *counters) *origin {
	o := &origin{
		config: dial, emptyDrains: cfg.EmptyDrains, names: b.options.Names, lookupName: dial.lookupName,
		services: b.options.Services, service: cfg.Service,
		allowed: b.options.Allowed, open: b.options.Dial, transport: b.options.Transport,
		log: b.options.Logger, counts: n, ejections: map[netip.AddrPort]*ejection{},
	}
	o.variant = b.certificateVariants(dial, cfg, n)
	if cfg.Resolve != "" {
		o.lookupName = cfg.Resolve + ":" + dial.lookupName
	}
	if dial.ip.IsValid() {
		o.lookupName = ""
	}
	return o
}

// newPool builds a pool and sorts its members into groups: first by priority, then
// weighted members before those with weight 0, and then by proximity if PreferRegion is
// set.
func (b *Backends) newPool(cfg Pool, endpoints map[string]*endpoint, near map[string]int, before, next sharedState) *pool {
	p := &pool{
		failureStatus: cfg.FailureStatus, cookie: cfg.SessionCookie,
		sessions: map[string]*member{},
		balance:  cfg.Balance, hashHeader: cfg.HashHeader, clientOf: b.options.ClientOf,
	}
	weighted := map[int]bool{} // priorities in which some member has a weight
	for i, m := range cfg.Members {
		e := endpoints[strings.ToLower(m.Backend)]
		next := &member{endpoint: e, bit: 1 << i, priority: m.Priority, weight: m.Weight, session: sessionValue(b.options.SessionKey, cfg.Name, e.name)}
		next.nameHash = hashOf(strings.ToLower(e.name))
		if cfg.PreferRegion {
			next.rank = near[e.region]
		}
		weighted[m.Priority] = weighted[m.Priority] || m.Weight > 0
		p.members = append(p.members, next)
		p.sessions[next.session] = next
	}
	spare := func(m *member) int {
		if weighted[m.priority] && m.weight == 0 {
			return 1
		}
		return 0
	}
	order := func(a, b *member) int {
		return cmp.Or(cmp.Compare(a.priority, b.priority), cmp.Compare(spare(a), spare(b)), cmp.Compare(a.rank, b.rank))
	}
	slices.SortStableFunc(p.members, order)
	p.distant = distantMembers(p.members)
	for rest := p.members; len(rest) > 0; {
		n := 1
		for n < len(rest) && order(rest[0], rest[n]) == 0 {
			n++
		}
		key := strings.ToLower(cfg.Name) + " " + strconv.Itoa(len(p.groups))
		p.groups = append(p.groups, &group{
			members: rest[:n], schedule: weightedSchedule(rest[:n]), byLatency: cfg.PreferLatency, tolerance: cfg.Sensitivity,
			cursor: reuseOrCreate(key, before.cursors, next.cursors, func() *cursor { return &cursor{} }),
		})
		rest = rest[n:]
	}
	return p
}

// weightedSchedule returns one full cycle of weighted round robin over members.
func weightedSchedule(members []*member) []*member {
	weights := make([]int, len(members))
	for i, m := range members {
		weights[i] = m.weight
	}
	var out []*member
	for _, i := range smoothSequence(weights) {
		out = append(out, members[i])
	}
	return out
}
