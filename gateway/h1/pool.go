package h1

import (
	"slices"
	"sync"
	"time"
)

// pool holds the idle connections. It is a stack, so that connections that are
// not needed stay at the bottom and expire.
type pool struct {
	most  int
	after time.Duration // 0: no limit

	mu      sync.Mutex
	idle    []*conn
	turned  bool        // after CloseIdleConnections: connections are closed when they are released, until the next request
	sweeper *time.Timer // nil: not armed
}

// take returns the connection that was released last, nil if there is none. The
// caller closes those that have expired.
func (p *pool) take() *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turned = false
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
func (p *pool) put(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turned || len(p.idle) >= p.most {
		return false
	}
	p.idle = append(p.idle, c)
	if p.sweeper == nil && p.after > 0 {
		p.sweeper = time.AfterFunc(p.after, p.sweep)
	}
	return true
}

// sweep closes connections that were idle for too long.
func (p *pool) sweep() {
	for _, c := range p.stale(time.Now()) {
		c.close()
	}
}

// stale removes the expired connections and sets the timer for the next sweep.
func (p *pool) stale(now time.Time) []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.idle) && now.Sub(p.idle[n].idle) >= p.after {
		n++
	}
	out := slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	p.sweeper = nil
	if len(p.idle) > 0 && p.after > 0 {
		p.sweeper = time.AfterFunc(p.after-now.Sub(p.idle[0].idle), p.sweep)
	}
	return out
}

// turn removes all idle connections; the caller closes them.
func (p *pool) turn() []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.turned = true
	out := p.idle
	p.idle = nil
	if p.sweeper != nil {
		p.sweeper.Stop()
		p.sweeper = nil
	}
	return out
}
