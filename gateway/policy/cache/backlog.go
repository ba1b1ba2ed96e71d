package cache

import (
	"context"
	"maps"
	"sync"
)

// maxBacklog is the number of invalidations at which they are replaced by a complete purge.
const maxBacklog = 4096

// invalidation is either the removal of one key or a purge.
type invalidation struct {
	key   string
	purge Purge
}

// backlog holds the invalidations that Redis has missed. Redis is read only while it is empty.
// It is kept in memory, so a restart loses the removals. Purges survive, because the cluster replicates
// them.
type backlog struct {
	mu      sync.Mutex
	added   uint64
	pending map[invalidation]uint64 // the value of added when each was last added
}

func (b *backlog) empty() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.pending) == 0
}

func (b *backlog) add(i invalidation) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.pending) >= maxBacklog {
		b.pending, i = nil, invalidation{purge: NewPurge(Selection{})}
	}
	if b.pending == nil {
		b.pending = map[invalidation]uint64{}
	}
	b.added++
	b.pending[i] = b.added
}

// drain applies and removes invalidations until one fails.
func (b *backlog) drain(ctx context.Context, apply func(context.Context, invalidation) error) {
	b.mu.Lock()
	pending := maps.Clone(b.pending)
	b.mu.Unlock()
	for i, added := range pending {
		if ctx.Err() != nil || apply(ctx, i) != nil {
			return
		}
		b.mu.Lock()
		if b.pending[i] == added {
			delete(b.pending, i)
		}
		b.mu.Unlock()
	}
}
