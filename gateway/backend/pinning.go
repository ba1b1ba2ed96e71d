package backend

import (
	"net/http"
	"time"

	"meridian/gateway/record"
)

// pinWait is how long a request waits while another request of the same client uses their
// pinned connection. After that it gets a connection of its own, which is not logged in.
const pinWait = 2 * time.Second

// Unpin closes the backend connections that are pinned to a client connection. Those that
// are in use are closed when their requests finish.
func (b *Backends) Unpin(id record.ConnID) { b.pins.removeClient(id) }

// loadPins finds the request's record and the pins of its client. If one of them leads to
// a member of the pool, the request prefers that member, as with session affinity.
func (x *callState) loadPins() {
	holder := record.HolderOf(x.req.Context())
	if holder == nil {
		return
	}
	if x.record = holder.Record(); !x.record.Pinned {
		return
	}
	p := x.target.pool
	if p == nil {
		x.pins = x.target.single.pins.of(x.record.Client)
		return
	}
	x.pins = p.members[0].pins.of(x.record.Client)
	for _, pinned := range x.pins {
		for _, m := range p.members {
			if m.name == pinned.backend {
				x.selector.session = m.session
				return
			}
		}
	}
}

// choosePinning decides whether the outgoing request r needs a pinned connection to e. It
// does if r carries connection-based credentials, or if the client has logged in to e
// before. choosePinning returns the HTTP version to use instead of v, and the address that
// the client is already pinned to, if any.
func (x *callState) choosePinning(r *http.Request, e *endpoint, v httpVersion) (httpVersion, *address) {
	x.private = record.HasConnectionAuth(r.Header)
	if !x.private && x.pins == nil {
		return v, nil
	}
	// Servers refuse connection-based authentication over HTTP/2, but gRPC has no choice.
	pinnedVersion := http1
	if x.grpc {
		pinnedVersion = v
	}
	for _, p := range x.pins {
		if p.origin == e.origin && p.version == pinnedVersion {
			x.private = true
			return pinnedVersion, p.address
		}
	}
	if x.private {
		return pinnedVersion, nil
	}
	return v, nil
}

// nextPreferring is like next, but begins with pinned unless that is nil.
func (it *addressIterator) nextPreferring(pinned *address, o *origin, now time.Time) *address {
	if pinned == nil || it.n > 0 {
		return it.next(o, now)
	}
	it.tried[0], it.n = pinned, 1
	return pinned
}

// connsFor returns the connection pool that the request uses for the address a. A request
// that needs a private connection gets the one that is pinned to its client if possible,
// and otherwise one that is closed after the response.
func (x *callState) connsFor(e *endpoint, a *address, v httpVersion, now time.Time) *connPool {
	o := e.origin
	if !x.private {
		return o.poolFor(a, v, now)
	}
	if x.record != nil && x.record.Client.Conn != (record.ConnID{}) {
		x.record.Pinned = true
		if conns := e.pins.obtain(x.record.Client, e, a, v, now); x.awaitTurn(conns) {
			return conns
		}
	}
	conns := &connPool{transport: o.newTransport(a, v)}
	conns.retired.Store(true)
	return conns
}

// awaitTurn waits until no other request uses a pinned HTTP/1.1 connection. It returns
// false if that takes too long.
func (x *callState) awaitTurn(conns *connPool) bool {
	if conns.turn == nil {
		return true
	}
	select {
	case conns.turn <- struct{}{}:
		return true
	default:
	}
	select {
	case conns.turn <- struct{}{}:
		return true
	case <-time.After(pinWait):
	case <-x.req.Context().Done():
	}
	return false
}
