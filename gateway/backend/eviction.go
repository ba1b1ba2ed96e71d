package backend

import (
	"net/netip"
	"slices"
	"time"

	"meridian/gateway/backend/breaker"
)

// The reasons for which an open connection is evicted from its backend.
const (
	EvictedDown     = "backend_down"     // its probes fail
	EvictedTripped  = "backend_tripped"  // its circuit breaker is open
	EvictedDisabled = "backend_disabled" // an operator has disabled it
	EvictedStandby  = "backend_standby"  // its location is no longer the active one
	EvictedRemoved  = "backend_removed"  // it has left the plan or the pool, or no longer has the connection's address
)

// attachment ties a TCP connection, UDP session or tunnel to the backend that it was
// opened to, so that its owner can find out when to end it.
type attachment struct {
	backend *endpoint // as in the latest Set that contained it
	opened  *endpoint // as in the Set that the connection was opened in
	pool    string    // name of the pool that chose the backend; empty if there was none
	addr    netip.AddrPort

	lastResort bool      // the backend's probes have been failing since before the connection was opened
	since      time.Time // when Evicted first found the backend unavailable; zero while it is available
}

func (t *Target) attach(e *endpoint, a *address) attachment {
	out := attachment{backend: e, opened: e, addr: a.addr, lastResort: e.probeFails(a)}
	if t.pool != nil {
		out.pool = t.name
	}
	return out
}

// probeFails reports whether the probes of the backend, or of its address a, fail.
func (e *endpoint) probeFails(a *address) bool { return e.probes.failing.Load() || a.failing.Load() }

// Evicted returns why the connection must be closed now, or "" if it may stay open. That
// is the case once its backend has been unavailable for Backend.CloseAfter, or has an
// override with CloseConnections.
//
// The connection's owner calls Evicted periodically, from one goroutine at a time. Polling
// keeps all bookkeeping out of the opening and closing of connections.
func (a *attachment) Evicted(now time.Time) string {
	if a.opened.owner == nil { // a plain URL
		return ""
	}
	pool, planned := a.follow(a.opened.owner.Live())
	e := a.backend
	if e.circuit.override.Load().CloseConnections && e.circuit.disabledFor(now) > 0 {
		return EvictedDisabled
	}
	grace, evictable := e.evictionGrace()
	why := EvictedRemoved
	if evictable && planned {
		why = a.unavailable(pool, now)
	}
	if !evictable || why == "" {
		a.since = time.Time{}
		return ""
	}
	if a.since.IsZero() {
		a.since = now
	}
	if now.Sub(a.since) < grace {
		return ""
	}
	return why
}

// evictionGrace returns how long connections stay open after e has become unavailable. ok
// is false if they stay open indefinitely.
func (e *endpoint) evictionGrace() (grace time.Duration, ok bool) {
	if e.config.CloseAfter != nil {
		return *e.config.CloseAfter, true
	}
	return 0, e.origin.config.kind == Datagrams
}

// follow looks up the backend and its pool in the live Set. planned is false if the
// backend was removed from the plan or from that pool, or has another host or port now.
func (a *attachment) follow(live *Set) (p *pool, planned bool) {
	t, known := live.Find(a.opened.name)
	if !known || t.single == nil {
		return nil, false
	}
	a.backend = t.single
	if a.backend.scheme != a.opened.scheme || a.backend.origin.config.target != a.opened.origin.config.target {
		return nil, false
	}
	if t, known = live.Find(a.pool); !known || t.pool == nil {
		return nil, true
	}
	return t.pool, slices.ContainsFunc(t.pool.members, func(m *member) bool { return m.endpoint == a.backend })
}

// unavailable returns why a backend that is still in the plan should lose the connection,
// or "" if it should not. p is its pool, or nil.
func (a *attachment) unavailable(p *pool, now time.Time) string {
	e := a.backend
	switch e.circuit.rejectReason(now) {
	case "disabled":
		return EvictedDisabled
	case breaker.Open.String(), breaker.ForcedOpen.String():
		return EvictedTripped
	}
	list := e.origin.current.Load()
	if list == nil { // the backend's settings have changed, and its first lookup is still running
		return ""
	}
	i := slices.IndexFunc(list.all, func(x *address) bool { return x.addr == a.addr })
	if i < 0 {
		return EvictedRemoved
	}
	if !e.probeFails(list.all[i]) {
		a.lastResort = false
		return ""
	}
	// A failing backend still gets new clients if there is no healthy one. Those must not
	// be evicted in a loop, and a UDP session would gain nothing from starting again.
	if e.probes.failing.Load() && (a.lastResort || e.origin.config.kind == Datagrams) && !p.hasHealthyMember(now) {
		return ""
	}
	return EvictedDown
}

// hasHealthyMember reports whether a new connection would reach a member that is not
// down. p may be nil.
func (p *pool) hasHealthyMember(now time.Time) bool {
	return p != nil && slices.ContainsFunc(p.members, func(m *member) bool {
		return !m.down() && !m.location.lost.Load() && m.circuit.wait(now) == 0
	})
}
