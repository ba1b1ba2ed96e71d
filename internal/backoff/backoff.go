package backoff

import "time"

// Delay returns first, doubled the given number of times, but no more than limit.
func Delay(first, limit time.Duration, doublings int) time.Duration {
	if doublings = max(doublings, 0); first > limit>>doublings {
		return limit
	}
	return first << doublings
}

// Accept returns the pause of an accept loop that has already failed the given number of times.
func Accept(failures int) time.Duration { return Delay(5*time.Millisecond, time.Second, failures) }

// Sleep waits for d and returns true, or returns false as soon as stop is closed.
func Sleep(stop <-chan struct{}, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-stop:
		return false
	}
}

// Ticks yields once per period until stop is closed.
func Ticks(stop <-chan struct{}, period time.Duration) func(yield func() bool) {
	return ticks(stop, period, false)
}

// Polls is like Ticks, but also yields immediately, even if stop is closed.
func Polls(stop <-chan struct{}, period time.Duration) func(yield func() bool) {
	return ticks(stop, period, true)
}

func ticks(stop <-chan struct{}, period time.Duration, immediately bool) func(yield func() bool) {
	return func(yield func() bool) {
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		for more := !immediately || yield(); more; more = yield() {
			select {
			case <-ticker.C:
			case <-stop:
				return
			}
		}
	}
}
