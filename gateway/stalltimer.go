package gateway

import (
	"sync"
	"time"
)

// stallTimer aborts a read or write that waits too long for the client. Time spent
// elsewhere, such as waiting for the backend, does not count. It belongs to one
// exchange and does nothing after stop. The zero value is ready to use.
type stallTimer struct {
	mu       sync.Mutex
	timer    *time.Timer
	since    time.Time     // start of the current wait; zero if there is none
	extended time.Time     // when extend was last called
	waited   time.Duration // total duration of earlier waits
	bytes    int64
	slow     bool
	stopped  bool
}

// minRate is the transfer rate that a stallTimer enforces after a grace period.
type minRate struct {
	grace time.Duration
	rate  int // bytes per second
}

// begin records the start of a read or write. Only the arguments of the first call are
// used. expire must make the operation fail, and is called at most once. If minimum is
// nil, no rate is enforced.
func (t *stallTimer) begin(l Limits, expire func(), minimum *minRate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = time.Now()
	if t.timer != nil || t.stopped {
		return
	}
	interval := l.Stall / 4
	if minimum != nil {
		interval = min(interval, minimum.grace/4)
	}
	t.timer = time.AfterFunc(interval, func() { t.check(l.Stall, interval, expire, minimum) })
}

// done records the end of a read or write that transferred n bytes.
func (t *stallTimer) done(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		t.waited += time.Since(t.since)
		t.since = time.Time{}
	}
	t.bytes += int64(n)
}

// Waited implements outlier.Upload.
func (t *stallTimer) Waited(now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since.IsZero() {
		return t.waited
	}
	return t.waited + max(0, now.Sub(t.since))
}

// extend restarts the stall timeout of the current wait. It does not affect the minimum
// rate.
func (t *stallTimer) extend() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.extended = time.Now()
}

// check runs periodically and calls expire if the client is too slow. It holds the lock
// during that call, so that nothing expires after stop. That is safe because expire
// only sets a deadline.
func (t *stallTimer) check(stall, interval time.Duration, expire func(), minimum *minRate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	if !t.since.IsZero() {
		waiting := time.Since(t.since)
		tooSlow := false
		if minimum != nil {
			beyond := t.waited + waiting - minimum.grace
			tooSlow = beyond > 0 && float64(t.bytes) < beyond.Seconds()*float64(minimum.rate)
		}
		if waiting >= stall && time.Since(t.extended) >= stall || tooSlow {
			t.slow = true
			expire()
			return
		}
	}
	t.timer.Reset(interval)
}

func (t *stallTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	if t.timer != nil {
		t.timer.Stop()
	}
}

func (t *stallTimer) expired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slow
}
