package fairshare

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	activeFor   = 10 * time.Minute // how long after its last request room is kept for a service
	reportedFor = time.Minute

	// maxUncounted limits the descriptors that are set aside for files, probes, DNS and idle backend connections.
	maxUncounted = 512
)

// ID identifies a service. Name must come from the plan, because a Ledger keeps every ID.
type ID struct {
	Name     string
	Listener bool // it is a layer 4 listener rather than a profile
}

// Refusal records that a service was refused a resource.
type Refusal struct {
	ID
	Usage
	At time.Time
}

// Ledger holds the services of one gateway. It is safe for concurrent use.
type Ledger struct {
	created     time.Time
	services    sync.Map      // maps ID to *Service
	clients     *atomic.Int64 // open HTTP connections
	descriptors atomic.Int64  // sum over the services
	limit       int64         // of clients and descriptors together
}

// NewLedger returns a Ledger for a process that may open the given number of files, or any number if it is 0.
// clients is the live count of HTTP connections.
func NewLedger(files uint64, clients *atomic.Int64) *Ledger {
	limit := int64(min(cmp.Or(files, math.MaxInt32), math.MaxInt32))
	return &Ledger{created: time.Now(), clients: clients, limit: limit - min(limit/8, maxUncounted)}
}

// Arrive returns the service for a request or connection that has just arrived.
func (l *Ledger) Arrive(id ID, now time.Time) *Service {
	entry, known := l.services.Load(id)
	if !known {
		entry, _ = l.services.LoadOrStore(id, &Service{ID: id, ledger: l})
	}
	s := entry.(*Service)
	if second := int64(now.Sub(l.created) / time.Second); s.lastRequest.Load() < second {
		s.lastRequest.Store(second)
	}
	return s
}

// hasOthers reports whether another service is in use. Unknown hosts, which scanners send, do not count.
func (l *Ledger) hasOthers(s *Service) (found bool) {
	since := int64((time.Since(l.created) - activeFor) / time.Second)
	l.services.Range(func(_, entry any) bool {
		other := entry.(*Service)
		found = other != s && other.Name != "" && other.lastRequest.Load() >= since
		return !found
	})
	return found
}

// Refusals returns the last refusal of each service that has had one recently, sorted by name.
func (l *Ledger) Refusals() (out []Refusal) {
	for _, entry := range l.services.Range {
		if r := entry.(*Service).lastRefusal.Load(); r != nil && time.Since(r.At) < reportedFor {
			out = append(out, *r)
		}
	}
	slices.SortFunc(out, func(a, b Refusal) int { return cmp.Compare(a.Name, b.Name) })
	return out
}
