package gateway

import (
	"sync/atomic"
	"time"
)

// State is the state of a gateway's location.
type State struct {
	Off    bool      // the location is disabled, by disableGateway or a drill
	NoPlan bool      // if Off, the reason is that the node has no plan to serve
	Since  time.Time // if Off, when it was disabled, which also identifies the period
}

// availability tracks whether the gateway wants clients. It determines the response on
// the status paths. The zero value is a gateway in service.
type availability struct {
	off        atomic.Pointer[State]     // nil unless the location is disabled
	leaving    atomic.Bool               // takes precedence over off
	lastClient atomic.Pointer[time.Time] // see Gateway.NoteClient
}

// Apply sets whether the gateway's location is disabled. It is safe to call repeatedly
// with the same state.
func (g *Gateway) Apply(s State) {
	if !s.Off {
		g.availability.off.Store(nil)
		return
	}
	g.availability.off.Store(&s)
	g.stats.Late.Begin(s.Since)
}

// leave marks the gateway as leaving, which cannot be undone. Open connections are closed
// over the duration spread.
func (g *Gateway) leave(spread time.Duration) {
	g.conns.Recycle(0, spread)
	g.availability.leaving.Store(true)
}

// headerValue returns the value of the Meridian-Gateway header, or "" if the gateway is
// in service.
func (a *availability) headerValue() string {
	switch s := a.off.Load(); {
	case a.leaving.Load():
		return "leaving"
	case s == nil:
		return ""
	case s.NoPlan:
		return "no-plan"
	}
	return "disabled"
}

func (g *Gateway) notReady() (aside, stale bool) {
	if g.opts.NotReady == nil {
		return false, false
	}
	return g.opts.NotReady()
}

// NoteServed records that this node is serving a request or connection, for
// Counts.ServedWhileOff. A disabled location still serves requests for its direct name
// and requests that peers relay to it.
func (g *Gateway) NoteServed() {
	if g.availability.off.Load() != nil && !g.availability.leaving.Load() {
		g.stats.ServedWhileOff.Store(new(time.Now()))
	}
}

// NoteClient records that a client has sent a request or opened a connection, for Leave.
func (g *Gateway) NoteClient() {
	if g.availability.leaving.Load() {
		g.availability.lastClient.Store(new(time.Now()))
	}
}
