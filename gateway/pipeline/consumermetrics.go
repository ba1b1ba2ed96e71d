package pipeline

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// maxConsumers is the number of consumers that get their own counters. Further consumers
// are counted together under otherConsumers.
const (
	maxConsumers   = 500
	otherConsumers = "(other)"
)

// consumerCounts counts requests by subscription and product.
type consumerCounts struct {
	requests *prometheus.CounterVec

	mu     sync.RWMutex
	byName map[[2]string]*counts
}

func newConsumerCounts() *consumerCounts {
	return &consumerCounts{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meridian_subscription_requests_total", Help: "Requests with a subscription or a product, by response status class.",
		}, []string{"subscription", "product", "class"}),
		byName: map[[2]string]*counts{},
	}
}

// of returns the counters of a consumer.
func (c *consumerCounts) of(subscription, product string) *counts {
	labels, other := [2]string{subscription, product}, [2]string{otherConsumers}
	c.mu.RLock()
	found := c.byName[labels]
	if found == nil {
		found = c.byName[other] // exists only once the limit is reached
	}
	c.mu.RUnlock()
	if found != nil {
		return found
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName[labels] == nil && len(c.byName) >= maxConsumers {
		labels = other
	}
	c.byName[labels] = newCounts(c.requests, labels[0], labels[1])
	return c.byName[labels]
}
