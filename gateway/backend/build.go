package backend

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// buildSet builds the Set for c. It reuses matching objects from before and adds every
// object it uses to next. near holds the proximity rank of each region. The caller
// holds mu.
func (b *Backends) buildSet(c Config, near map[string]int, before, next sharedState) (*Set, error) {
	s := &Set{owner: b, config: c, near: near, targets: make(map[string]*Target, len(c.Backends)+len(c.Pools))}
	live, roots := b.Live(), rootPools{}
	for _, cfg := range c.Backends {
		var err error
		key := strings.ToLower(cfg.Name)
		e := live.unchangedEndpoint(key, &cfg)
		if e != nil {
			next.keepEndpoint(key, e)
		} else if e, err = b.newEndpoint(cfg, roots, before, next); err != nil {
			return nil, fmt.Errorf("backend %q: %w", cfg.Name, err)
		}
		s.endpoints = append(s.endpoints, e)
		s.targets[key] = &Target{
			name: cfg.Name, kind: e.origin.config.kind, single: e,
			budget: budgetFor(key, c.RetryBudget, before, next), counts: e.counts,
		}
	}
	for _, cfg := range c.Pools {
		key := strings.ToLower(cfg.Name)
		p := live.unchangedPool(key, &cfg, s)
		if p != nil {
			next.keepPool(p)
		} else {
			p = b.newPool(cfg, s, before, next)
			p.addComparisons(&cfg, before, next)
		}
		for _, g := range p.groups {
			if g.comparison != nil {
				s.compared = append(s.compared, g)
			}
		}
		s.targets[key] = &Target{
			name: cfg.Name, kind: p.members[0].origin.config.kind, pool: p,
			budget: budgetFor(key, c.RetryBudget, before, next),
			counts: reuseOrCreate(key, before.counts, next.counts, func() *counters { return &counters{} }),
		}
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
	circuitKey := fmt.Sprintf("%q %q %s", name, cfg.URL.Redacted(), rule)
	e := &endpoint{
		config: &cfg, originKey: identity, circuitKey: circuitKey,
		owner: b, pins: &b.pins,
		name: cfg.Name, region: cfg.Region, version: cfg.HTTPVersion, authHeader: cfg.Credentials.Header,
		authQuery: cfg.Credentials.Query, counts: n, keepsHost: cfg.HostHeader.KeepsClients(cfg.URL),
		probes:   reuseOrCreate(name, before.probes, next.probes, func() *probeState { return &probeState{} }),
		location: reuseOrCreate(cfg.Region, before.locations, next.locations, func() *location { return &location{} }),
		origin:   reuseOrCreate(identity, before.origins, next.origins, func() *origin { return b.newOrigin(dial, cfg, n) }),
		circuit: reuseOrCreate(circuitKey, before.circuits, next.circuits, func() *circuit {
			return newCircuit(cfg.Name, cfg.Breaker, n, b.options.Changed, b.options.Random)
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
	if dial.tls != nil {
		dial.tls.ClientSessionCache = tls.NewLRUClientSessionCache(sessionCacheSize)
	}
	o := &origin{
		options: &b.options, config: dial, emptyKeeps: cfg.EmptyKeeps, lookupName: dial.lookupName,
		service: cfg.Service, counts: n, ejections: map[netip.AddrPort]*ejection{},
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
func (b *Backends) newPool(cfg Pool, s *Set, before, next sharedState) *pool {
	p := &pool{config: cfg, sessions: map[string]*member{}, clientOf: b.options.ClientOf}
	weighted := map[int]bool{} // priorities in which some member has a weight
	for i, m := range cfg.Members {
		e := s.targets[strings.ToLower(m.Backend)].single
		next := &member{
			endpoint: e, bit: 1 << i, priority: m.Priority, weight: m.Weight,
			session: sessionValue(b.options.SessionKey, cfg.Name, e.name),
		}
		next.nameHash = hashOf(strings.ToLower(e.name))
		if cfg.PreferRegion {
			next.rank = s.near[e.region]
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
			cursorKey: key, cursor: reuseOrCreate(key, before.cursors, next.cursors, func() *cursor { return &cursor{} }),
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
