package gateway

import (
	"sync"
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
	mu      sync.Mutex // held while updating current
	current atomic.Pointer[drainState]

	lastClient atomic.Pointer[time.Time] // see Gateway.NoteClient
}

// drainState describes a gateway that is disabled or leaving. It is immutable.
type drainState struct {
	State
	leaving bool
}

// Apply sets whether the gateway's location is disabled. It is safe to call repeatedly
// with the same state.
func (g *Gateway) Apply(s State) {
	g.availability.apply(s)
	if s.Off {
		g.stats.Late.Begin(s.Since)
	}
}

func (a *availability) apply(s State) {
	a.mu.Lock()
	defer a.mu.Unlock()
	old := a.current.Load()
	if old != nil && old.leaving {
		return
	}
	if !s.Off {
		a.current.Store(nil)
		return
	}
	a.current.Store(&drainState{State: s})
}

// leave marks the gateway as leaving, which cannot be undone. Open connections are closed
// over the duration spread.
func (g *Gateway) leave(spread time.Duration) {
	g.conns.Recycle(0, spread)
	g.availability.mu.Lock()
	defer g.availability.mu.Unlock()
	g.availability.current.Store(&drainState{leaving: true})
}

// headerValue returns the value of the Meridian-Gateway header, or "" if the gateway is
// in service.
func (a *availability) headerValue() string {
	s := a.current.Load()
	switch {
	case s == nil:
		return ""
	case s.leaving:
		return "leaving"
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
	if s := g.availability.current.Load(); s != nil && s.Off {
		g.stats.ServedWhileOff.Store(new(time.Now()))
	}
}

// NoteClient records that a client has sent a request or opened a connection, for Leave.
func (g *Gateway) NoteClient() {
	if s := g.availability.current.Load(); s != nil && s.leaving {
		g.availability.lastClient.Store(new(time.Now()))
	}
}
