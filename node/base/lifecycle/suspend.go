package lifecycle

import (
	"sync"
	"time"
)

// SuspendThreshold is the shortest pause that counts as a suspension. After such a
// pause, other nodes may have taken over this node's work.
const SuspendThreshold = 10 * time.Second

// resumeWindow is how long after a suspension the node may still receive requests
// that were sent before it resumed.
const resumeWindow = 2 * time.Second

// heartbeat detects that the process or its machine was suspended, from the gap
// between two calls of beat.
type heartbeat struct {
	mu    sync.Mutex
	since time.Time // start of the current uninterrupted run
	last  time.Time // latest beat
	first time.Time // first beat; a gap before it is a slow start, not a suspension
}

// beat records that the process is running. The monotonic clock may stand still
// while a machine is suspended, so beat also checks the wall clock.
func (h *heartbeat) beat(now time.Time) (since time.Time, resumed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.first.IsZero() {
		h.first = now
	}
	if max(now.Sub(h.last), now.Round(0).Sub(h.last.Round(0))) >= SuspendThreshold {
		h.since = now
	}
	h.last = now
	return h.since, h.since.After(h.first) && now.Sub(h.since) < resumeWindow
}

// JustResumed reports whether a suspension ended within the last two seconds.
func (g *Group) JustResumed(now time.Time) bool {
	_, resumed := g.heartbeat.beat(now)
	return resumed
}

// RunningSince returns the time at which the node started or last resumed from a
// suspension. The node must call it every second, because a gap between calls is
// how a suspension is detected.
func (g *Group) RunningSince(now time.Time) time.Time {
	since, _ := g.heartbeat.beat(now)
	return since
}
