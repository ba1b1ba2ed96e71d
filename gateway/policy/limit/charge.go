package limit

import "time"

// Charge adds n to the window of a key without taking a claim. It is for amounts such as
// tokens, which are known only afterwards and can be larger than any node's share. A key is
// used either with Charge and Balance, or with Take, Add and Peek.
func (l *Limiter) Charge(key string, limit int, period time.Duration, n int, now time.Time) {
	id := newCounterID(key, period)
	c, at := l.shardFor(id), l.sinceEpoch(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.counters[id]
	if k == nil {
		k = l.add(c, id, at)
	}
	k.calls = min(limit, maxCalls)
	k.log.slide(at, id.period)
	k.log.add(at, id.period, min(n, maxCalls), k.calls)
}

// Balance returns how much of its limit the location has left, which is negative after an
// overshoot. If that is less than n, it also returns how long to wait at most.
func (l *Limiter) Balance(key string, limit int, period time.Duration, n int, now time.Time) (left int, wait time.Duration) {
	id := newCounterID(key, period)
	c, at := l.shardFor(id), l.sinceEpoch(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.counters[id]
	if k == nil {
		k = &counter{id: id}
	}
	k.log.slide(at, id.period)
	if left = limit - k.log.used - l.peerTotals(k, at).used; left < n {
		wait = k.log.timeUntilFree(n-left, at, id.period)
	}
	return left, wait
}
