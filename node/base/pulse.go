package base

import (
	"sync"
	"time"
)

// PauseTime is how long a node may not run before others may have acted in its place.
const PauseTime = 10 * time.Second

// pulse tracks since when a node runs without a break: it was suspended, or its
// machine was.
type pulse struct {
	mu          sync.Mutex
	since, last time.Time
	first       time.Time // of the beats: the time before it is the start, however long that took
}

// beat notes that the node runs now. Some clocks stand still while a machine is
// suspended, so the one that has moved more counts.
func (p *pulse) beat(now time.Time) (since time.Time, resumed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.first.IsZero() {
		p.first = now
	}
	if max(now.Sub(p.last), now.Round(0).Sub(p.last.Round(0))) >= PauseTime {
		p.since = now
	}
	p.last = now
	return p.since, p.since.After(p.first) && now.Sub(p.since) < resumeTime
}

// resumeTime is how long after a break requests may come that were sent before it.
const resumeTime = 2 * time.Second

// Resumed reports whether a break of PauseTime ended a moment ago.
func (b *Base) Resumed(now time.Time) bool {
	_, resumed := b.pulse.beat(now)
	return resumed
}

// Since returns since when this node runs: after a break of PauseTime as if it had just
// started. It is called every second.
func (b *Base) Since(now time.Time) time.Time {
	since, _ := b.pulse.beat(now)
	return since
}
