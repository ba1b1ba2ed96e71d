package resolver

import (
	"sync"
	"time"
)

// Names may be chosen by clients, and all change at once when the servers fail:
// this many changes are logged in one minute, the rest is counted.
const (
	quietFor   = time.Minute
	mostLogged = 60
)

// quiet limits how many changes are logged. Its zero value is ready.
type quiet struct {
	mu      sync.Mutex
	until   time.Time
	logged  int
	skipped int // since the last logged one
}

// take reports whether a change at now is logged, and how many before it were
// not.
func (q *quiet) take(now time.Time) (logged bool, skipped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !now.Before(q.until) {
		q.until, q.logged = now.Add(quietFor), 0
	}
	if q.logged == mostLogged {
		q.skipped++
		return false, 0
	}
	q.logged++
	skipped, q.skipped = q.skipped, 0
	return true, skipped
}
