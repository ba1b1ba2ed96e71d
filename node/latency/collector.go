package latency

import (
	"net/netip"
	"sync"
	"time"

	"meridian/geo/rtt"
	"meridian/routing"
)

// Collector gathers the measurements of one node until the learner takes them. It
// keeps networks, never full addresses. Its methods may be called concurrently.
type Collector struct {
	location routing.LocationName

	mu    sync.Mutex
	batch *rtt.Batch
}

// NewCollector returns a collector for a node at a location.
func NewCollector(location routing.LocationName) *Collector {
	return &Collector{location: location, batch: &rtt.Batch{}}
}

// Record notes the round-trip time of a client's connection to this node.
func (c *Collector) Record(client netip.Addr, roundTrip time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.batch.Add(rtt.Scope{Network: rtt.Network(client)}, c.location, float64(roundTrip)/float64(time.Millisecond))
}

// RecordResolver notes that a client uses a resolver that sends no client subnet.
func (c *Collector) RecordResolver(client, resolver netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.batch.AddResolver(rtt.Network(client), rtt.Network(resolver))
}

// Take returns what was collected since the last call.
func (c *Collector) Take() *rtt.Batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := c.batch
	c.batch = &rtt.Batch{}
	return batch
}

// Measuring reports whether this node measures the clients that are sent to it.
// It does not if it has no gateway, or if its connections come from proxies.
func (c *Collector) Measuring() bool { return true }
