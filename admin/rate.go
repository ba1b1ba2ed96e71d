package admin

import (
	"math"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"
)

// maxBuckets is the maximum number of tracked callers. The least recently used are
// dropped and start again with a full bucket.
const maxBuckets = 4096

// rates holds a token bucket for each caller.
type rates struct {
	perSecond float64
	burst     int

	mu      sync.Mutex
	buckets *simplelru.LRU[string, *rate.Limiter]
}

func newRates(perSecond float64, burst int) *rates {
	buckets, _ := simplelru.NewLRU[string, *rate.Limiter](maxBuckets, nil) // fails only if the size is not positive
	return &rates{perSecond: perSecond, burst: burst, buckets: buckets}
}

// take removes a token from a caller's bucket. If the bucket is empty, it returns the
// time until the next token.
func (r *rates) take(key string) (wait time.Duration, ok bool) { return r.draw(key, 1) }

// allows is like take but does not remove a token.
func (r *rates) allows(key string) (wait time.Duration, ok bool) { return r.draw(key, 0) }

func (r *rates) draw(key string, tokens int) (time.Duration, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	bucket, ok := r.buckets.Get(key)
	if !ok {
		bucket = rate.NewLimiter(rate.Limit(r.perSecond), r.burst)
		r.buckets.Add(key, bucket)
	}
	now := time.Now()
	if left := bucket.TokensAt(now); left < 1 {
		return time.Duration((1 - left) / r.perSecond * float64(time.Second)), false
	}
	return 0, bucket.AllowN(now, tokens)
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
