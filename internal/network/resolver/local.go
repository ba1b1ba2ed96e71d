package resolver

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"meridian/internal/network/dnswire"
)

// Local is the data of a name for which the caller is authoritative. It has either addresses or an
// alias.
type Local struct {
	Addrs []netip.Addr
	Alias dnswire.Name // looked up instead of the name
	TTL   time.Duration
}

func (l *Local) equal(o *Local) bool {
	if l == nil || o == nil {
		return l == o
	}
	return l.Alias == o.Alias && l.TTL == o.TTL && slices.Equal(l.Addrs, o.Addrs)
}

// SetLocal replaces the names that the servers are not asked about. What is cached for a name is
// discarded if its data changes. The resolver retains names.
func (r *Resolver) SetLocal(names map[dnswire.Name]*Local) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, e := range r.entries.All() {
		if !r.local[name].equal(names[name]) {
			e.families, e.borrowed, e.history = [2]family{}, [2]family{}, answerHistory{}
			if e.abort != nil {
				e.abort()
			}
			e.wake()
		}
	}
	r.local = names
}

// IsLocal reports whether SetLocal has provided the addresses of a name.
func (r *Resolver) IsLocal(name dnswire.Name) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.local[name] != nil && r.local[name].Alias == ""
}

// resolveLocal is like resolve, for a name with local data.
func (r *Resolver) resolveLocal(ctx context.Context, name dnswire.Name, l *Local, due [2]bool, shifts [2]int) resolution {
	if l.Alias != "" {
		found := r.resolve(ctx, l.Alias, "", due, shifts)
		for i := range found.results {
			found.results[i].ttl = min(found.results[i].ttl, l.TTL)
		}
		return found
	}
	found := fromHostsFile(name, l.Addrs)
	for i := range found.results {
		found.results[i].ttl, found.results[i].hasTTL = l.TTL, true
	}
	return found
}
