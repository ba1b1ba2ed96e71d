package backend

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Balance is the method by which a pool chooses among equally preferred members.
type Balance string

// The balancing methods. All of them respect the members' weights.
const (
	RoundRobin    Balance = ""
	LeastRequests Balance = "leastRequests" // fewest requests, connections or UDP sessions in progress at this gateway
	Hash          Balance = "hash"          // consistent hash of Pool.HashHeader, or of the client's address
)

// selector holds the properties of a request or connection that influence which member
// and address it is sent to. The zero value selects round robin.
type selector struct {
	session string  // value of the client's session cookie
	balance Balance // RoundRobin if the pool hashes a value that the request lacks
	hash    uint64  // set if balance is Hash

	restricted
}

// selectorFor returns the selector of a request. It calls clientOf only if the pool
// hashes the client's address.
// It runs after the inbound policies, so set-header can derive the hashed header from any expression.
func (p *pool) selectorFor(r *http.Request, clientOf func(context.Context) netip.Addr) selector {
	var s selector
	switch {
	case p.config.Balance != Hash:
		s.balance = p.config.Balance
	case p.config.HashHeader == "":
		s = p.selectorForClient(clientOf(r.Context()))
	default:
		if value := strings.Join(r.Header[p.config.HashHeader], ", "); value != "" {
			s.balance, s.hash = Hash, hashOf(value)
		}
	}
	s.session = p.sessionFrom(r)
	return s
}

// selectorForClient returns the selector of a connection. p is nil if the target is not a
// pool.
func (p *pool) selectorForClient(client netip.Addr) selector {
	switch {
	case p == nil, p.config.Balance == Hash && !client.IsValid():
		return selector{}
	case p.config.Balance == Hash:
		return selector{balance: Hash, hash: hashAddr(client)}
	}
	return selector{balance: p.config.Balance}
}

// describe explains in words why m was chosen. It returns "" for plain round robin.
func (p *pool) describe(s selector, m *member) string {
	switch {
	case s.session == m.session:
		return "the session cookie " + p.config.SessionCookie + " selects it"
	case s.balance == LeastRequests:
		return fmt.Sprintf("it has the fewest requests in progress for its weight (%d)", m.counts.inFlight.Load())
	case s.balance == Hash && p.config.HashHeader != "":
		return "the hash of the header " + p.config.HashHeader + " selects it"
	case s.balance == Hash:
		return "the hash of the client address selects it"
	case p.config.Balance == Hash:
		return "it is next in round-robin order, because the request has no " +
			cmp.Or(p.config.HashHeader, "client address") + " to hash"
	}
	return ""
}

// share returns the member's weight within its group. In a group, either all weights are
// 0 or none is.
func (m *member) share() int64 { return int64(max(m.weight, 1)) }

// leastLoaded returns the bit set of the available members that are not in skip and have
// the fewest requests in progress for their weight.
// Streams and WebSockets count as requests. Members with equal loads take turns.
func (g *group) leastLoaded(skip uint64, now time.Time) (members uint64) {
	var bestLoad, bestShare int64
	for _, m := range g.members {
		if skip&m.bit != 0 || m.circuit.wait(now) != 0 {
			continue
		}
		load := m.counts.inFlight.Load()
		switch order := cmp.Compare(load*bestShare, bestLoad*m.share()); {
		case members == 0 || order < 0:
			members, bestLoad, bestShare = m.bit, load, m.share()
		case order == 0:
			members |= m.bit
		}
	}
	return members
}

// highestScore returns the available member that is not in skip and has the highest score
// for a hash, or nil if there is none.
//
// This is weighted rendezvous hashing. A score depends only on the hash and on the
// member's name and weight. All nodes therefore agree, and when a member leaves, only its
// own keys move.
func (g *group) highestScore(hash, skip uint64, now time.Time) (best *member) {
	bestScore := 0.0
	for _, m := range g.members {
		if skip&m.bit != 0 {
			continue
		}
		uniform := (float64(mix(hash^m.nameHash)>>12) + 0.5) / (1 << 52) // strictly between 0 and 1
		if score := float64(m.share()) / -math.Log(uniform); score > bestScore && m.circuit.wait(now) == 0 {
			best, bestScore = m, score
		}
	}
	return best
}

// order returns a copy of r whose addresses are sorted by the selector's preference, so
// that the balancing method also applies to a member whose name has several addresses.
// Equally loaded addresses take turns.
func (s selector) order(r *addressList, turn uint32) *addressList {
	type ranked struct {
		*address
		rank uint64
	}
	all := make([]ranked, len(r.all))
	for i := range all {
		a := r.all[(uint64(turn)+uint64(i))%uint64(len(all))]
		if s.balance == Hash {
			all[i] = ranked{a, mix(s.hash + hashAddr(a.addr.Addr()))}
		} else {
			all[i] = ranked{a, uint64(a.pools.users()) + uint64(a.conns.Load())}
		}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	sorted := &addressList{all: make([]*address, len(all))}
	for i, a := range all {
		sorted.all[i] = a.address
	}
	return sorted
}

// chooseFor picks an untried address for a selector. turn is the position in the
// round-robin order.
func (r *addressList) chooseFor(s selector, turn uint32, tried []*address, now time.Time) *address {
	if s.balance == RoundRobin {
		return r.choose(turn, tried, now)
	}
	return s.order(r, turn).choose(0, tried, now)
}

// hashOf returns the FNV-1a hash of data, with its bits mixed. It must never change,
// because nodes of different releases have to choose the same member.
func hashOf[T string | []byte](data T) uint64 {
	h := uint64(14695981039346656037)
	for i := range len(data) {
		h = (h ^ uint64(data[i])) * 1099511628211
	}
	return mix(h)
}

// hashAddr hashes an IP address. An IPv4 address and its IPv6-mapped form are equal.
func hashAddr(a netip.Addr) uint64 {
	b := a.As16()
	return hashOf(b[:])
}

// mix is the finalizer of SplitMix64, in which every input bit affects every output bit.
func mix(h uint64) uint64 {
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	return h ^ h>>31
}
