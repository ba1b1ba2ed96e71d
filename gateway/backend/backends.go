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

// Backends owns everything that is kept when the plan changes: breakers,
// addresses, connections, schedules, orders and counts, each by its identity.
type Backends struct {
	options Options
	metrics *collector
	cancel  context.CancelFunc
	running sync.WaitGroup
	renewed chan struct{} // names may have other addresses
	current atomic.Pointer[Set]

	mu      sync.Mutex
	parts   parts
	orders  map[string]Order // by name in lower case
	ordered uint64           // changes of orders and parts
	adhoc   adhoc

	locations Locations
	activity  map[activityKey]*activitySample
}

// parts are the parts that Sets share, by identity.
type parts struct {
	circuits  map[string]*circuit
	origins   map[string]*origin
	rotors    map[string]*rotor
	budgets   map[string]*budget
	counts    map[string]*counts
	probes    map[string]*probes
	locations map[string]*location // by region
}

func newParts() parts {
	return parts{
		map[string]*circuit{},
		map[string]*origin{},
		map[string]*rotor{},
		map[string]*budget{},
		map[string]*counts{},
		map[string]*probes{},
		map[string]*location{},
	}
}

// New returns Backends without a plan. They maintain addresses and breakers
// until Shutdown.
func New(o Options) (*Backends, error) {
	if o.Logger == nil {
		return nil, errors.New("options of backends: Logger is missing")
	}
	b := &Backends{options: o.orDefaults(), parts: newParts(), renewed: make(chan struct{}, 1), activity: map[activityKey]*activitySample{}}
	n := &counts{}
	b.adhoc = adhoc{known: map[string]*passing{}, counts: n, circuit: newCircuit("", nil, n, nil)}
	b.current.Store(&Set{owner: b})
	b.metrics = newCollector(b)
	if o.Registerer != nil {
		if err := o.Registerer.Register(b.metrics); err != nil {
			return nil, fmt.Errorf("registering metrics of backends: %w", err)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	b.cancel = cancel
	b.running.Go(func() { b.sweep(ctx) })
	return b, nil
}

// Build makes a plan's Set, and makes it the live one: nothing that can fail
// should follow. Unchanged backends and pools keep their whole state; a changed
// rule gets a new breaker, a changed host new addresses. Earlier sets remain
// usable until their requests have ended. After an error nothing has changed.
func (b *Backends) Build(c Config) (*Set, error) {
	if err := c.Validate(b.options.Names != nil); err != nil {
		return nil, err
	}
	near := map[string]int{}
	for _, one := range c.Backends {
		near[one.Region] = b.options.Near(one.Region)
	}
	b.mu.Lock()
	before, next := b.parts, newParts()
	s, err := b.assemble(c, near, before, next)
	if err != nil {
		b.mu.Unlock()
		return nil, err
	}
	b.sampleActivity(time.Now())
	b.parts = next
	b.trackActivity(s)
	b.current.Store(s)
	b.ordered++
	b.mu.Unlock()
	b.applyOrders()
	now := time.Now()
	for _, e := range s.ends {
		if e.origin.lookup == "" {
			e.origin.look(context.Background(), now)
		}
	}
	for key, o := range before.origins {
		if next.origins[key] != o {
			o.retire()
		}
	}
	return s, nil
}

// Live returns the Set that was built last, an empty one before that.
func (b *Backends) Live() *Set { return b.current.Load() }

// Order sets the operators' orders, by names of backends; backends that are
// missing have none.
func (b *Backends) Order(orders map[string]Order) {
	lower := make(map[string]Order, len(orders))
	for name, o := range orders {
		lower[strings.ToLower(name)] = o
	}
	b.mu.Lock()
	b.orders = lower
	b.ordered++
	b.mu.Unlock()
	b.applyOrders()
}

// applyOrders gives each circuit its order. It starts again if orders or
// circuits have changed meanwhile, so that the newest are applied even if calls
// overlap.
func (b *Backends) applyOrders() {
	for {
		b.mu.Lock()
		orders, circuits, version := b.orders, b.parts.circuits, b.ordered
		b.mu.Unlock()
		now := time.Now()
		for _, c := range circuits {
			if o, ok := orders[strings.ToLower(c.name)]; ok {
				c.apply(&o, now)
			} else {
				c.apply(nil, now)
			}
		}
		b.mu.Lock()
		done := version == b.ordered
		b.mu.Unlock()
		if done {
			return
		}
	}
}

// watched returns the parts that the sweep maintains.
func (b *Backends) watched() (circuits []*circuit, origins []*origin) {
	b.mu.Lock()
	defer b.mu.Unlock()
	circuits = slices.Collect(maps.Values(b.parts.circuits))
	origins = slices.Collect(maps.Values(b.parts.origins))
	for _, o := range b.adhoc.known {
		origins = append(origins, o.origin)
	}
	return circuits, origins
}

// Shutdown closes idle connections, now and whenever one becomes idle, and
// waits for the lookups in progress. Requests may continue.
func (b *Backends) Shutdown(ctx context.Context) error {
	b.cancel()
	done := make(chan struct{})
	go func() {
		b.running.Wait()
		close(done)
	}()
	_, origins := b.watched()
	for _, o := range origins {
		o.retire()
	}
	if b.options.Registerer != nil {
		b.options.Registerer.Unregister(b.metrics)
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for lookups of backends: %w", ctx.Err())
	}
}

// assemble builds a Set of c: parts with the same identity are taken from
// before, and all that are in use are added to next. near ranks regions.
// Callers hold mu.
func (b *Backends) assemble(c Config, near map[string]int, before, next parts) (*Set, error) {
	s := &Set{owner: b, targets: map[string]*Target{}}
	ends := map[string]*endpoint{}
	for _, one := range c.Backends {
		e, err := b.endpoint(one, before, next)
		if err != nil {
			return nil, fmt.Errorf("backend %q: %w", one.Name, err)
		}
		key := strings.ToLower(one.Name)
		ends[key] = e
		s.ends = append(s.ends, e)
		s.targets[key] = &Target{name: one.Name, kind: e.origin.way.kind, only: e, repeat: budgetOf(key, c.RetryBudget, before, next), counts: e.counts}
	}
	for _, one := range c.Pools {
		key := strings.ToLower(one.Name)
		p := b.pool(one, ends, near, before, next)
		s.targets[key] = &Target{name: one.Name, kind: p.members[0].origin.way.kind, pool: p, repeat: budgetOf(key, c.RetryBudget, before, next), counts: kept(key, before.counts, next.counts, func() *counts { return &counts{} })}
	}
	slices.SortFunc(s.ends, func(a, b *endpoint) int { return cmp.Compare(a.name, b.name) })
	return s, nil
}

func (b *Backends) endpoint(one Backend, before, next parts) (*endpoint, error) {
	name := strings.ToLower(one.Name)
	w, identity, err := newWay(one)
	if err != nil {
		return nil, err
	}
	n := kept(name, before.counts, next.counts, func() *counts { return &counts{} })
	rule, _ := json.Marshal(one.Breaker) // numbers and names can always be encoded
	e := &endpoint{
		name: one.Name, region: one.Region, version: one.HTTPVersion, header: one.Credentials.Header, extra: one.Credentials.Query, counts: n,
		probes:   kept(name, before.probes, next.probes, func() *probes { return &probes{} }),
		location: kept(one.Region, before.locations, next.locations, func() *location { return &location{} }),
		origin:   kept(identity, before.origins, next.origins, func() *origin { return b.newOrigin(w, one, n) }),
		circuit: kept(fmt.Sprintf("%q %q %s", name, one.URL.Redacted(), rule), before.circuits, next.circuits, func() *circuit {
			return newCircuit(one.Name, one.Breaker, n, b.options.Changed)
		}),
	}
	e.location.set(one.Region, b.locations)
	e.point(one.URL)
	return e, nil
}

// kept returns the part of a key, existing or new, and adds it to next.
func kept[T any](key string, before, next map[string]*T, make func() *T) *T {
	if next[key] == nil {
		next[key] = before[key]
	}
	if next[key] == nil {
		next[key] = make()
	}
	return next[key]
}

// budgetOf returns the budget of a target: the existing one, unless its rule
// has changed.
func budgetOf(key string, percent int, before, next parts) *budget {
	b := newBudget(percent)
	if was := before.budgets[key]; was != nil && was.percent == b.percent && was.set == b.set {
		b = was
	}
	next.budgets[key] = b
	return b
}

func (b *Backends) newOrigin(w way, one Backend, n *counts) *origin {
	o := &origin{
		way: w, drains: one.EmptyDrains, names: b.options.Names, lookup: w.host,
		allowed: b.options.Allowed, open: b.options.Dial, transport: b.options.Transport,
		log: b.options.Logger, counts: n, records: map[netip.AddrPort]*ejection{},
	}
	if one.Resolve != "" {
		o.lookup = one.Resolve + ":" + w.host
	}
	if w.literal.IsValid() {
		o.lookup = ""
	}
	return o
}

// pool makes a pool: members in groups by priority, those without weight after
// weighted ones, and by nearness if that is preferred.
func (b *Backends) pool(one Pool, ends map[string]*endpoint, near map[string]int, before, next parts) *pool {
	p := &pool{
		status: one.FailureStatus, cookie: one.SessionCookie,
		sessions: map[string]*member{},
	}
	weighted := map[int]bool{} // by priority: some member has a weight
	for i, m := range one.Members {
		e := ends[strings.ToLower(m.Backend)]
		next := &member{endpoint: e, bit: 1 << i, priority: m.Priority, weight: m.Weight, session: sessionValue(b.options.SessionKey, one.Name, e.name)}
		if one.PreferRegion {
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
	for rest := p.members; len(rest) > 0; {
		n := 1
		for n < len(rest) && order(rest[0], rest[n]) == 0 {
			n++
		}
		key := strings.ToLower(one.Name) + " " + strconv.Itoa(len(p.groups))
		p.groups = append(p.groups, &group{
			members: rest[:n], turns: turns(rest[:n]), byLatency: one.PreferLatency, tolerated: one.Sensitivity,
			rotor: kept(key, before.rotors, next.rotors, func() *rotor { return &rotor{} }),
		})
		rest = rest[n:]
	}
	return p
}

// turns returns the members in the order of their turns.
func turns(members []*member) []*member {
	weights := make([]int, len(members))
	for i, m := range members {
		weights[i] = m.weight
	}
	var out []*member
	for _, i := range sequence(weights) {
		out = append(out, members[i])
	}
	return out
}
