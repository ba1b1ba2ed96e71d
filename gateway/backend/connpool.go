package backend

import (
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
	turn      chan struct{} // holds a value while a request uses the pool; nil unless it is a pinned HTTP/1.1 connection
}

// release ends one request's use of the pool. The last user of a retired pool closes
// the remaining connections.
func (p *connPool) release() {
	if p.turn != nil {
		<-p.turn
	}
	if p.users.Add(-1) == 0 && p.retired.Load() {
		closeIdleConnections(p.transport)
	}
}

// retire closes idle connections now, and the others when the last request finishes.
func (p *connPool) retire() {
	p.retired.Store(true)
	closeIdleConnections(p.transport)
}

// usable reports whether new requests may use the pool.
func (p *connPool) usable(now time.Time) bool {
	if t, ok := p.transport.(*grpcTransport); ok && t.silent(now) {
		return false
	}
	return now.Before(p.expires)
}

func closeIdleConnections(t http.RoundTripper) {
	if c, ok := t.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

// connPools holds the current connection pool of one address for each HTTP version.
type connPools struct {
	byVersion [numVersions]atomic.Pointer[connPool]
	mu        sync.Mutex
}

// poolFor returns the pool for an address and an HTTP version. It creates a new one if
// there is none or the current one is no longer usable.
func (o *origin) poolFor(a *address, v httpVersion, now time.Time) *connPool {
	s, age := &a.pools, o.config.timeouts.Age
	if p := s.byVersion[v].Load(); p != nil && p.usable(now) {
		return p
	}
	s.mu.Lock()
	old := s.byVersion[v].Load()
	if old != nil && old.usable(now) {
		s.mu.Unlock()
		return old
	}
	lifetime := age*4/5 + o.options.Random.Duration(age*2/5+1) // age with 20 % jitter
	p := &connPool{transport: o.newTransport(a, v), expires: now.Add(lifetime)}
	s.byVersion[v].Store(p)
	s.mu.Unlock()
	if old != nil {
		old.retire()
	}
	return p
}

// retire retires all pools. A request that has already picked this address may still
// create one more, which is closed when that request finishes.
func (s *connPools) retire() {
	for v := range s.byVersion {
		if p := s.byVersion[v].Swap(nil); p != nil {
			p.retire()
		}
	}
}

// expire retires the pools that have expired but that no request has replaced.
func (s *connPools) expire(now time.Time) {
	for v := range s.byVersion {
		p := s.byVersion[v].Load()
		if p != nil && !now.Before(p.expires) && s.byVersion[v].CompareAndSwap(p, nil) {
			p.retire()
		}
	}
}

func (s *connPools) users() int {
	n := int64(0)
	for v := range s.byVersion {
		if p := s.byVersion[v].Load(); p != nil {
			n += p.users.Load()
		}
	}
	return int(n)
}
