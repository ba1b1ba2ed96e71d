package backend

import (
	"sync/atomic"
	"time"
)

// recentResults records how an origin's addresses have fared since the last sweep. Requests
// write each flag about once for each sweep, so they do not contend.
type recentResults struct {
	failed atomic.Bool // a request or connection ended without a response
	worked atomic.Bool
}

// noteFailure records a failure, unless this machine caused it. Another address would not help then.
func (r *recentResults) noteFailure(err error) {
	if !isLocalError(err) {
		raise(&r.failed)
	}
}

// refreshIfStale requests an early lookup if the addresses were tried and none responded.
// That covers the failures that are not connection errors, such as a client that gives up
// first, or a reset on an open connection.
func (o *origin) refreshIfStale(now time.Time) {
	if failed, worked := o.recent.failed.Swap(false), o.recent.worked.Swap(false); failed && !worked {
		o.refresh(now)
	}
}

// replyWatch holds what NoteTraffic remembers between calls.
type replyWatch struct {
	fromClient, toClient int64
	waitingSince         time.Time // zero unless datagrams have been sent since the last reply
}

// NoteTraffic takes the bytes that the connection has forwarded so far in each direction. A
// UDP address that has vanished causes no error, so missing replies are the only sign of it.
// The connection's owner calls NoteTraffic periodically, from one goroutine at a time.
func (c *Conn) NoteTraffic(fromClient, toClient int64, now time.Time) {
	w, o := &c.replies, c.endpoint.origin
	switch {
	case o.config.kind != Datagrams:
	case toClient != w.toClient:
		raise(&o.recent.worked)
		*w = replyWatch{fromClient: fromClient, toClient: toClient}
	case fromClient == w.fromClient:
	case w.waitingSince.IsZero():
		w.waitingSince = now
	case now.Sub(w.waitingSince) >= trialPeriod:
		raise(&o.recent.failed)
		*w = replyWatch{fromClient: fromClient, toClient: toClient}
	}
}
