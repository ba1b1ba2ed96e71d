package repeat

import (
	"sync"
	"time"

	"meridian/routing/outlier"
)

// A second attempt that fails costs 1. With these values, second attempts add less than a tenth
// to the requests at any error rate that all destinations share, once the initial budget is spent.
const (
	minBudget     = 3
	burstShare    = 0.2  // of the requests of one second, on top of minBudget
	rejectionCost = 0.25 // a 4xx response may well be the right one
	perRequest    = 0.004
	perRescue     = 0.02
	perSecond     = 1.0 / 60
)

// Budget limits the second attempts of a service at one gateway. It is safe for concurrent use, and its zero
// value is ready to use.
type Budget struct {
	mu    sync.Mutex
	rate  float64 // requests per second
	spent float64
	open  float64
}

func (b *Budget) limit() float64 { return minBudget + burstShare*b.rate }

// Refill accounts for the requests of a period.
func (b *Budget) Refill(requests float64, elapsed time.Duration) {
	const smoothing = 0.3
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rate += smoothing * (requests/max(elapsed, time.Second).Seconds() - b.rate)
	b.spent = max(0, min(b.spent, 2*b.limit())-perRequest*requests-perSecond*elapsed.Seconds())
}

// Begin reports whether an attempt may begin, for which End must then be called.
func (b *Budget) Begin() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.spent/b.limit()+(b.open+1)/(minBudget+b.rate) > 1 {
		return false
	}
	b.open++
	return true
}

// End accounts for an attempt.
func (b *Budget) End(result outlier.Result) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch b.open--; result {
	case outlier.Succeeded:
		b.spent = max(0, b.spent-perRescue)
	case outlier.Rejected, outlier.Redirected, outlier.Denied:
		b.spent += rejectionCost
	case outlier.Failed, outlier.Cancelled:
		b.spent++
	case outlier.Ignored:
	}
}
