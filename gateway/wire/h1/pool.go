package h1

import (
	"slices"
	"sync"
	"time"
)

// idlePool holds the idle connections. It is a stack, so surplus connections stay at
// the bottom and expire.
type idlePool struct {
	maxIdle int

	mu       sync.Mutex
	idle     []*conn
	draining bool        // set by CloseIdleConnections; until the next request, released connections are closed
	sweeper  *time.Timer // nil if no sweep is scheduled
	sweepAt  time.Time   // when sweeper fires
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
	p.scheduleSweep(c)
	return true
}

// scheduleSweep makes sure that a sweep runs no later than when c expires. The caller
// holds mu.
func (p *idlePool) scheduleSweep(c *conn) {
	at := c.idleSince.Add(c.limits.idleTimeout)
	switch {
	case c.limits.idleTimeout == 0:
	case p.sweeper == nil:
		p.sweeper, p.sweepAt = time.AfterFunc(time.Until(at), p.sweep), at
	case at.Before(p.sweepAt):
		p.sweeper.Reset(time.Until(at))
		p.sweepAt = at
	}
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
	if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
	var out []*conn
	p.idle = slices.DeleteFunc(p.idle, func(c *conn) bool {
		if c.expired(now) {
			out = append(out, c)
			return true
		}
		p.scheduleSweep(c)
		return false
	})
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
