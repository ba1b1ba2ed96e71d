package fairshare

import (
	"sync/atomic"
	"time"
)

// Resource is the name of a shared limit, as it appears in messages.
type Resource string

// The shared resources.
const (
	Connections Resource = "connections (gateway.limits.maxConnections)"
	Descriptors Resource = "open files"
	Streams     Resource = "streams of an HTTP/2 connection"
	Relays      Resource = "relays (gateway.limits.maxRelays)"
	Memory      Resource = "memory for bodies (gateway.limits.bodyMemoryMiB)"
)

// probeRoom is the divisor for the part of the connections and descriptors that a single service leaves free.
const probeRoom = 64

// Service counts what one profile or layer 4 listener holds. It is safe for concurrent use.
type Service struct {
	ID
	Relays, Memory, Probes atomic.Int64

	ledger      *Ledger
	descriptors atomic.Int64
	lastRequest atomic.Int64 // in seconds since Ledger.created
	lastRefusal atomic.Pointer[Refusal]
}

// Usage is the state of a resource.
type Usage struct {
	Resource    Resource
	Held        int64 // by the service, without the new request
	Used, Limit int64
}

// Stretch is a factor by which the free part of a resource is overstated, which lets a service exceed its share.
type Stretch float64

// A service that has reached its share can still have some requests, so that they can be relayed.
// Tunnels stop first, because they would not give that room back.
const (
	Share           Stretch = 1
	TunnelOverflow  Stretch = 1.25
	RequestOverflow Stretch = 1.5
)

// Stretched returns u with its free part multiplied by s.
func (u Usage) Stretched(s Stretch) Usage {
	u.Used = u.Limit - int64(Stretch(u.Limit-u.Used)*s)
	return u
}

// reserve returns how much must be free for every service to get more. It is small, because the largest
// holder may be healthy.
func (u Usage) reserve() int64 {
	const fewRequests = 64
	if u.Resource == Memory { // a single body can be large, and requests wait for it
		return u.Limit / 4
	}
	return min(u.Limit/4, max(u.Limit/16, fewRequests))
}

// Exceeds reports whether the service holds more than its share.
func (s *Service) Exceeds(u Usage) bool {
	free := max(0, u.Limit-u.Used)
	if free > u.reserve() || u.Held < max(1, 2*free) {
		return false
	}
	probesNeedIt := u.Resource == Connections || u.Resource == Descriptors
	return probesNeedIt && free < u.Limit/probeRoom || s.ledger.hasOthers(s)
}

// Admit reports whether the service may take more of a resource, and records a refusal if not.
func (s *Service) Admit(u Usage) bool {
	if !s.Exceeds(u) {
		return true
	}
	s.lastRefusal.Store(&Refusal{s.ID, u, time.Now()})
	return false
}

// AddDescriptors changes the number of descriptors that the service holds, apart from those of HTTP clients.
func (s *Service) AddDescriptors(n int64) {
	s.descriptors.Add(n)
	s.ledger.descriptors.Add(n)
}

// AdmitDescriptors is Admit for descriptors. clients is the number of HTTP connections that the service holds.
func (s *Service) AdmitDescriptors(clients int64, stretch Stretch) bool {
	l := s.ledger
	u := Usage{Descriptors, s.descriptors.Load() + clients, l.descriptors.Load() + l.clients.Load(), l.limit}
	return s.Admit(u.Stretched(stretch))
}
