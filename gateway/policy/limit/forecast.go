package limit

import (
	"sync"
	"time"
)

const (
	maxWatched = 4096 // keys
	// A key is steady if it has steadyRate calls per second, and they span at least a third of the watch.
	steadyRate = 0.75
	// A rule with fewer calls per second gets no forecast, because another brief watch could miss it entirely.
	minRuleRate = 3
)

// Rule identifies a rate limit by its number of calls and its period.
type Rule struct {
	Calls  int
	Period time.Duration
}

// Rate returns the calls per second that the rule allows for each key.
func (r Rule) Rate() float64 { return float64(r.Calls) / r.Period.Seconds() }

// Forecast maps each rule to the fraction of calls that it would reject at the current rate. The fraction
// is 0 if most keys stay within the limit, because throttling a few clients is what a limit is for.
type Forecast map[Rule]float64

// watcher records the calls of Take and Add.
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

// Watch returns the forecast for the calls that are counted while f runs. Calls of Watch must not overlap.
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
	out, keys, exceeding := Forecast{}, map[Rule]int{}, map[Rule]int{}
	for key, calls := range w.keys {
		rule := Rule{key.calls, key.id.period}
		keys[rule]++
		steady := float64(calls.n) >= steadyRate*elapsed.Seconds() && calls.last.Sub(calls.first) >= elapsed/3
		if excess := float64(calls.n) - rule.Rate()*elapsed.Seconds(); steady && excess > 0 {
			out[rule] += excess / float64(w.totals[rule])
			exceeding[rule]++
		}
	}
	for rule, n := range keys {
		if 2*exceeding[rule] < n || float64(w.totals[rule]) < minRuleRate*elapsed.Seconds() {
			out[rule] = 0
		}
	}
	return out
}
