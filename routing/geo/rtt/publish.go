package rtt

import (
	"cmp"
	"slices"
)

// publish makes a table of the current state. If the table would be too large, its
// entries list only their fastest locations.
func (e *Estimator) publish() *Table {
	byKey := func(a, b *clients) int { return a.key.compare(b.key) }
	// Sort e.networks itself, so that the sort below and future calls start from nearly sorted
	// input.
	slices.SortFunc(e.networks, byKey)
	all := slices.DeleteFunc(slices.Concat(e.groups, e.networks), func(c *clients) bool { return !c.active() })
	slices.SortFunc(all, byKey)
	for limit := maxSeries; ; limit = limit * 2 / 3 {
		t := &Table{rows: make([]tableRow, 0, len(all))}
		if e.table != nil {
			t.body = make([]byte, 0, len(e.table.body)+len(e.table.body)/32)
		}
		var entry Entry
		for _, c := range all {
			e.describe(c, &entry)
			entry.Times = entry.Times[:min(len(entry.Times), limit)]
			t.appendEntry(c.key, &entry)
		}
		if limit == 0 || len(t.header())+len(t.body) <= maxEncodedSize {
			return t
		}
	}
}

// describe copies the state of c into entry, reusing entry's slices. It does not set Scope or Kind.
func (e *Estimator) describe(c *clients, entry *Entry) {
	*entry = Entry{
		Prefer: entry.Prefer[:0], Times: entry.Times[:0], Resolvers: entry.Resolvers[:0],
		Explore: e.locations.name(c.exploration.location), Waiting: c.waiting, Traffic: perHour(c.count()),
	}
	if c.isGroup() {
		entry.Traffic = perHour(c.traffic)
	}
	for _, id := range c.prefer {
		if id != 0 {
			entry.Prefer = append(entry.Prefer, e.locations.name(id))
		}
	}
	for _, r := range c.resolvers {
		if r.network != 0 {
			entry.Resolvers = append(entry.Resolvers, r.network.unpack())
		}
	}
	for i := range c.times {
		m := c.times[i].estimate()
		m.Location = e.locations.name(c.times[i].location)
		entry.Times = append(entry.Times, m)
	}
	slices.SortFunc(entry.Times, func(a, b Estimate) int { return cmp.Compare(a.Ms, b.Ms) })
}

// restore rebuilds the estimator's state for one table entry. If the entry is a group of networks,
// the next call to Step recomputes its round-trip times from its members.
func (e *Estimator) restore(entry Entry) {
	c := e.insert(packScope(entry.Scope, entry.Kind))
	c.restored, c.waiting = c.isGroup(), entry.Waiting
	c.exploration.location = e.locations.id(entry.Explore)
	for _, name := range entry.Prefer {
		c.prefer = c.prefer.add(e.locations.id(name))
	}
	for _, resolver := range slices.Backward(entry.Resolvers) {
		c.useResolver(packPrefix(resolver), 0)
	}
	for _, m := range entry.Times[:min(len(entry.Times), maxSeries)] {
		s := restoreSeries(e.locations.id(m.Location), m, entry.Traffic)
		*c.open(s.location), c.seen = s, max(c.seen, s.updated)
	}
	c.changed = false
	// The previous estimator may already have moved as much traffic as MaxShift allows in this
	// minute.
	e.shifts.inherited = e.shifts.inherited || !c.prefer.empty()
}

// start initializes the timestamps that a restored table does not contain.
func (e *Estimator) start(now timestamp) {
	e.faded, e.published = now, now
	for _, c := range e.index {
		c.seen, c.exploration.since = cmp.Or(c.seen, now), now
		for i := range c.times {
			c.times[i].updated = cmp.Or(c.times[i].updated, now)
		}
		for i := range c.resolvers {
			c.resolvers[i].seen = now
		}
	}
}
