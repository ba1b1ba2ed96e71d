package admin

import (
	"container/list"
	"math"
	"sync"
	"time"
)

// maxBuckets is the maximum number of tracked callers. The least recently used are
// dropped and start again with a full bucket.
const maxBuckets = 4096

// rates holds a token bucket for each caller.
type rates struct {
	perSecond float64
	burst     float64

	mu      sync.Mutex
	buckets map[string]*list.Element // of *bucket
	recent  *list.List               // most recently used first
}

type bucket struct {
	key  string
	left float64 // tokens left at the time in filled
	at   time.Time
}

func newRates(perSecond float64, burst int) *rates {
	return &rates{perSecond: perSecond, burst: float64(burst), buckets: map[string]*list.Element{}, recent: list.New()}
}

// take removes a token from a caller's bucket. If the bucket is empty, it returns the
// time until the next token.
func (r *rates) take(key string) (wait time.Duration, ok bool) { return r.draw(key, 1) }

// allows is like take but does not remove a token.
func (r *rates) allows(key string) (wait time.Duration, ok bool) { return r.draw(key, 0) }

func (r *rates) draw(key string, tokens float64) (time.Duration, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := r.bucket(key)
	now := time.Now()
	b.left = min(r.burst, b.left+r.perSecond*now.Sub(b.at).Seconds())
	b.at = now
	if b.left < 1 {
		return time.Duration((1 - b.left) / r.perSecond * float64(time.Second)), false
	}
	b.left -= tokens
	return 0, true
}

// bucket returns a caller's bucket, a full one for a new caller. Callers hold mu.
func (r *rates) bucket(key string) *bucket {
	if e, ok := r.buckets[key]; ok {
		r.recent.MoveToFront(e)
		return e.Value.(*bucket)
	}
	if len(r.buckets) >= maxBuckets {
		oldest := r.recent.Remove(r.recent.Back()).(*bucket)
		delete(r.buckets, oldest.key)
	}
	b := &bucket{key: key, left: r.burst, at: time.Now()}
	r.buckets[key] = r.recent.PushFront(b)
	return b
}

// tooMany is the error for a caller that exceeds a rate limit.
type tooMany struct {
	wait time.Duration
	text string
}

// Error implements error.
func (t *tooMany) Error() string { return t.text }

// retryAfter converts a delay to the seconds of a Retry-After header.
func retryAfter(wait time.Duration) int { return max(1, int(math.Ceil(wait.Seconds()))) }
