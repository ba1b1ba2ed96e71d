package rtt

import (
	"slices"
	"time"
)

// shiftLimiter limits the share of all traffic that is moved between locations in any one minute.
type shiftLimiter struct {
	recent []recentShift
	// inherited is true after taking over from another estimator. Its recent moves are unknown, so
	// the first minute's allowance is treated as used up.
	inherited bool

	now   time.Time
	limit float64
	used  float64
	// refused is true if allow has refused a move since the last call to begin.
	refused bool
}

// recentShift records a share of traffic that has moved, and until when it counts against the rate
// limit.
type recentShift struct {
	share float64
	until time.Time
}

// begin sets the time and the rate limit for the following calls to allow, and computes how much of
// the limit recent traffic moves have used.
func (l *shiftLimiter) begin(now time.Time, limit float64) {
	if l.inherited {
		l.recent, l.inherited = []recentShift{{1, now.Add(time.Minute)}}, false
	}
	l.recent = slices.DeleteFunc(l.recent, func(s recentShift) bool { return !s.until.After(now) })
	l.now, l.limit, l.used, l.refused = now, limit, 0, false
	for _, s := range l.recent {
		l.used += s.share
	}
}

// allow reports whether the given share of all traffic may move to another location now, and if so
// records the move.
//
// A move larger than the limit is allowed after a minute without moves, and then blocks others for
// share/limit minutes. After one refusal, all moves are refused until the next call to begin, so
// that small moves cannot starve a large one.
func (l *shiftLimiter) allow(share float64) bool {
	const rounding = 1e-6
	if l.limit <= 0 || l.limit >= 1 || share <= 0 {
		return true
	}
	if l.refused || l.used > 0 && l.used+share > l.limit+rounding {
		l.refused = true
		return false
	}
	l.used += share
	until := l.now.Add(time.Duration(max(1, share/l.limit) * float64(time.Minute)))
	if last := len(l.recent) - 1; last >= 0 && l.recent[last].until.Equal(until) {
		l.recent[last].share += share
	} else {
		l.recent = append(l.recent, recentShift{share, until})
	}
	return true
}

// These delays keep clients from flapping between locations. The first two routing changes are
// allowed immediately. The third must wait for firstHold, and the wait then quadruples with each
// change, up to maxHold. The count of changes is reset after a period of calmAfter without any.
const (
	firstHold = 2 * time.Minute
	maxHold   = 4 * time.Hour
	calmAfter = 12 * time.Hour
)

// damper keeps clients from flapping between locations, by requiring longer and longer waits
// between routing changes.
type damper struct {
	last    timestamp
	changes uint8
}

func (d *damper) ready(now timestamp) bool {
	return d.changes < 2 || now.since(d.last) >= min(firstHold<<(2*(d.changes-2)), maxHold)
}

func (d *damper) record(now timestamp) {
	if now.since(d.last) >= calmAfter {
		d.changes = 0
	}
	d.last, d.changes = now, min(d.changes+1, 8) // 8 changes are enough to reach maxHold
}
