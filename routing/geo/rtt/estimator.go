package rtt

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// maxNetworks is the number of client networks that are kept after an eviction. Eviction runs
	// only when there are evictionBatch more networks than that.
	maxNetworks   = 1 << 17
	evictionBatch = maxNetworks / 4

	// republishAfter is how often a new table is published when only the decaying traffic counts
	// have changed.
	republishAfter = time.Hour
)

// Estimator learns from round-trip time samples which locations are fastest for which clients, and
// publishes the result as a Table. It is not safe for concurrent use.
type Estimator struct {
	locations nameList
	// parents maps each geographic code to the code that contains it, such as US-WA to US.
	parents map[areaKey]areaKey
	index   map[scopeKey]*clients
	// networks holds the entries that have samples of their own. groups holds the entries that
	// aggregate them by address block, resolver or geographic area.
	networks []*clients
	groups   []*clients
	shifts   shiftLimiter
	// faded is when exponential decay was last applied to the sample counts.
	faded timestamp

	table     *Table
	published timestamp
	outdated  bool // true if the state has changed since table was built
}

// NewEstimator returns an estimator whose state is restored from a previously published table. If
// previous is nil, the estimator starts empty.
func NewEstimator(previous *Table) *Estimator {
	e := &Estimator{parents: codeParents(), index: map[scopeKey]*clients{}, table: previous}
	for entry := range previous.All() {
		e.restore(entry)
	}
	return e
}

// Add records the samples in b. It ignores samples for locations that are not in c.Locations.
func (e *Estimator) Add(c Conditions, b *Batch) {
	if b == nil {
		return
	}
	now := toTimestamp(c.Now)
	e.advance(now)
	ids := make([]locationID, len(b.locations.names)+1) // maps the batch's location IDs to the estimator's
	for _, l := range c.Locations {
		if id := b.locations.ids[l.Name]; id != 0 {
			ids[id] = e.locations.id(l.Name)
		}
	}
	for i := range b.records {
		if r := &b.records[i]; ids[r.location] != 0 {
			n := e.network(scopeKey{prefix: r.prefix, area: r.code}, now)
			n.open(ids[r.location]).add(r.kept(), r.count, now)
		}
	}
	for _, use := range b.uses {
		e.network(scopeKey{prefix: use.client}, now).useResolver(use.resolver, now)
	}
}

// Step updates the location rankings from the samples and returns the next table. If nothing has
// changed, it returns the previous table. The caller must put each table into service, because the
// rate limit on traffic moves assumes that every move takes effect.
func (e *Estimator) Step(c Conditions) *Table {
	if len(c.Locations) == 0 {
		return e.table
	}
	s := newStep(e, c)
	e.advance(s.now)
	s.refresh()
	s.weigh()
	s.regroup()
	s.decide()
	if e.outdated || e.table.Len() > 0 && s.now.since(e.published) >= republishAfter {
		e.table, e.published, e.outdated = e.publish(), s.now, false
	}
	return e.table
}

// advance applies exponential decay to the sample counts, at most once a minute.
func (e *Estimator) advance(now timestamp) {
	if e.faded == 0 {
		e.start(now)
	}
	elapsed := now.since(e.faded)
	if elapsed < time.Minute {
		e.faded = min(e.faded, now)
		return
	}
	factor := float32(math.Exp2(-elapsed.Hours() / halfLife.Hours()))
	for _, n := range e.networks {
		for i := range n.times {
			n.times[i].count *= factor
		}
	}
	e.faded = now
}

// network returns the state of a network, creating it if necessary, and marks it as seen.
func (e *Estimator) network(key scopeKey, now timestamp) *clients {
	n := e.index[key]
	if n == nil {
		if len(e.networks) >= maxNetworks+evictionBatch {
			e.evict(now)
		}
		n = e.insert(key)
	}
	n.seen = now
	return n
}

func (e *Estimator) insert(key scopeKey) *clients {
	c := &clients{key: key, area: key.area, changed: true}
	e.index[key] = c
	if c.isGroup() {
		e.groups = append(e.groups, c)
	} else {
		e.networks = append(e.networks, c)
	}
	return c
}

// remove deletes the clients for which drop returns true, and returns the rest.
func (e *Estimator) remove(list []*clients, drop func(*clients) bool) []*clients {
	return slices.DeleteFunc(list, func(c *clients) bool {
		if !drop(c) {
			return false
		}
		delete(e.index, c.key)
		e.outdated = true
		return true
	})
}

// evict removes the least useful networks until maxNetworks remain. It favours keeping networks
// that were seen recently, have many samples or have preferred locations of their own. Networks
// score lower if many others share their IPv6 /32, so that a flood from one /32 cannot displace the
// rest.
// Evicted networks follow their groups again immediately, regardless of safety.maxShiftPerMinute.
func (e *Estimator) evict(now timestamp) {
	const fairShare = 256 // the number of /24 networks in an IPv4 /16
	perBlock := map[prefixKey]int{}
	for _, n := range e.networks {
		perBlock[n.key.prefix.block()]++
	}
	type candidate struct {
		network *clients
		value   float64
	}
	candidates := make([]candidate, len(e.networks))
	for i, n := range e.networks {
		value := float64(n.samples())
		if !n.prefer.empty() {
			value += 4 * windowSize
		}
		value /= 1 + now.since(n.seen).Hours()/24
		crowding := max(1, float64(perBlock[n.key.prefix.block()])/fairShare)
		candidates[i] = candidate{n, value / crowding}
	}
	slices.SortFunc(candidates, func(a, b candidate) int { return cmp.Compare(a.value, b.value) })
	for _, c := range candidates[:len(candidates)-maxNetworks] {
		delete(e.index, c.network.key)
	}
	e.networks = e.remove(e.networks, func(n *clients) bool { return e.index[n.key] == nil })
}
