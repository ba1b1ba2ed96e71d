package backend

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"meridian/gateway/backend/breaker"
)

// pool picks a member for each attempt. It is immutable, apart from the cursors and
// circuits that it points to.
type pool struct {
	config   Pool
	members  []*member // sorted by group
	groups   []*group
	distant  uint64             // see distantMembers
	sessions map[string]*member // by session cookie value
	clientOf func(context.Context) netip.Addr
}

// member is a backend in a pool.
type member struct {
	*endpoint
	bit      uint64 // its bit in a bit set of members
	priority int
	weight   int
	rank     int
	session  string // session cookie value that selects this member
	nameHash uint64 // seed of its scores in a pool that hashes

	// These fields are nil unless the member is compared with others.
	group *group
	stats *memberStats
}

// group holds equally preferred members, which share requests by the pool's Balance.
// A group is used only when no member of an earlier group is available.
type group struct {
	members  []*member
	schedule []*member
	cursor   *cursor

	comparison *comparison // nil unless there are several members that serve HTTP

	byLatency bool // use slower members only when no faster one is available
	tolerance time.Duration

	cursorKey, comparisonKey string // in sharedState
}

// memberBits returns the bit set of the members with the given names.
func (p *pool) memberBits(names []string) (members uint64) {
	for _, name := range names {
		for _, m := range p.members {
			if m.name == name {
				members |= m.bit
			}
		}
	}
	return members
}

// nextAvailable returns the member for s among those that are not in skip and whose
// circuits may admit a request, or nil if there is none. If several are equally suitable,
// it returns the first at or after schedule position at. steps is the distance from at to
// just past that member, or 0 if the schedule played no part.
func (g *group) nextAvailable(s selector, at uint64, skip uint64, now time.Time) (steps uint64, _ *member) {
	n := uint64(len(g.schedule))
	skip |= g.slowMembers(skip, now)
	switch s.balance {
	case Hash:
		return 0, g.highestScore(s.hash, skip, now)
	case LeastRequests:
		skip = ^g.leastLoaded(skip, now)
	}
	for i := range n {
		m := g.schedule[(at+i)%n]
		if skip&m.bit != 0 {
			continue
		}
		if s.balance == LeastRequests || m.circuit.wait(now) == 0 { // leastLoaded has checked the circuit
			return i + 1, m
		}
		skip |= m.bit
	}
	return 0, nil
}

// pick picks the next available member and obtains a permit from its circuit. It moves
// the cursor just past that member, so skipped members get their next turn as soon as
// they are available again.
func (g *group) pick(s selector, skip uint64, now time.Time) (*member, breaker.Permit) {
	for {
		at := g.cursor.pos.Load()
		steps, m := g.nextAvailable(s, at, skip, now)
		if m == nil {
			return nil, breaker.Permit{}
		}
		if steps > 0 && !g.cursor.pos.CompareAndSwap(at, at+steps) {
			continue
		}
		if p, ok := m.circuit.admit(now); ok {
			return m, p
		}
		skip |= m.bit
	}
}

// pick picks the member that the session is bound to, or else the next member of the
// first group with an available one. It picks a member in tried only if no other is
// available.
func (p *pool) pick(s selector, tried uint64, now time.Time) (*member, breaker.Permit) {
	m, permit := p.pickUntried(s, tried, now)
	if m == nil && tried != 0 {
		return p.pickUntried(s, 0, now)
	}
	return m, permit
}

// pickUntried picks a member that is not in tried, in the order of preference that
// exclusions defines.
func (p *pool) pickUntried(s selector, tried uint64, now time.Time) (*member, breaker.Permit) {
	all, n := p.exclusions(s.avoided)
	for _, skip := range all[:n] {
		if m, permit := p.pickExcept(tried|skip|s.denied, s, now); m != nil {
			return m, permit
		}
	}
	return nil, breaker.Permit{}
}

// exclusions returns n bit sets of members to skip. The caller tries each in turn until
// it finds an available member. This prefers healthy members in enabled locations, then
// healthy members in avoided locations, and then members that are down.
func (p *pool) exclusions(alsoAvoided uint64) (sets [4]uint64, n int) {
	failing, avoided := p.impaired()
	switch avoided |= alsoAvoided; {
	case failing|avoided == 0:
		return sets, 1
	case failing == 0 || avoided == 0:
		return [4]uint64{failing | avoided, 0}, 2
	default:
		return [4]uint64{failing | avoided, failing, avoided, 0}, 4
	}
}

// impaired returns the members that are down, and those that are new or in avoided locations.
func (p *pool) impaired() (failing, avoided uint64) {
	for _, m := range p.members {
		if m.down() {
			failing |= m.bit
		}
		if m.location.avoided.Load() || m.probes.added.Load() {
			avoided |= m.bit
		}
	}
	return failing, avoided
}

// pickExcept picks a member that is not in skip.
func (p *pool) pickExcept(skip uint64, s selector, now time.Time) (*member, breaker.Permit) {
	if m := p.sessions[s.session]; m != nil && skip&m.bit == 0 {
		if permit, ok := m.circuit.admit(now); ok {
			return m, permit
		}
	}
	for _, g := range p.groups {
		if m, permit := g.pick(s, skip, now); m != nil {
			return m, permit
		}
	}
	return nil, breaker.Permit{}
}

// hasAlternative reports whether the target has an available member other than e that
// is not in tried.
func (t *Target) hasAlternative(e *endpoint, tried uint64, now time.Time) bool {
	return t.pool != nil && slices.ContainsFunc(t.pool.members, func(m *member) bool {
		return m.endpoint != e && tried&m.bit == 0 && m.circuit.wait(now) == 0
	})
}

// cursor is the position in a group's round-robin schedule. It survives plan changes.
type cursor struct{ pos atomic.Uint64 }

// smoothSequence returns one cycle of smooth weighted round robin, as indexes into
// weights. In each step every index gains its weight, the index with the highest total
// is chosen (the first on a tie), and the sum of all weights is subtracted from its
// total.
//
// The length of the cycle is the sum of the weights divided by their greatest common
// divisor. Indexes with weight 0 are left out, unless all weights are 0, in which case
// each index appears once.
func smoothSequence(weights []int) []int {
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
