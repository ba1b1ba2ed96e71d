package limit

import (
	"sync"
	"time"
)

const (
	maxWatched = 4096 // keys
	// A key counts as steady if it has minSteady calls, spread over half of the time.
	minSteady = 5
)

// Rule is a limit, whatever its keys are.
type Rule struct {
	Calls  int
	Period time.Duration
}

// Forecast holds the share of its calls that each rule would refuse if they continued for a whole period.
type Forecast map[Rule]float64

// watcher records the calls of Take.
type watcher struct {
	mu     sync.Mutex
	totals map[Rule]int
	keys   map[watchedKey]watchedCalls
}

type watchedKey struct {
	id    counterID
	calls int
}

type watchedCalls struct {
	n           int
	first, last time.Time
}

// Watch returns the forecast for the calls that Take sees while f runs. Calls of Watch must not overlap.
func (l *Limiter) Watch(f func()) Forecast {
	w, start := &watcher{totals: map[Rule]int{}, keys: map[watchedKey]watchedCalls{}}, time.Now()
	l.watcher.Store(w)
	f()
	l.watcher.Store(nil)
	return w.forecast(time.Since(start))
}

func (w *watcher) add(key watchedKey, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	rule, calls := Rule{key.calls, key.id.period}, w.keys[key]
	if calls.n == 0 {
		calls.first = now
	}
	hasRoom := len(w.keys) < maxWatched
	if hasRoom || w.totals[rule] > 0 {
		w.totals[rule]++
	}
	if hasRoom || calls.n > 0 {
		w.keys[key] = watchedCalls{calls.n + 1, calls.first, now}
	}
}

func (w *watcher) forecast(elapsed time.Duration) Forecast {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := Forecast{}
	for key, calls := range w.keys {
		rule, excess := Rule{key.calls, key.id.period}, 0.0
		if calls.n >= minSteady && calls.last.Sub(calls.first) >= elapsed/2 {
			allowed := float64(rule.Calls) * elapsed.Seconds() / rule.Period.Seconds()
			excess = max(0, float64(calls.n)-allowed)
		}
		out[rule] += excess / float64(w.totals[rule])
	}
	return out
}
