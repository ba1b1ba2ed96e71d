package clientconn

import (
	"sync/atomic"
	"time"

	"meridian/gateway/fairshare"
)

// crowdedGrace is how long a connection that is short of streams waits for a response with which to close.
const crowdedGrace = time.Second

// openRequests counts the unfinished requests of one connection.
type openRequests struct {
	total     atomic.Int64
	byService fairshare.Counters
	crowdedAt atomic.Int64 // when a service exceeded its share of the streams, in nanoseconds since opened, or 0
}

// Enter counts a request until Leave is called. A service holds each connection on which it has a request.
func (c *Conn) Enter(s *fairshare.Service) {
	c.requests.total.Add(1)
	if c.requests.byService.Of(s).Add(1) == 1 {
		c.listener.held.Of(s).Add(1)
	}
}

// Leave reverses Enter.
func (c *Conn) Leave(s *fairshare.Service) {
	if c.requests.total.Add(-1) == int64(c.listener.group.opts.Streams/2) {
		c.requests.crowdedAt.Store(0)
	}
	if c.requests.byService.Of(s).Add(-1) == 0 {
		c.listener.held.Of(s).Add(-1)
	}
}

// Unshared reports whether the connection has no open request, and has carried at most one service.
func (c *Conn) Unshared() bool { return c.requests.total.Load() == 0 && !c.requests.byService.Shared() }

// Admit reports whether a service is within its share of the descriptors, connections and streams.
// stretch does not apply to the streams.
func (c *Conn) Admit(s *fairshare.Service, stretch fairshare.Stretch) bool {
	l := c.listener
	held := l.held.Of(s).Load()
	switch {
	case !s.AdmitDescriptors(held, stretch):
		return false
	case c.requests.total.Load() > 0: // a refusal would not free the connection
		return c.admitStream(s)
	}
	return s.Admit(fairshare.Usage{
		Resource: fairshare.Connections, Held: held, Used: l.open.Load(), Limit: int64(l.group.opts.Connections),
	}.Stretched(stretch))
}

// admitStream applies the rule to an HTTP/2 connection that services share. Healthy clients also use all
// streams before they queue requests or open another connection, so the first remedy is to close the connection
// gracefully with its next response. A request is refused only if no response comes.
func (c *Conn) admitStream(s *fairshare.Service) bool {
	r := &c.requests
	u := fairshare.Usage{
		Resource: fairshare.Streams, Held: r.byService.Of(s).Load(),
		Used: r.total.Load(), Limit: int64(c.listener.group.opts.Streams),
	}
	if !r.byService.Shared() || !s.Exceeds(u) {
		return true
	}
	age := time.Since(c.opened)
	r.crowdedAt.CompareAndSwap(0, int64(max(1, age)))
	return age-time.Duration(r.crowdedAt.Load()) < crowdedGrace || s.Admit(u)
}
