package repeat

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// waitMemory is how long the requests of a route may wait after one of them has waited harmlessly.
const waitMemory = 10 * time.Minute

// Stalls tells a stalled request from a long poll or a slow page, by the earlier responses for the same
// route (outlier.RouteOf). It is safe for concurrent use, and its zero value is ready to use.
type Stalls struct {
	// promptFrom holds the time from which a wait is unusual, or nil if no response was prompt yet.
	promptFrom [251]atomic.Pointer[time.Time]
	rescuedAt  atomic.Pointer[time.Time]
}

func (s *Stalls) of(route uint64) *atomic.Pointer[time.Time] {
	return &s.promptFrom[uint32(route)%uint32(len(s.promptFrom))]
}

// Responded records a prompt success.
func (s *Stalls) Responded(route uint64) {
	if from := s.of(route); from.Load() == nil {
		from.CompareAndSwap(nil, &time.Time{})
	}
}

// Rescued records that a second attempt has succeeded.
func (s *Stalls) Rescued(now time.Time) { s.rescuedAt.Store(&now) }

// Waited records a long wait. It was harmless unless another request had to be rescued meanwhile.
func (s *Stalls) Waited(route uint64, start, now time.Time) {
	if at := s.rescuedAt.Load(); at == nil || at.Before(start) {
		s.of(route).Store(new(now.Add(waitMemory)))
	}
}

// IsUnusual reports whether requests like r get prompt responses.
func (s *Stalls) IsUnusual(r *http.Request, route uint64, now time.Time) bool {
	asksToWait := strings.Contains(r.Header.Get("Accept"), "stream") || strings.Contains(r.Header.Get("Prefer"), "wait")
	from := s.of(route).Load()
	return !asksToWait && from != nil && !now.Before(*from)
}
