package backend

import (
	"slices"
	"time"
)

// spareAfter is how long a request keeps a backend in use, and a failed one keeps it in doubt.
const spareAfter = time.Minute

// Spares returns the names of the pool members that this gateway does not expect to need. They have had no
// recent requests, and each of their pools prefers two groups whose members all work: the one in use, and the
// next in the failover order.
func (b *Backends) Spares(now time.Time) map[string]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	spare := make(map[string]bool, len(b.Live().endpoints))
	for _, t := range b.Live().targets {
		if t.pool != nil {
			t.pool.markSpares(spare, now)
		}
	}
	b.sampleActivity(now)
	for _, s := range b.activity {
		if s.Open > 0 || now.Sub(s.Last) < spareAfter {
			delete(spare, s.Backend)
		}
	}
	return spare
}

// markSpares records which members p does not need. Those that may be private are no use for a failover.
func (p *pool) markSpares(spare map[string]bool, now time.Time) {
	working := 0
	for i, g := range p.groups {
		for _, m := range g.members {
			soFar, seen := spare[m.name]
			spare[m.name] = (working > 1 || working == 1 && m.probes.unreached.Load()) && (soFar || !seen)
		}
		if (i == 0 || working > 0) && !slices.ContainsFunc(g.members, func(m *member) bool { return m.inDoubt(now) }) {
			working++
		}
	}
}

// inDoubt reports whether pools avoid the backend, or may soon.
func (e *endpoint) inDoubt(now time.Time) bool {
	if failed := e.circuit.unresponsive.Load(); failed != nil && now.Sub(failed.Last) < spareAfter {
		return true
	}
	return !e.usable(now) || e.location.avoided.Load() || e.probes.suspected.Load()
}
