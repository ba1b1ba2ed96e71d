package l4

import (
	"time"

	"meridian/gateway/sampling"
)

// sample implements owner. It is also called before the connection is closed, because
// most connections end between two sweeps. A client that has sent nothing is not
// measured, because it cannot be told from a health probe.
func (c *connection) sample(now time.Time) {
	sink := c.p.o.Samples
	if c.received.Load() == 0 || !c.schedule.Due(sink, now.Sub(c.opened)) {
		return
	}
	if c.accepted == nil {
		sink.Skip(sampling.Relay)
		return
	}
	client := addrOf(c.accepted.RemoteAddr()).Addr()
	if c.listener.AcceptProxy || within(c.p.o.Trusted, client) {
		sink.Skip(sampling.Proxy)
		return
	}
	sampling.Take(sink, client, c.accepted)
}
