package backend

import (
	"slices"
	"time"
)

// spareAfter is how long a request keeps a backend in use, and a failed one keeps it in doubt.
const spareAfter = time.Minute

// Spares returns the names of the pool members that this gateway does not expect to need. They have had no
// recent requests, and each of their pools prefers a group whose members all work.
func (b *Backends) Spares(now time.Time) map[string]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	spare := make(map[string]bool, len(b.Live().endpoints))
	for _, t := range b.Live().targets {
		if t.pool == nil {
			continue
		}
		preferred := t.pool.groups[0].members
		working := !slices.ContainsFunc(preferred, func(m *member) bool { return m.inDoubt(now) })
		for i, m := range t.pool.members {
			soFar, seen := spare[m.name]
			spare[m.name] = working && i >= len(preferred) && (soFar || !seen)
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

// inDoubt reports whether pools avoid the backend, or may soon.
func (e *endpoint) inDoubt(now time.Time) bool {
	if failed := e.circuit.unresponsive.Load(); failed != nil && now.Sub(failed.Last) < spareAfter {
		return true
	}
	return !e.usable(now) || e.location.avoided.Load() || e.probes.suspected.Load()
}
