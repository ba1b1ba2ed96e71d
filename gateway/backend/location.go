package backend

import (
	"errors"
	"sync/atomic"
	"time"
)

// Locations holds the state of the locations that contain backends. Both maps are keyed
// by Backend.Region and are independent of each other.
type Locations struct {
	// Avoided are the disabled locations. Pools choose a member in one of them only
	// if no other member is available. Open requests and connections continue.
	Avoided map[string]bool

	// Lost are the locations whose loss a drill simulates. Every new attempt to reach a
	// backend there fails like a refused connection. Pools do not consult this set. They
	// detect the loss through failed attempts, circuit breakers and probes, as in a real
	// outage.
	Lost map[string]bool
}

// ErrLost is the cause of a failed attempt at a backend in a lost location.
var ErrLost = errors.New("a drill simulates the loss of the backend's location")

// location is the state that all backends of one region share.
type location struct {
	avoided atomic.Bool
	lost    atomic.Bool
}

func (l *location) set(region string, all Locations) {
	l.avoided.Store(all.Avoided[region])
	l.lost.Store(all.Lost[region])
}

// SetLocations sets the state of all locations. When a location is no longer
// lost, the failures that the drill caused are cleared from the breakers of its
// backends, so that ending a drill restores service immediately.
func (b *Backends) SetLocations(all Locations) {
	b.mu.Lock()
	b.locations = all
	for region, l := range b.shared.locations {
		l.set(region, all)
	}
	b.mu.Unlock()
	b.Live().endDrills(time.Now())
}

// endDrills clears the simulated failures of backends that are no longer lost.
func (s *Set) endDrills(now time.Time) {
	for _, e := range s.endpoints {
		if !e.location.lost.Load() && e.circuit.drilled.CompareAndSwap(true, false) {
			e.circuit.reset("the drill has ended", now)
		}
	}
}

// Lost reports whether the named backend is in a lost location.
func (s *Set) Lost(name string) bool {
	t, known := s.Find(name)
	return known && t.single != nil && t.single.location.lost.Load()
}

// simulatedFailure returns the error of an attempt if e is in a lost location,
// and nil otherwise.
func (e *endpoint) simulatedFailure() error {
	if !e.location.lost.Load() {
		return nil
	}
	e.circuit.drilled.Store(true)
	return &ConnectError{Err: ErrLost}
}
