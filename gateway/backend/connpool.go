package backend

import (
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// connPool holds the connections to one address for one HTTP version. It has a limited
// lifetime. After that, new requests use a new pool, and this one closes its
// connections when its last request finishes.
type connPool struct {
	transport http.RoundTripper
	expires   time.Time
	users     atomic.Int64
	retired   atomic.Bool
}

// release ends one request's use of the pool. The last user of a retired pool closes
// the remaining connections.
func (pool *connPool) release() {
	if pool.users.Add(-1) == 0 && pool.retired.Load() {
		pool.closeIdle()
	}
}

// retire closes idle connections now, and the others when the last request finishes.
func (pool *connPool) retire() {
	pool.retired.Store(true)
	pool.closeIdle()
}

func (pool *connPool) closeIdle() {
	if c, ok := pool.transport.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

// connPools holds the current connection pool of one address for each HTTP version.
type connPools struct {
	byVersion [numVersions]atomic.Pointer[connPool]
	mu        sync.Mutex
}

// get returns the pool for an HTTP version. It creates a new one if there is none or
// the current one has expired.
func (s *connPools) get(v httpVersion, now time.Time, connect func(httpVersion) http.RoundTripper, age time.Duration) *connPool {
	if pool := s.byVersion[v].Load(); pool != nil && now.Before(pool.expires) {
		return pool
	}
	s.mu.Lock()
	old := s.byVersion[v].Load()
	if old != nil && now.Before(old.expires) {
		s.mu.Unlock()
		return old
	}
	pool := &connPool{transport: connect(v), expires: now.Add(age*4/5 + rand.N(age*2/5+1))} // age with 20 % jitter
	s.byVersion[v].Store(pool)
	s.mu.Unlock()
	if old != nil {
		old.retire()
	}
	return pool
}

// retire retires all pools. A request that has already picked this address may still
// create one more, which is closed when that request finishes.
func (s *connPools) retire() {
	for v := range s.byVersion {
		if pool := s.byVersion[v].Swap(nil); pool != nil {
			pool.retire()
		}
	}
}

// expire retires the pools that have expired but that no request has replaced.
func (s *connPools) expire(now time.Time) {
	for v := range s.byVersion {
		pool := s.byVersion[v].Load()
		if pool != nil && !now.Before(pool.expires) && s.byVersion[v].CompareAndSwap(pool, nil) {
			pool.retire()
		}
	}
}

func (s *connPools) users() int {
	n := int64(0)
	for v := range s.byVersion {
		if pool := s.byVersion[v].Load(); pool != nil {
			n += pool.users.Load()
		}
	}
	return int(n)
}
