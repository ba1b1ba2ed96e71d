package backend

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	"meridian/gateway/backend/breaker"
	"meridian/gateway/record"
)

// steered reports whether the request may be diverted from an outlier.
func (x *callState) steered() bool {
	return x.record != nil && x.record.Steering.Apply && len(x.pins) == 0
}

// divert returns the member to use after the pool has picked m. That is another member of the
// group if m is an outlier and has had its share, or if nothing succeeds there.
func (x *callState) divert(m *member, permit breaker.Permit, now time.Time) (*member, breaker.Permit) {
	x.divertedFrom = nil
	if m.stats == nil || !x.steered() || permit.Probe() {
		return m, permit
	}
	state := &m.stats.decision.Load().State
	bound := x.isBound(m)
	if !m.outage().Diverts(state, x.mayRepeat(), bound, now) && (bound && !state.MostlyFails || m.stats.valve.Admit()) {
		return m, permit
	}
	s := x.selector.divertedFrom(m, x.record.Steering.Client)
	other, otherPermit := m.group.pick(s, x.tried|m.unfitSiblings(s.restricted), now)
	if other == nil {
		return m, permit
	}
	m.circuit.record(permit, breaker.Outcome{Ignored: true}, now)
	x.divertedFrom = m
	return other, otherPermit
}

// isBound reports whether the request may belong to a session that only m knows.
func (x *callState) isBound(m *member) bool {
	return x.selector.session == m.session || x.selector.balance == Hash && x.record.Steering.Session
}

// divertedFrom returns the selector that chooses a replacement for m. The requests of one session
// all get the same replacement.
func (s selector) divertedFrom(m *member, client netip.Addr) selector {
	if s.session == m.session && s.balance != Hash {
		s.balance, s.hash = Hash, hashAddr(client)
	}
	return s
}

// unfitSiblings returns the bit set of the members of m's group that must not replace it.
func (m *member) unfitSiblings(r restricted) uint64 {
	unfit := m.bit | m.stats.excluded.Load() | r.denied | r.avoided
	for _, other := range m.group.members {
		if !other.healthy() || other.location.avoided.Load() || other.isOutlier() {
			unfit |= other.bit
		}
	}
	return unfit
}

// bindSession binds the client to m, which may be nil. A diverted client stays bound to the
// outlier until the move is known to help, so that the move can be measured and undone.
func (x *callState) bindSession(res *http.Response, m *member) {
	from := x.divertedFrom
	if m != nil && (from == nil || x.selector.session != from.session || from.stats.decision.Load().Helps) {
		x.target.pool.setSessionCookie(res, m, x.selector.session, x.req)
	}
}

// explainOutliers describes the outliers of a pool. If the request would usually be diverted, it
// moves the choice and returns the reason.
func (p *pool) explainOutliers(out []MemberExplanation, s selector, steering record.Steering, now time.Time) (basis string) {
	for i, m := range p.members {
		if !m.isOutlier() {
			continue
		}
		o := m.stats.decision.Load()
		out[i].Outlier = o.String()
		_, other := m.group.nextAvailable(s.divertedFrom(m, steering.Client), m.group.cursor.pos.Load(), m.unfitSiblings(s.restricted), now)
		switch {
		case !steering.Apply, other == nil, o.Share() > 0.5:
		case out[i].Why == whyChosen:
			out[i].Why, out[slices.Index(p.members, other)].Why = whyOutlier, whyChosen
			basis = "it replaces the outlier " + m.name
		case out[i].Why == whyNext:
			out[i].Why = whyOutlier
		}
	}
	return basis
}
