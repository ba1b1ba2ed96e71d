package beacon

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"meridian/geo/rtt"
)

// Limits for one period of tokenLifetime.
const (
	maxResolvers = 4       // resolver networks of one client network
	maxClients   = 1 << 14 // client networks
)

// resolverLimit limits the resolvers that a client network can register, however many
// tokens it has. It also filters repeated lookups, such as those for A and AAAA. Its
// zero value is ready.
type resolverLimit struct {
	mu        sync.Mutex
	since     time.Time
	resolvers map[netip.Prefix][]netip.Prefix // by client network
}

// admit reports whether a resolver should be recorded for a client.
func (l *resolverLimit) admit(client, resolver netip.Addr, now time.Time) bool {
	from, via := rtt.Network(client), rtt.Network(resolver)
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) >= tokenLifetime {
		l.since, l.resolvers = now, map[netip.Prefix][]netip.Prefix{}
	}
	seen := l.resolvers[from]
	if len(seen) >= maxResolvers || slices.Contains(seen, via) || seen == nil && len(l.resolvers) >= maxClients {
		return false
	}
	l.resolvers[from] = append(seen, via)
	return true
}
