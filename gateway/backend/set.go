package backend

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/gateway/backend/breaker"
)

// Set holds the backends and pools of one plan. It is immutable, apart from the state
// that it shares with other Sets.
type Set struct {
	owner     *Backends
	targets   map[string]*Target // by lower-case name
	endpoints []*endpoint        // sorted by name
	compared  []*group           // the groups that have a comparison

	config Config
	near   map[string]int // the proximity rank of each region
}

// Find returns the backend or pool with the given name, ignoring case.
func (s *Set) Find(name string) (*Target, bool) {
	if t, ok := s.targets[name]; ok {
		return t, true
	}
	t, ok := s.targets[strings.ToLower(name)]
	return t, ok
}

// Status returns the status of all backends, sorted by name.
func (s *Set) Status(now time.Time) []Status {
	out := make([]Status, len(s.endpoints))
	for i, e := range s.endpoints {
		out[i] = e.status(now)
	}
	return out
}

func (e *endpoint) status(now time.Time) Status {
	out := Status{
		Backend: e.name, URL: e.url,
		Breaker: e.circuit.status(now), InFlight: int(e.counts.inFlight.Load()),
		Avoided: e.location.avoided.Load(), Lost: e.location.lost.Load(),
	}
	out.Recent, out.Total = e.counts.attemptCounts()
	out.Addresses, out.Lookup = e.origin.status(now)
	return out
}

// status returns the status of each address, and the error of the last lookup.
func (o *origin) status(now time.Time) (out []AddressStatus, lookupError string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.current.Load()
	if r == nil {
		return nil, o.lookupError
	}
	for _, a := range r.all {
		s := AddressStatus{
			Addr: a.addr, Pod: r.podName(a), Since: a.since, Failures: a.ejection.doublings(now), InFlight: a.pools.users() + int(a.conns.Load()),
			LastError: a.ejection.lastError, LastAt: a.ejection.lastErrorAt,
		}
		if len(r.all) > 1 && a.ejection.active(now) {
			s.Ejected = *a.ejection.until.Load()
		}
		out = append(out, s)
	}
	return slices.Clip(out), o.lookupError
}

// Breakers returns the backends that are not in their normal state, because their
// circuit breaker is not closed or an operator has disabled them.
func (s *Set) Breakers(now time.Time) []breaker.Entry {
	var out []breaker.Entry
	for _, e := range s.endpoints {
		one := breaker.Entry{Backend: e.name, Disabled: e.circuit.disabledFor(now) > 0, Status: e.circuit.status(now)}
		if one.Normal() {
			continue
		}
		if one.Disabled && one.State == breaker.Closed {
			one.Until = e.circuit.override.Load().DisabledUntil
		}
		out = append(out, one)
	}
	return out
}

// Status is a snapshot of a backend's state.
type Status struct {
	Backend   string
	URL       string // without user info and query
	Breaker   breaker.Status
	InFlight  int
	Avoided   bool // its location is in Locations.Avoided
	Lost      bool // its location is in Locations.Lost
	Addresses []AddressStatus
	Lookup    string // error of the last lookup; empty if it succeeded

	Recent, Total AttemptCounts // in about the last minute, and since the gateway started
}

// AddressStatus is a snapshot of the state of one backend address.
type AddressStatus struct {
	Addr      netip.AddrPort
	Pod       string    // name of the Kubernetes pod, if any
	Since     time.Time // when lookups began to return it
	Ejected   time.Time // end of the current ejection; zero if it is not ejected
	Failures  int       // recent ejections that still lengthen the next one
	InFlight  int
	LastError string
	LastAt    time.Time // time of LastError
}
