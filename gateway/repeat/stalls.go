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
// outlier.RouteOf. It is safe for concurrent use, and its zero value is ready to use.
type Stalls struct {
	// promptFrom holds the Unix time from which a wait is unusual, or 0 if no response was prompt yet.
	promptFrom [251]atomic.Int64
}

func (s *Stalls) of(route uint64) *atomic.Int64 {
	return &s.promptFrom[route%uint64(len(s.promptFrom))]
}

// Responded records a prompt success.
func (s *Stalls) Responded(route uint64) {
	if from := s.of(route); from.Load() == 0 {
		from.CompareAndSwap(0, 1)
	}
}

// Waited records a long wait at a server that was working.
func (s *Stalls) Waited(route uint64, now time.Time) { s.of(route).Store(now.Add(waitMemory).Unix()) }

// IsUnusual reports whether requests like r get prompt responses.
func (s *Stalls) IsUnusual(r *http.Request, route uint64, now time.Time) bool {
	asksToWait := strings.Contains(r.Header.Get("Accept"), "stream") || strings.Contains(r.Header.Get("Prefer"), "wait")
	from := s.of(route).Load()
	return !asksToWait && from != 0 && from <= now.Unix()
}
