package fairshare

import (
	"sync"
	"sync/atomic"
)

// Counters has a counter for each service that uses one listener or connection. The zero value is ready to
// use, and allocates nothing for the first service.
type Counters struct {
	first     atomic.Pointer[Service]
	firstHeld atomic.Int64
	others    atomic.Pointer[sync.Map] // maps *Service to *atomic.Int64
}

// Of returns the counter of a service.
func (c *Counters) Of(s *Service) *atomic.Int64 {
	if c.first.Load() == nil {
		c.first.CompareAndSwap(nil, s)
	}
	if c.first.Load() == s {
		return &c.firstHeld
	}
	if !c.Shared() {
		c.others.CompareAndSwap(nil, new(sync.Map))
	}
	held, known := c.others.Load().Load(s)
	if !known {
		held, _ = c.others.Load().LoadOrStore(s, new(atomic.Int64))
	}
	return held.(*atomic.Int64)
}

// Shared reports whether more than one service has been counted.
func (c *Counters) Shared() bool { return c.others.Load() != nil }
