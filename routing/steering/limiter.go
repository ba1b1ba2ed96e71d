package steering

import (
	"math"
	"time"
)

// limiterSlices is the number of parts into which a Limiter divides a second.
const limiterSlices = 25

// minBurst allows for the connections that two browsers open in parallel.
const minBurst = 12

// overloadMemory is how long an overload lasts after the last request that exceeded a limit.
const overloadMemory = 5 * time.Second

// Backends that have been above crowdedLevel of their capacity for about loadSpan are slow to work off a
// burst. Displaced clients then get only crowdedBurst of it, and the rest is left to the others.
const (
	crowdedLevel = 0.8
	crowdedBurst = 0.25
	loadSpan     = 5 * time.Second
)

// Limiter detects when a gateway has reached its capacity. The requests of displaced clients get only
// the capacity that the others leave. The zero value is ready to use. It is not safe for concurrent use.
type Limiter struct{ all, usual, sessions rateLimiter }

// SessionsExceed counts a request that may belong to a session, and reports whether those alone exceed the capacity.
func (l *Limiter) SessionsExceed(now time.Time, capacity float64) bool {
	return !l.sessions.admit(now, capacity/fullLevel, 1, true)
}

// Admit reports whether the gateway should serve a request, and counts the request if so. movable
// says whether the request could be relayed to another location. Only such requests are refused,
// and only when the gateway is at capacity. capacity is in requests per second.
func (l *Limiter) Admit(now time.Time, capacity float64, movable, displaced bool) bool {
	if !displaced {
		return l.usual.admit(now, capacity, 1, movable) && l.all.admit(now, capacity, 1, false)
	}
	if l.all.load >= crowdedLevel*capacity {
		return l.all.admit(now, capacity, crowdedBurst, movable)
	}
	return l.all.admit(now, capacity, 1, movable)
}

// Busy reports whether half of the capacity was in use at the last request. Below that, callers need
// not find out whether a client is displaced.
func (l *Limiter) Busy(capacity float64) bool { return float64(2*l.all.total) >= capacity }

// rateLimiter has a token bucket, which detects an overload and then spaces the requests evenly. During an
// overload, a sliding window also limits the requests in any one second. Otherwise the window is ignored,
// because random arrivals sometimes fill it although the load is far below the capacity.
type rateLimiter struct {
	start time.Time
	// last is the time of the latest call of admit, as an offset from the start field.
	last time.Duration
	// overloadEnd is the time until which the window applies, as an offset from the start field.
	overloadEnd time.Duration
	// tokensUsed is the number of tokens taken from the bucket and not yet refilled.
	tokensUsed float64
	window     [limiterSlices + 1]int
	total      int
	// load is the moving average of the admitted requests per second.
	load float64
}

// admit lets a request use a share of the bucket.
// The bucket holds a quarter of the capacity or minBurst requests, whichever is more, but never more than
// the capacity. A burst can exceed the capacity by about that many requests before any is relayed.
func (l *rateLimiter) admit(now time.Time, capacity, share float64, movable bool) bool {
	const slice, length = time.Second / limiterSlices, limiterSlices + 1
	if l.start.IsZero() {
		l.start = now
	}
	at := max(now.Sub(l.start), l.last)
	for i := max(l.last/slice, at/slice-length) + 1; i <= at/slice; i++ {
		l.total -= l.window[i%length]
		l.window[i%length] = 0
	}
	l.load *= max(0, 1-(at-l.last).Seconds()/loadSpan.Seconds())
	l.tokensUsed, l.last = max(0, l.tokensUsed-(at-l.last).Seconds()*fullLevel*capacity), at
	burst := max(capacity/4, min(minBurst, capacity)) // a larger burst could overflow the backend's queue
	bucketEmpty := l.tokensUsed >= share*burst
	windowFull := at < l.overloadEnd && float64(l.total) >= capacity
	if bucketEmpty || windowFull {
		l.overloadEnd = at + overloadMemory
		if movable {
			return false
		}
	}
	// Requests that cannot be relayed take tokens even from an empty bucket. This overdraft keeps
	// the bucket empty during short pauses in an overload.
	overdraft := max(capacity/4, 3*math.Sqrt(capacity))
	l.tokensUsed = min(l.tokensUsed+1, burst+overdraft)
	l.window[at/slice%length]++
	l.total++
	l.load += 1 / loadSpan.Seconds()
	return true
}
