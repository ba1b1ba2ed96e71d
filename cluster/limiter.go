package cluster

import (
	"sync"
	"time"
)

// limiter bounds how many places are in use, per user and in all.
type limiter[V comparable] struct {
	each, all int

	mu    sync.Mutex
	used  map[V]int
	total int
}

func newLimiter[V comparable](each, all int) *limiter[V] {
	return &limiter[V]{each: each, all: all, used: map[V]int{}}
}

func (g *limiter[V]) acquire(who V) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.total >= g.all || g.used[who] >= g.each {
		return false
	}
	g.total++
	g.used[who]++
	return true
}

func (g *limiter[V]) release(who V) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.total--
	if g.used[who]--; g.used[who] == 0 {
		delete(g.used, who)
	}
}

// count returns how many places are in use.
func (g *limiter[V]) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.total
}

// logLimiter lets one log line a second through, however many there would be.
type logLimiter struct {
	mu      sync.Mutex
	last    time.Time
	skipped int
}

// allow reports whether to write a line, and how many were left out before it.
func (s *logLimiter) allow() (skipped int, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if !s.last.IsZero() && now.Sub(s.last) < time.Second {
		s.skipped++
		return 0, false
	}
	skipped, s.skipped, s.last = s.skipped, 0, now
	return skipped, true
}
