package cache

import (
	"context"
	"iter"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/maypok86/otter/v2"

	"meridian/gateway/membudget"
)

// itemOverhead is the approximate memory that an item needs besides its key and data.
const itemOverhead = 192

type item struct {
	data    []byte
	expires time.Time
}

// itemTable is the part of an otter.Cache that memoryStorage uses. A field of the generic type itself
// would make every package that imports this one, directly or not, compile otter again.
type itemTable interface {
	GetIfPresent(key string) (item, bool)
	Compute(key string, update func(old item, found bool) (item, otter.ComputeOp)) (item, bool)
	Invalidate(key string) (item, bool)
	Keys() iter.Seq[string]
	WeightedSize() uint64
	StopAllGoroutines() bool
}

var _ itemTable = (*otter.Cache[string, item])(nil)

// memoryStorage is the internal store. The first write creates the table, because it comes
// with a timer that a node without caching should not have.
// When the store is full, rarely used entries are evicted first.
type memoryStorage struct {
	limit int64
	now   func() time.Time
	once  sync.Once
	table atomic.Value // holds an itemTable
}

func (m *memoryStorage) create() {
	m.table.Store(otter.Must(&otter.Options[string, item]{
		MaximumWeight:    uint64(m.limit),
		Weigher:          func(key string, it item) uint32 { return uint32(len(key) + cap(it.data) + itemOverhead) },
		ExpiryCalculator: otter.ExpiryWritingFunc(func(e otter.Entry[string, item]) time.Duration { return max(time.Second, e.Value.expires.Sub(m.now())) }),
		Executor:         func(evict func()) { evict() }, // so that writers cannot outrun eviction
	}))
}

// items returns the table, or nil if it has not been created.
func (m *memoryStorage) items() itemTable {
	t, _ := m.table.Load().(itemTable)
	return t
}

func (m *memoryStorage) get(_ context.Context, key string) []byte {
	if t := m.items(); t != nil {
		if it, ok := t.GetIfPresent(key); ok && m.now().Before(it.expires) {
			return it.data
		}
	}
	return nil
}

func (m *memoryStorage) set(_ context.Context, key string, data []byte, ttl time.Duration, when condition) (written bool) {
	m.once.Do(m.create)
	t, now := m.items(), m.now()
	if t == nil { // it was closed before its first use
		return false
	}
	t.Compute(key, func(old item, _ bool) (item, otter.ComputeOp) {
		if written = when == always || now.Before(old.expires) == (when == ifPresent); !written {
			return old, otter.CancelOp
		}
		return item{data, now.Add(ttl)}, otter.WriteOp
	})
	return written
}

func (m *memoryStorage) remove(_ context.Context, key string) error {
	if t := m.items(); t != nil {
		t.Invalidate(key)
	}
	return nil
}

func (m *memoryStorage) purge(pattern string) (removed int) {
	t := m.items()
	if t == nil {
		return 0
	}
	for key := range t.Keys() {
		if !matches(pattern, key) {
			continue
		}
		if _, ok := t.Invalidate(key); ok && !isIndexKey(key) {
			removed++
		}
	}
	return removed
}

func matches(pattern, key string) bool {
	ok, _ := path.Match(pattern, key) // Selection.pattern returns only valid patterns
	return ok
}

func (m *memoryStorage) used() uint64 {
	if t := m.items(); t != nil {
		return t.WeightedSize()
	}
	return 0
}

func (m *memoryStorage) close() {
	m.once.Do(func() {})
	if t := m.items(); t != nil {
		t.StopAllGoroutines()
	}
}

// usageTable charges the bodies that requests are using to the memory budget, because a
// slow client keeps a body in memory even after it has been evicted. Requests that share a
// body are charged once.
// If the budget has no room for a body, the response is streamed from the backend instead.
type usageTable struct {
	budget *membudget.Budget
	mu     sync.Mutex
	users  map[*byte]int
}

// acquire reports whether body may be used. If so, the caller must release it.
func (u *usageTable) acquire(body []byte) bool {
	if len(body) <= membudget.Allowance {
		return true
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.users[&body[0]] == 0 && !u.budget.TryReserve(len(body)) {
		return false
	}
	if u.users == nil {
		u.users = map[*byte]int{}
	}
	u.users[&body[0]]++
	return true
}

func (u *usageTable) release(body []byte) {
	if len(body) <= membudget.Allowance {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.users[&body[0]]--; u.users[&body[0]] == 0 {
		delete(u.users, &body[0])
		u.budget.Release(len(body))
	}
}
