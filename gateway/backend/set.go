package backend

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"meridian/gateway/breaker"
)

// Set has the backends and pools of one plan. It does not change; only the
// parts that its backends share with other sets do.
type Set struct {
	owner   *Backends
	targets map[string]*Target // by name in lower case
	ends    []*endpoint        // by name
}

// Find returns the backend or pool of a name, without regard to case.
func (s *Set) Find(name string) (*Target, bool) {
	if t, ok := s.targets[name]; ok {
		return t, true
	}
	t, ok := s.targets[strings.ToLower(name)]
	return t, ok
}

// Status returns the backends by name.
func (s *Set) Status(now time.Time) []Status {
	out := make([]Status, len(s.ends))
	for i, e := range s.ends {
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
	out.Addresses, out.Lookup = e.origin.status(now)
	return out
}

// status describes the addresses.
func (o *origin) status(now time.Time) (out []AddressStatus, complaint string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.now.Load()
	if r == nil {
		return nil, o.complaint
	}
	for _, a := range r.all {
		s := AddressStatus{
			Addr: a.addr, Since: a.since, Failures: a.bad.doublings(now), InFlight: a.lines.users() + int(a.conns.Load()),
			LastError: a.bad.failure, LastAt: a.bad.failed,
		}
		if len(r.all) > 1 && a.bad.active(now) {
			s.Ejected = *a.bad.ends.Load()
		}
		out = append(out, s)
	}
	return slices.Clip(out), o.complaint
}

// Breakers returns everything that is not in its normal state: breakers that
// are not closed, and backends that operators have disabled.
func (s *Set) Breakers(now time.Time) []breaker.Entry {
	var out []breaker.Entry
	for _, e := range s.ends {
		one := breaker.Entry{Backend: e.name, Disabled: e.circuit.disabled(now) > 0, Status: e.circuit.status(now)}
		if one.Calm() {
			continue
		}
		if o := e.circuit.order.Load(); one.Disabled && one.State == breaker.Closed && o != nil {
			one.Until = o.DisabledUntil
		}
		out = append(out, one)
	}
	return out
}

// Status is the state of a backend at one time.
type Status struct {
	Backend   string
	URL       string // without user and query
	Breaker   breaker.Status
	InFlight  int
	Avoided   bool // its location is in Locations.Avoided
	Lost      bool // its location is in Locations.Lost
	Addresses []AddressStatus
	Lookup    string // error of the last lookup; "": none
}

// AddressStatus is an address of a backend.
type AddressStatus struct {
	Addr      netip.AddrPort
	Since     time.Time // when it appeared in the answers
	Ejected   time.Time // ejected until then; zero: it is not
	Failures  int       // ejections that are still in effect
	InFlight  int
	LastError string
	LastAt    time.Time // of LastError
}
