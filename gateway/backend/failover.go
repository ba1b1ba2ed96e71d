package backend

import (
	"slices"
	"strings"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
)

// Failover is offered a request that has not been sent and has no usable backend left. body
// is the request body if Do has buffered it. If Relay returns true, Do returns
// record.ErrRelayed. Otherwise it continues with the backends that are down. optional is true
// if a usable backend is left, but should be reached through the gateways of its own region.
type Failover interface {
	Relay(t *Target, body []byte, optional bool) bool
}

// connectFailureMemory is how long a failed connection keeps a backend in Set.Unusable.
const connectFailureMemory = 5 * time.Second

// healthy reports whether the backend is neither down nor possibly private to its location.
func (e *endpoint) healthy() bool { return !e.down() && !e.probes.unreached.Load() }

// usable reports whether a request to the backend can be expected to succeed.
func (e *endpoint) usable(now time.Time) bool {
	return e.healthy() && e.circuit.wait(now) == 0
}

// Usable reports whether the target has a backend that is enabled and healthy, and whose
// circuit breaker admits requests.
func (t *Target) Usable(now time.Time) bool { return t.UsableFor(nil, now) }

// UsableFor is like Usable, but ignores the backends that r denies. r may be nil.
func (t *Target) UsableFor(r record.Restriction, now time.Time) bool {
	return t.invalid == nil && t.usableExcept(t.restrict(r).denied, now)
}

// OffersRelay reports whether a request would be offered to Call.Failover before its first attempt.
func (t *Target) OffersRelay(rec *record.Record, now time.Time) bool {
	x := callState{target: t, record: rec}
	return t.invalid != nil || !t.usableExcept(t.restrict(rec.Restriction).denied|x.behindGateways(), now)
}

func (t *Target) usableExcept(tried uint64, now time.Time) bool {
	if t.pool == nil {
		return tried == 0 && t.single.usable(now)
	}
	return slices.ContainsFunc(t.pool.members, func(m *member) bool { return tried&m.bit == 0 && m.usable(now) })
}

// privateMembers returns the members that only their own location can reach. Trying them
// after a failure would cost a connect timeout each. p may be nil.
func (p *pool) privateMembers() (members uint64) {
	if p == nil {
		return 0
	}
	for _, m := range p.members {
		if m.probes.private.Load() {
			members |= m.bit
		}
	}
	return members
}

// HasPrivate reports whether the target has a backend that only another location can reach.
func (t *Target) HasPrivate() bool {
	return t.pool.privateMembers() != 0 || t.single != nil && t.single.probes.private.Load()
}

// behindGateways returns the members that should be reached through the gateways of their own
// regions, because only those keep a region within its capacity.
func (x *callState) behindGateways() uint64 {
	if x.target.pool == nil || !x.steered() || !x.record.Steering.Limited {
		return 0
	}
	return x.target.pool.distant
}

// distantMembers returns the members of other regions that have the priority of a local one.
func distantMembers(members []*member) (distant uint64) {
	for _, m := range members {
		if m.rank > 0 && m.region != "" && slices.ContainsFunc(members, func(o *member) bool { return o.rank == 0 && o.priority == m.priority }) {
			distant |= m.bit
		}
	}
	return distant
}

// failOver reports whether Call.Failover has taken the request. failure is the
// error of the last attempt, or nil before the first.
func (x *callState) failOver(failure error, now time.Time) bool {
	t, f := x.target, x.call.Failover
	if f == nil || x.sends > 0 || failure != nil && !x.nothingSent(failure) {
		return false
	}
	if (failure == nil || t.pool != nil) && t.usableExcept(x.tried|x.selector.denied|x.behindGateways(), now) {
		return false
	}
	var body []byte
	if x.body != nil {
		body = x.body.buffered
	}
	x.call.Failover = nil
	return f.Relay(t, body, t.pool != nil && t.usableExcept(x.tried|x.selector.denied, now))
}

// UsableElsewhere reports whether the target has a backend for another gateway, given the
// result of Set.Unusable there.
//
// A backend whose own responses have opened its circuit breaker here does not count.
// Reaching it through another gateway would defeat the breaker.
func (t *Target) UsableElsewhere(r record.Restriction, unusable map[string]bool, now time.Time) bool {
	usable := func(e *endpoint) bool {
		if r != nil && e.region != "" && r.Access(e.region, "").Denied() { // other backends depend on the gateway
			return false
		}
		return !unusable[strings.ToLower(e.name)] && (e.circuit.wait(now) == 0 || e.connectFailure() != nil)
	}
	if t.pool == nil {
		return t.invalid == nil && usable(t.single)
	}
	return slices.ContainsFunc(t.pool.members, func(m *member) bool { return usable(m.endpoint) })
}

// connectFailure returns the current failures if the last attempt could not connect.
func (e *endpoint) connectFailure() *Unresponsive {
	if u := e.circuit.unresponsive.Load(); u != nil && u.Reason == breaker.BackendConnectionFailure {
		return u
	}
	return nil
}

// Unusable lists, in lower case, the backends for which other gateways should not relay
// requests to this one.
func (s *Set) Unusable(now time.Time) (names []string) {
	for _, e := range s.endpoints {
		failed := e.connectFailure()
		if !e.usable(now) || e.location.lost.Load() || failed != nil && now.Sub(failed.Last) < connectFailureMemory {
			names = append(names, strings.ToLower(e.name))
		}
	}
	return names
}
