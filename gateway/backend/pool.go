package backend

import (
	"slices"
	"sync/atomic"
	"time"

	"meridian/gateway/breaker"
)

// pool chooses among members. It does not change; only rotors and circuits do.
type pool struct {
	members  []*member // in the order of groups
	groups   []*group
	status   int
	cookie   string
	sessions map[string]*member // by value of the session cookie
}

// member is a backend in a pool.
type member struct {
	*endpoint
	bit      uint64 // its bit in a set of members
	priority int
	weight   int
	rank     int
	session  string // value of the session cookie
}

// group has members that take turns. The next group is used only while no
// member of this one admits.
type group struct {
	members []*member
	turns   []*member
	rotor   *rotor

	byLatency bool // slower members are used only while no faster one admits
	tolerated time.Duration
}

// set returns the members of these names.
func (p *pool) set(names []string) (members uint64) {
	for _, name := range names {
		for _, m := range p.members {
			if m.name == name {
				members |= m.bit
			}
		}
	}
	return members
}

// ahead returns how far from the position at the next member is that may admit,
// without those in the set skip. nil: there is none.
func (g *group) ahead(at uint64, skip uint64, now time.Time) (uint64, *member) {
	n := uint64(len(g.turns))
	skip |= g.slower(skip, now)
	for i := range n {
		m := g.turns[(at+i)%n]
		if skip&m.bit != 0 {
			continue
		}
		if m.circuit.wait(now) == 0 {
			return i, m
		}
		skip |= m.bit
	}
	return 0, nil
}

// pick takes the next turn. The position moves after the chosen member, so that
// those that were passed over are next as soon as they admit.
func (g *group) pick(skip uint64, now time.Time) (*member, breaker.Permit) {
	for {
		at := g.rotor.at.Load()
		n, m := g.ahead(at, skip, now)
		if m == nil {
			return nil, breaker.Permit{}
		}
		if !g.rotor.at.CompareAndSwap(at, at+n+1) {
			continue
		}
		if p, ok := m.circuit.admit(now); ok {
			return m, p
		}
		skip |= m.bit
	}
}

// pick chooses a member: the session's, else the next of the first group that
// has one. Members in tried are chosen only if no other admits.
func (p *pool) pick(session string, tried uint64, now time.Time) (*member, breaker.Permit) {
	m, permit := p.other(session, tried, now)
	if m == nil && tried != 0 {
		return p.other(session, 0, now)
	}
	return m, permit
}

// other chooses among the members that are not in tried, in the order of
// exclusions.
func (p *pool) other(session string, tried uint64, now time.Time) (*member, breaker.Permit) {
	all, n := p.exclusions()
	for _, skip := range all[:n] {
		if m, permit := p.without(tried|skip, session, now); m != nil {
			return m, permit
		}
	}
	return nil, breaker.Permit{}
}

// exclusions returns n sets of members to leave out, to be tried in order until a
// member admits. Healthy members in enabled locations come first, then healthy
// ones in avoided locations, and then those whose probes fail.
func (p *pool) exclusions() (sets [4]uint64, n int) {
	switch failing, avoided := p.impaired(); {
	case failing|avoided == 0:
		return sets, 1
	case failing == 0 || avoided == 0:
		return [4]uint64{failing | avoided, 0}, 2
	default:
		return [4]uint64{failing | avoided, failing, avoided, 0}, 4
	}
}

// impaired returns the members whose probes fail, and those in avoided locations.
func (p *pool) impaired() (failing, avoided uint64) {
	for _, m := range p.members {
		if m.probes.failing.Load() {
			failing |= m.bit
		}
		if m.location.avoided.Load() {
			avoided |= m.bit
		}
	}
	return failing, avoided
}

// without chooses among the members that are not in skip.
func (p *pool) without(skip uint64, session string, now time.Time) (*member, breaker.Permit) {
	if m := p.sessions[session]; m != nil && skip&m.bit == 0 {
		if permit, ok := m.circuit.admit(now); ok {
			return m, permit
		}
	}
	for _, g := range p.groups {
		if m, permit := g.pick(skip, now); m != nil {
			return m, permit
		}
	}
	return nil, breaker.Permit{}
}

// others reports whether a member besides e admits that is not in tried.
func (t *Target) others(e *endpoint, tried uint64, now time.Time) bool {
	return t.pool != nil && slices.ContainsFunc(t.pool.members, func(m *member) bool {
		return m.endpoint != e && tried&m.bit == 0 && m.circuit.wait(now) == 0
	})
}

// rotor is the position in a schedule. It is kept when the plan changes.
type rotor struct{ at atomic.Uint64 }

// sequence distributes indexes by weight as evenly as possible: at each step
// every index gains its weight, the greatest (the first of equals) is taken and
// the sum is subtracted from it. Its length is the sum divided by the greatest
// common divisor. Indexes without weight do not appear, unless none has any:
// then all appear once.
func sequence(weights []int) []int {
	sum, divisor := 0, 0
	for _, w := range weights {
		sum += w
		divisor = gcd(divisor, w)
	}
	if sum == 0 {
		weights, sum, divisor = slices.Repeat([]int{1}, len(weights)), len(weights), 1
	}
	gained := make([]int, len(weights))
	out := make([]int, 0, sum/max(divisor, 1))
	for range cap(out) {
		best := -1
		for i, w := range weights {
			gained[i] += w
			if w > 0 && (best < 0 || gained[i] > gained[best]) {
				best = i
			}
		}
		gained[best] -= sum
		out = append(out, best)
	}
	return out
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
