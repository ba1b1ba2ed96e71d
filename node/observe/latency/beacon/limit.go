package beacon

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"meridian/routing/geo/rtt"
)

// Limits for one period of tokenLifetime.
const (
	maxResolvers = 4       // resolver networks of one client network
	maxClients   = 1 << 14 // client networks

	// A single operator can send from all the networks of an IPv6 /32.
	blockBits       = 32
	maxBlockClients = maxClients / 16
)

// resolverLimit limits the resolvers that a client network can register, however many
// tokens it has. It also filters repeated lookups, such as those for A and AAAA. Its
// zero value is ready.
type resolverLimit struct {
	mu        sync.Mutex
	since     time.Time
	resolvers map[netip.Prefix][]netip.Prefix // by client network
	perBlock  map[netip.Prefix]int            // number of client networks in each IPv6 block
}

// admit reports whether a resolver should be recorded for a client.
func (l *resolverLimit) admit(client, resolver netip.Addr, now time.Time) bool {
	from, via := rtt.Network(client), rtt.Network(resolver)
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) >= tokenLifetime {
		l.since, l.resolvers, l.perBlock = now, map[netip.Prefix][]netip.Prefix{}, map[netip.Prefix]int{}
	}
	seen := l.resolvers[from]
	if len(seen) >= maxResolvers || slices.Contains(seen, via) || seen == nil && !l.reserve(from) {
		return false
	}
	l.resolvers[from] = append(seen, via)
	return true
}

// reserve reports whether there is room for another client network.
func (l *resolverLimit) reserve(client netip.Prefix) bool {
	if len(l.resolvers) >= maxClients {
		return false
	}
	if client.Addr().Is4() {
		return true
	}
	block := netip.PrefixFrom(client.Addr(), blockBits).Masked()
	l.perBlock[block]++
	return l.perBlock[block] <= maxBlockClients
}
