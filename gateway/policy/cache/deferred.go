package cache

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Limits of deferredPurges. Exceeding them causes misses, but never a stale hit.
const (
	maxDeferred    = 256
	maxCheckedKeys = 1 << 18
)

// deferredPurges holds the purges that Redis cannot execute, because it does not allow SCAN. A
// selected key is removed when this gateway first looks it up instead.
// That costs one more miss per entry and gateway, and again after each restart within PurgeLifetime. Beyond
// maxDeferred purges, all entries are treated as purged.
type deferredPurges struct {
	mu      sync.Mutex
	added   uint64
	purges  map[Purge]uint64 // the value of added when each was added
	seed    maphash.Seed
	checked map[uint64]uint64 // by hash of a key, the last purge that it is known to be newer than
}

func (d *deferredPurges) add(p Purge) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.purges[p] != 0 {
		return
	}
	if len(d.purges) >= maxDeferred {
		d.purges, p = nil, NewPurge(Selection{})
	}
	if len(d.purges) == 0 {
		d.purges, d.checked, d.seed = map[Purge]uint64{}, map[uint64]uint64{}, maphash.MakeSeed()
	}
	d.added++
	d.purges[p] = d.added
}

func (d *deferredPurges) remove(p Purge) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if delete(d.purges, p); len(d.purges) == 0 {
		d.checked = nil
	}
}

func (d *deferredPurges) list() []Purge {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.purges))
}

// selects reports whether a key must be removed before it is read. Once it has been removed or
// replaced, the caller passes upTo to markChecked. Responses are reachable only through their index.
func (d *deferredPurges) selects(key string) (upTo uint64, selected bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.purges) == 0 || !isIndexKey(key) && !strings.HasPrefix(key, valuePrefix) {
		return 0, false
	}
	checked := d.checked[maphash.String(d.seed, key)]
	for p, added := range d.purges {
		if added > checked && matches(p.Pattern, key) {
			return d.added, true
		}
	}
	return 0, false
}

func (d *deferredPurges) markChecked(key string, upTo uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.checked == nil {
		return
	}
	for random := range d.checked {
		if len(d.checked) < maxCheckedKeys {
			break
		}
		delete(d.checked, random)
	}
	d.checked[maphash.String(d.seed, key)] = upTo
}

// retryDeferred executes the deferred purges if Redis now allows that.
func (s *redisStorage) retryDeferred(ctx context.Context) {
	for _, p := range s.deferred.list() {
		if _, err := s.purge(ctx, p); err != nil {
			return
		}
		s.deferred.remove(p)
	}
}
