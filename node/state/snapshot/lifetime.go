package snapshot

import (
	"math"
	"sync/atomic"
	"time"

	"meridian/dnsserver"
	"meridian/internal/network/dnswire"
	"meridian/internal/network/resolver"
	"meridian/routing"
)

// ExpiredTTL is the TTL, in seconds, of addresses that are still returned after their
// lookup could not be renewed.
const ExpiredTTL = 5

// Lifetime says how long the addresses of a flattened name remain valid. Each lookup
// updates it in place, without a publish. It is empty before the first lookup.
type Lifetime struct {
	atomic.Pointer[[2]resolver.Lifetime]
}

// Left implements dnsserver.Lifetime.
func (l *Lifetime) Left(f routing.Family, now time.Time) uint32 {
	known := l.Load()
	if known == nil || !now.Before(known[f].Until) {
		return ExpiredTTL
	}
	left := min(known[f].Until.Sub(now), known[f].TTL) / time.Second
	return uint32(max(1, left)) //nolint:gosec // resolvers bound it
}

// shortest is the lifetime of an answer that has the addresses of several names.
type shortest []*Lifetime

// Left implements dnsserver.Lifetime.
func (s shortest) Left(f routing.Family, now time.Time) uint32 {
	left := uint32(math.MaxUint32)
	for _, l := range s {
		left = min(left, l.Left(f, now))
	}
	return left
}

// locationLifetimes returns the lifetime of the addresses of each location whose
// gateways have host names.
func (g *Generation) locationLifetimes(byName map[dnswire.Name]*Lifetime) map[routing.LocationID]dnsserver.Lifetime {
	out := map[routing.LocationID]dnsserver.Lifetime{}
	for host, location := range g.Index.hostLocation {
		if id, known := g.Structure.LocationID(location); known && byName[host] != nil {
			others, _ := out[id].(shortest)
			out[id] = append(others, byName[host])
		}
	}
	return out
}
