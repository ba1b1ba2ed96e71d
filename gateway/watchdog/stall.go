package watchdog

import (
	"sync"
	"time"
)

// StallTimer aborts a read or write that waits too long for the client. Time spent
// elsewhere, such as waiting for the backend, does not count. It belongs to one
// request and does nothing after Stop. Set the exported fields before its first use.
type StallTimer struct {
	Timeout time.Duration // limit of a single wait
	Grace   time.Duration // total waiting time before MinRate is enforced
	MinRate int           // bytes per second, or 0 for no minimum
	Expire  func()        // must make the operation fail without blocking; called at most once

	mu       sync.Mutex
	timer    *time.Timer
	since    time.Time     // start of the current wait; zero if there is none
	extended time.Time     // when Extend was last called
	waited   time.Duration // total duration of earlier waits
	bytes    int64
	slow     bool
	stopped  bool
}

// Begin records the start of a read or write.
func (t *StallTimer) Begin() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.since = time.Now()
	if t.timer == nil && !t.stopped {
		t.timer = time.AfterFunc(t.interval(), t.check)
	}
}

// interval returns the time between two checks.
func (t *StallTimer) interval() time.Duration {
	if t.MinRate > 0 {
		return min(t.Timeout, t.Grace) / 4
	}
	return t.Timeout / 4
}

// Done records the end of a read or write that transferred n bytes.
func (t *StallTimer) Done(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.since.IsZero() {
		t.waited += time.Since(t.since)
		t.since = time.Time{}
	}
	t.bytes += int64(n)
}

// Waited implements outlier.Upload.
func (t *StallTimer) Waited(now time.Time) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.since.IsZero() {
		return t.waited
	}
	return t.waited + max(0, now.Sub(t.since))
}

// Extend restarts the stall timeout of the current wait. It does not affect the minimum
// rate.
func (t *StallTimer) Extend() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.extended = time.Now()
}

// check runs periodically and calls Expire if the client is too slow. It holds the lock
// during that call, so that nothing expires after Stop. That is safe because Expire
// only sets a deadline.
func (t *StallTimer) check() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	if !t.since.IsZero() {
		waiting := time.Since(t.since)
		beyond := t.waited + waiting - t.Grace
		tooSlow := beyond > 0 && float64(t.bytes) < beyond.Seconds()*float64(t.MinRate)
		if waiting >= t.Timeout && time.Since(t.extended) >= t.Timeout || tooSlow {
			t.slow = true
			t.Expire()
			return
		}
	}
	t.timer.Reset(t.interval())
}

// Stop ends the checks.
func (t *StallTimer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	if t.timer != nil {
		t.timer.Stop()
	}
}

// Expired reports whether Expire was called.
func (t *StallTimer) Expired() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slow
}
