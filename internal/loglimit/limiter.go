package loglimit

import (
	"sync"
	"time"
)

// Limiter limits the rate of one kind of log line. The zero value is ready to use.
// A Limiter is safe for concurrent use and must not be copied.
type Limiter struct {
	mu         sync.Mutex
	end        time.Time // end of the current period
	logged     int       // lines allowed in the current period
	suppressed int       // lines suppressed since the last allowed one
}

// Allow reports whether a line may be logged, given a limit of lines per period.
// If so, it also returns the number of lines suppressed since the last allowed one.
// A new period starts with the first call after the previous period has ended.
func (l *Limiter) Allow(lines int, period time.Duration) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); !now.Before(l.end) {
		l.end, l.logged = now.Add(period), 0
	}
	if l.logged >= lines {
		l.suppressed++
		return 0, false
	}
	l.logged++
	suppressed, l.suppressed = l.suppressed, 0
	return suppressed, true
}
