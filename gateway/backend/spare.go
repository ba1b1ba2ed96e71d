package backend

import (
	"slices"
	"time"
)

// spareAfter is how long a request keeps a backend in use, and a failed one keeps it in doubt.
const spareAfter = time.Minute

// Spares says for the pool members without recent requests how many groups each of their pools prefers, counting
// only those whose members all work. It is 1 for the next in the failover order.
func (b *Backends) Spares(now time.Time) map[string]int {
	b.mu.Lock()
	defer b.mu.Unlock()
	spare := make(map[string]int, len(b.Live().endpoints))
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

// markSpares records how far p is from needing each member. Those that may be private are no use for a failover.
func (p *pool) markSpares(spare map[string]int, now time.Time) {
	working := 0
	for i, g := range p.groups {
		for _, m := range g.members {
			ahead := working
			if m.probes.unreached.Load() {
				ahead *= 2 // as if it were further down the order, so that it gets fewer probes
			}
			if soFar, seen := spare[m.name]; !seen || ahead < soFar {
				spare[m.name] = ahead
			}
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
