package backend

import "time"

const (
	// abandonedAfter is how long a client must have waited for its attempt to count as abandoned.
	abandonedAfter = time.Second
	// The recent counts cover between 60 and 70 seconds.
	historyInterval = 10 * time.Second
	historyLength   = 7
)

// AttemptCounts counts the finished attempts at a backend, regardless of its circuit breaker.
type AttemptCounts struct {
	Attempts  uint64
	Errors    uint64 // a 5xx status or its gRPC equivalent, a timeout or a failed connection
	Abandoned uint64
}

func (c *counters) total() AttemptCounts {
	n := AttemptCounts{Abandoned: c.abandoned.Load()}
	for o := range numOutcomes {
		if o.isError() {
			n.Errors += c.attempts[o].Load()
		}
	}
	n.Attempts = c.totalAttempts()
	return n
}

// advanceHistory must be called every historyInterval.
func (c *counters) advanceHistory() {
	c.mu.Lock()
	defer c.mu.Unlock()
	copy(c.history[:], c.history[1:])
	c.history[historyLength-1] = c.total()
}

func (c *counters) attemptCounts() (recent, total AttemptCounts) {
	c.mu.Lock()
	defer c.mu.Unlock()
	total, old := c.total(), c.history[0]
	return AttemptCounts{total.Attempts - old.Attempts, total.Errors - old.Errors, total.Abandoned - old.Abandoned}, total
}
