package admin

import (
	"math"
	"sync"
	"time"

	"meridian/internal/lru"
)

// maxBuckets is the maximum number of tracked callers. The least recently used are
// dropped and start again with a full bucket.
const maxBuckets = 4096

// rates holds a token bucket for each caller.
type rates struct {
	perSecond float64
	burst     float64

	mu      sync.Mutex
	buckets lru.Map[string, *bucket]
}

type bucket struct {
	left float64 // tokens that were left at the time in the next field
	at   time.Time
}

func newRates(perSecond float64, burst int) *rates {
	return &rates{perSecond: perSecond, burst: float64(burst)}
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
	b := r.buckets.Get(key)
	if b == nil {
		b = &bucket{left: r.burst, at: time.Now()}
		if r.buckets.Put(key, b); r.buckets.Len() > maxBuckets {
			r.buckets.Evict(nil)
		}
	}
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
// The error too_many has that header.
func retryAfter(wait time.Duration) int { return max(1, int(math.Ceil(wait.Seconds()))) }
