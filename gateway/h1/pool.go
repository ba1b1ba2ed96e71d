package h1

import (
	"slices"
	"sync"
	"time"
)

// idlePool holds the idle connections. It is a stack, so surplus connections stay at
// the bottom and expire.
type idlePool struct {
	maxIdle     int
	idleTimeout time.Duration // 0 means no limit

	mu       sync.Mutex
	idle     []*conn
	draining bool        // set by CloseIdleConnections; until the next request, released connections are closed
	sweeper  *time.Timer // nil if no sweep is scheduled
}

// take removes and returns the most recently released connection, or nil if there is
// none. The caller must check whether it has expired.
func (p *idlePool) take() *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.draining = false
	n := len(p.idle)
	if n == 0 {
		return nil
	}
	c := p.idle[n-1]
	p.idle[n-1] = nil
	p.idle = p.idle[:n-1]
	return c
}

// put adds a connection and reports whether there was room for it.
func (p *idlePool) put(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.draining || len(p.idle) >= p.maxIdle {
		return false
	}
	p.idle = append(p.idle, c)
	if p.sweeper == nil && p.idleTimeout > 0 {
		p.sweeper = time.AfterFunc(p.idleTimeout, p.sweep)
	}
	return true
}

// sweep closes the connections that have been idle for too long.
func (p *idlePool) sweep() {
	for _, c := range p.removeExpired(time.Now()) {
		c.close()
	}
}

// removeExpired removes and returns the expired connections, and schedules the next
// sweep.
func (p *idlePool) removeExpired(now time.Time) []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.idle) && now.Sub(p.idle[n].idleSince) >= p.idleTimeout {
		n++
	}
	out := slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	p.sweeper = nil
	if len(p.idle) > 0 && p.idleTimeout > 0 {
		p.sweeper = time.AfterFunc(p.idleTimeout-now.Sub(p.idle[0].idleSince), p.sweep)
	}
	return out
}

// drain removes and returns all idle connections. The caller must close them.
func (p *idlePool) drain() []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.draining = true
	out := p.idle
	p.idle = nil
	if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
	return out
}
