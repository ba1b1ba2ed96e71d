package backend

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"meridian/internal/await"
)

const sweepInterval = 500 * time.Millisecond

// sweep runs the background maintenance, so that time-based changes happen even without
// requests. It advances circuit breakers, expires ejection records and connection
// pools, and retries hosts that have never been resolved. It rereads the addresses of
// resolved hosts only when Renew is called.
func (b *Backends) sweep(ctx context.Context) {
	tick, compare, history := time.Tick(sweepInterval), time.Tick(compareInterval), time.Tick(historyInterval)
	b.sweepOnce(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case <-b.renewSignal:
			b.renew(ctx)
		case <-compare:
			for _, g := range b.Live().compared {
				b.compare(g, time.Now())
			}
		case <-history:
			for _, e := range b.Live().endpoints {
				e.counts.advanceHistory()
			}
		case <-tick:
			b.sweepOnce(ctx)
		}
	}
}

// sweepOnce runs one round of maintenance.
func (b *Backends) sweepOnce(ctx context.Context) {
	now := time.Now()
	for _, e := range b.Live().endpoints {
		e.circuit.advance(now)
	}
	for _, o := range b.origins() {
		b.maintain(ctx, o, now)
	}
	b.pins.expire(now)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sampleActivity(now)
}

// Renew signals that the addresses of some hosts may have changed. They are reread in
// the background, so Renew does not block.
func (b *Backends) Renew() {
	await.Signal(b.renewSignal)
}

// renew rereads the addresses of all hosts that have been resolved before, and the pods
// of all Services.
func (b *Backends) renew(ctx context.Context) {
	now := time.Now()
	for _, o := range b.origins() {
		if o.service.Name != "" {
			o.followPods(now)
		} else if o.current.Load() != nil {
			o.resolve(ctx, now)
		}
	}
}

// maintain expires the old state of one origin, or starts its first lookup. The lookup
// runs in a separate goroutine because it may block.
func (b *Backends) maintain(ctx context.Context, o *origin, now time.Time) {
	if o.current.Load() != nil {
		o.expire(now)
		o.refreshIfStale(now)
		return
	}
	if !o.resolving.CompareAndSwap(false, true) {
		return
	}
	b.running.Go(func() {
		defer o.resolving.Store(false)
		ctx, cancel := context.WithTimeout(ctx, o.config.timeouts.Connect)
		defer cancel()
		o.resolve(ctx, time.Now())
	})
}

// expire removes the ejection records of addresses that disappeared long ago, and
// retires expired connection pools. The origin must have been resolved.
func (o *origin) expire(now time.Time) {
	o.mu.Lock()
	r := o.current.Load()
	if len(o.ejections) != len(r.all) { // each current address has a record
		maps.DeleteFunc(o.ejections, func(_ netip.AddrPort, record *ejection) bool {
			return !record.removedAt.IsZero() && now.Sub(record.removedAt) >= ejectionRetention
		})
	}
	for len(o.ejections) > maxEjectionRecords && o.forgetOldest() {
	}
	o.mu.Unlock()
	for _, a := range r.all {
		a.pools.expire(now)
	}
}

// forgetOldest removes the ejection record of the address that disappeared first. It
// returns false if there is no such record. The caller holds mu.
func (o *origin) forgetOldest() bool {
	var oldest netip.AddrPort
	for a, record := range o.ejections {
		if !record.removedAt.IsZero() && (!oldest.IsValid() || record.removedAt.Before(o.ejections[oldest].removedAt)) {
			oldest = a
		}
	}
	delete(o.ejections, oldest)
	return oldest.IsValid()
}

// retire closes the origin's idle connections and stops it from pooling new ones.
func (o *origin) retire() {
	o.retired.Store(true)
	if r := o.current.Load(); r != nil {
		for _, a := range r.all {
			a.pools.retire()
		}
	}
}
