package l4

import (
	"time"

	"meridian/gateway/sampling"
)

// sample implements flowOwner. It is also called just before the connection is closed,
// because most connections end between two sweeps. A client that has sent nothing is
// not measured, because it looks the same as a health probe.
func (c *connection) sample(now time.Time) {
	sink := c.proxy.opts.Samples
	if c.received.Load() == 0 || !c.schedule.Due(sink, now.Sub(c.opened)) {
		return
	}
	if c.accepted == nil {
		sink.Skip(sampling.Relay)
		return
	}
	client := addrOf(c.accepted.RemoteAddr()).Addr()
	if c.listener.AcceptProxy || containsAddr(c.proxy.opts.Trusted, client) {
		sink.Skip(sampling.Proxy)
		return
	}
	sampling.Take(sink, client, c.accepted)
}
